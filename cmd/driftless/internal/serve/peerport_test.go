package serve

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
	"github.com/driftless-raft/driftless/service"
)

// A pki has certificates by their common names. Each is in NAME.crt, and with its key and intermediates in NAME.pem.
type pki struct {
	t      *testing.T
	chains map[string][]*x509.Certificate
	keys   map[string]ed25519.PrivateKey
}

// newPKI returns the CAs root > middle > issuing, root > sibling, and other.
func newPKI(t *testing.T) *pki {
	t.Helper()
	t.Chdir(t.TempDir())
	clitest.WriteText(t, "rules", "shop write shop/\n")
	p := &pki{t, map[string][]*x509.Certificate{}, map[string]ed25519.PrivateKey{}}
	for _, ca := range [][2]string{
		{"root", "root"}, {"middle", "root"}, {"issuing", "middle"}, {"sibling", "root"}, {"other", "other"},
	} {
		p.sign(&x509.Certificate{IsCA: true, BasicConstraintsValid: true}, ca[0], ca[1])
	}
	return p
}

func (p *pki) issue(name, issuer string, hosts ...string) {
	p.sign(&x509.Certificate{DNSNames: hosts}, name, issuer)
}

func (p *pki) sign(template *x509.Certificate, name, issuer string) {
	public, key, _ := ed25519.GenerateKey(nil)
	p.keys[name] = key
	template.Subject = pkix.Name{CommonName: name}
	template.NotBefore, template.NotAfter = time.Now().Add(-time.Hour), time.Now().AddDate(1, 0, 0)
	parent := template
	if issuer != name {
		parent = p.chains[issuer][0]
	}
	encoded, signErr := x509.CreateCertificate(rand.Reader, template, parent, public, p.keys[issuer])
	signed, parseErr := x509.ParseCertificate(encoded)
	private, keyErr := x509.MarshalPKCS8PrivateKey(key)
	err := errors.Join(signErr, parseErr, keyErr)
	if err != nil {
		p.t.Fatal(err)
	}
	p.chains[name] = append([]*x509.Certificate{signed}, p.chains[issuer]...)
	text := func(kind string, content []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: content}))
	}
	all := text("PRIVATE KEY", private)
	for _, one := range p.chains[name] {
		all += text("CERTIFICATE", one.Raw)
	}
	clitest.WriteText(p.t, name+".crt", text("CERTIFICATE", encoded))
	clitest.WriteText(p.t, name+".pem", all)
}

// A protectedServer is the settings of a server with the certificate "server".
type protectedServer struct {
	*Settings
	config *service.Config
}

const (
	withRules = " --access=rules --operators=server"
	oneCA     = "--ca=root.crt --peer-ca=root.crt --peer-name=peers.apps.svc"
)

func (p *pki) load(peer, flags string) protectedServer {
	p.t.Helper()
	s := parseServe(p.t, strings.Fields("--directory=d --certificate=server.pem --peer-certificate="+peer+".pem "+flags)...)
	config, err := s.configuration(slog.New(slog.DiscardHandler))
	if err != nil {
		p.t.Fatalf("got %v, want a server that starts", err)
	}
	return protectedServer{s, config}
}

// expectAsPeer checks whether the server takes the holder of a chain for a peer, both when it accepts and when it dials.
func (s protectedServer) expectAsPeer(t *testing.T, chain []*x509.Certificate, want bool) {
	t.Helper()
	accepting, _ := s.config.Server.TLS.GetConfigForClient(nil)
	for role, settings := range map[string]*tls.Config{"accepting": accepting, "dialling": s.config.Server.TLS} {
		if err := settings.VerifyConnection(tls.ConnectionState{PeerCertificates: chain}); (err == nil) != want {
			t.Errorf("%s %s: got %v, want a peer: %t", role, chain[0].Subject, err, want)
		}
	}
}

func TestAWildcardDoesNotSatisfyThePeerName(t *testing.T) {
	p := newPKI(t)
	p.issue("server", "root")
	p.issue("exact", "root", "peers.apps.svc")
	p.issue("both", "root", "*.apps.svc", "Peers.Apps.svc")
	p.issue("wild", "root", "*.APPS.svc")
	for _, rules := range []string{"", withRules} {
		s := p.load("both", oneCA+rules)
		for presented, want := range map[string]bool{"exact": true, "both": true, "wild": false} {
			s.expectAsPeer(t, p.chains[presented], want)
		}
	}
	for flags, want := range map[string]string{
		"--certificate=server.pem --peer-certificate=wild.pem":                           "wild.pem matches peers.apps.svc only by a wildcard",
		"--certificate=wild.pem --peer-certificate=both.pem --operators=a.apps.svc":      "wild.pem matches a.apps.svc only by a wildcard",
		"--certificate=wild.pem --peer-certificate=both.pem --operators=a.apps.svc,wild": "<nil>",
	} {
		s := parseServe(t, strings.Fields("--directory=d "+oneCA+" "+flags)...)
		if _, err := s.configuration(slog.New(slog.DiscardHandler)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", flags, err, want)
		}
	}
}

func TestAServerDoesNotStartIfTheCAsOfItsPortsOverlap(t *testing.T) {
	p := newPKI(t)
	clitest.WriteText(t, "copy.crt", clitest.ReadText(t, "root.crt"))
	clitest.WriteText(t, "bundle.crt", clitest.ReadText(t, "other.crt")+clitest.ReadText(t, "root.crt"))
	for name, row := range map[string]struct {
		ca, serverBy, peerCA, peerBy string
		overlaps                     bool
	}{
		"one file":               {"root", "root", "root", "root", true},
		"a copy":                 {"root", "root", "copy", "root", true},
		"a bundle":               {"root", "root", "bundle", "other", true},
		"peer-ca is below ca":    {"root", "issuing", "sibling", "sibling", true},
		"ca is far below":        {"issuing", "issuing", "root", "root", true},
		"only a peer shows that": {"issuing", "other", "root", "issuing", true},
		"two roots":              {"root", "issuing", "other", "other", false},
		"two CAs below one root": {"issuing", "issuing", "sibling", "sibling", false},
	} {
		p.issue("server", row.serverBy)
		p.issue("peer", row.peerBy, "peers.apps.svc")
		files := "--directory=d --certificate=server.pem --peer-certificate=peer.pem " +
			"--ca=" + row.ca + ".crt --peer-ca=" + row.peerCA + ".crt"
		for flags, want := range map[string]bool{"": row.overlaps, withRules: row.overlaps, " --peer-name=peers.apps.svc": false} {
			_, err := parseServe(t, strings.Fields(files+flags)...).configuration(slog.New(slog.DiscardHandler))
			if (err != nil) != want || want && !strings.Contains(err.Error(), "set peer-name") {
				t.Errorf("%s%s: got %v, want a refusal: %t", name, flags, err, want)
			}
		}
	}
}

func TestTheClientPortRefusesAnApplicationThatHasThePeerName(t *testing.T) {
	p := newPKI(t)
	p.issue("server", "issuing", "peers.apps.svc")
	p.issue("shop", "sibling", "peers.apps.svc")
	p.issue("wild", "issuing", "*.apps.svc")
	for _, row := range []struct {
		flags, client string
		want          bool
	}{
		{withRules, "shop", false},
		{" --operators=server", "shop", false},
		{withRules, "server", true},
		{withRules, "wild", true},
		{"", "server", true},
		{" --operators=admin", "server", true},
	} {
		err := p.load("server", oneCA+row.flags).config.TLS.VerifyConnection(tls.ConnectionState{PeerCertificates: p.chains[row.client]})
		if (err == nil) != row.want {
			t.Errorf("got %v, want %+v", err, row)
		}
	}
}

func TestThePeerPortRefusesAnApplicationWhoseChainLinksTheCAs(t *testing.T) {
	p := newPKI(t)
	p.chains["issuing"] = p.chains["issuing"][:1] // None of the server's files has the CA in the middle.
	p.issue("server", "issuing")
	p.issue("shop", "issuing")
	p.issue("peer", "root")
	s := p.load("peer", "--ca=issuing.crt --peer-ca=root.crt")
	s.expectAsPeer(t, p.chains["peer"], true)
	s.expectAsPeer(t, slices.Concat(p.chains["shop"], p.chains["middle"]), false)
}

func TestAReloadedPeerCADoesNotAdmitApplications(t *testing.T) {
	p := newPKI(t)
	p.issue("server", "root")
	p.issue("shop", "root")
	p.issue("peer", "other")
	s := p.load("peer", "--ca=root.crt --peer-ca=other.crt")
	clitest.WriteText(t, "other.crt", clitest.ReadText(t, "other.crt")+clitest.ReadText(t, "root.crt"))
	s.expectAsPeer(t, p.chains["peer"], true)
	s.expectAsPeer(t, p.chains["shop"], false)
	if got := s.review(true).refusals; len(got) != 1 {
		t.Errorf("got %q, want one reason why the server can't start again", got)
	}
}
