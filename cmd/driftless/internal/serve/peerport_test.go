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

func (s protectedServer) peerPortAccepts(chain []*x509.Certificate) bool {
	accepting, _ := s.config.Server.TLS.GetConfigForClient(nil)
	return accepting.VerifyConnection(tls.ConnectionState{PeerCertificates: chain}) == nil
}

func (s protectedServer) mistakes() string { return strings.Join(s.review(true).mistakes, "\n") }

func TestAWildcardDoesNotSatisfyThePeerName(t *testing.T) {
	p := newPKI(t)
	p.issue("server", "root")
	p.issue("exact", "root", "peers.apps.svc")
	p.issue("both", "root", "*.apps.svc", "Peers.Apps.svc")
	p.issue("wild", "root", "*.APPS.svc")
	for _, rules := range []string{"", withRules} {
		s := p.load("both", oneCA+rules)
		for presented, want := range map[string]bool{"exact": true, "both": true, "wild": false} {
			dials := s.config.Server.TLS.VerifyConnection(tls.ConnectionState{PeerCertificates: p.chains[presented]}) == nil
			if accepts := s.peerPortAccepts(p.chains[presented]); accepts != want || dials != want {
				t.Errorf("%s%s: got %t when accepting and %t when dialling, want %t", presented, rules, accepts, dials, want)
			}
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

func TestAServerWarnsIfItsFilesLetApplicationsPoseAsMembers(t *testing.T) {
	p := newPKI(t)
	const named = " --peer-name=peers.apps.svc"
	for name, row := range map[string]struct{ ca, serverBy, peerCA, peerBy, host, flags, want string }{
		"peer-ca is below ca":    {"root", "issuing", "issuing", "issuing", "a", withRules, "set peer-name"},
		"ca is far below":        {"issuing", "issuing", "root", "root", "a", withRules, "set peer-name"},
		"only a peer shows that": {"issuing", "other", "root", "issuing", "a", withRules, "set peer-name"},
		"no rules to bypass":     {"root", "issuing", "issuing", "issuing", "a", "", ""},
		"a CA for peers alone":   {"root", "issuing", "sibling", "sibling", "a", withRules, ""},
		"a peer-name":            {"root", "issuing", "issuing", "issuing", "peers.apps.svc", withRules + named, ""},
	} {
		p.issue("server", row.serverBy)
		p.issue("peer", row.peerBy, row.host)
		s := p.load("peer", "--ca="+row.ca+".crt --peer-ca="+row.peerCA+".crt"+row.flags)
		got := strings.Join(s.review(false).mistakes, "\n")
		if !strings.Contains(got, row.want) || row.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, row.want)
		}
	}
}

func TestAServerWarnsOnceAClientPresentsACertificateThatThePeerPortWouldAccept(t *testing.T) {
	p := newPKI(t)
	p.issue("server", "issuing", "peers.apps.svc")
	p.issue("peer", "sibling", "peers.apps.svc")
	p.issue("shop", "sibling", "peers.apps.svc")
	p.issue("wild", "issuing", "*.apps.svc")
	for _, flags := range []string{oneCA, "--ca=root.crt --peer-ca=sibling.crt"} {
		for client, want := range map[string]bool{"shop": true, "server": false, "wild": false} {
			s := p.load("peer", flags+withRules)
			err := s.config.TLS.VerifyConnection(tls.ConnectionState{PeerCertificates: p.chains[client]})
			if got := s.mistakes(); err != nil || (got != "") != want {
				t.Errorf("%s, %s: got %q and %v, want a warning: %t", flags, client, got, err, want)
			}
		}
	}
}

func TestAServerWarnsOnceAChainAtThePeerPortLinksTheCAs(t *testing.T) {
	p := newPKI(t)
	p.chains["issuing"] = p.chains["issuing"][:1] // None of the server's files has the CA in the middle.
	p.issue("server", "issuing")
	p.issue("shop", "issuing")
	p.issue("peer", "root")
	s := p.load("peer", "--ca=issuing.crt --peer-ca=root.crt"+withRules)
	s.peerPortAccepts(p.chains["peer"])
	before := s.mistakes()
	s.peerPortAccepts(slices.Concat(p.chains["shop"], p.chains["middle"]))
	if after := s.mistakes(); before != "" || !strings.Contains(after, "set peer-name") {
		t.Errorf("got %q after a peer and %q after an application, want only the second warning", before, after)
	}
}
