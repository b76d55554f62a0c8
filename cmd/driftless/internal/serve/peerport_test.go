package serve

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
	"github.com/driftless-raft/driftless/internal/checks/released"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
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

func TestAWildcardSatisfiesThePeerNameOnlyWithoutRulesOrIfTheServerReliesOnOne(t *testing.T) {
	p := newPKI(t)
	p.issue("server", "root")
	p.issue("exact", "root", "peers.apps.svc")
	p.issue("both", "root", "*.apps.svc", "Peers.Apps.svc")
	p.issue("wild", "root", "*.apps.svc")
	p.issue("shop", "root", "*.APPS.svc")
	for _, row := range []struct {
		own, rules, presented string
		want                  bool
	}{
		{"exact", withRules, "shop", false},
		{"both", withRules, "shop", false},
		{"exact", withRules, "both", true},
		{"exact", "", "wild", true},
		{"wild", withRules, "wild", true},
		{"wild", withRules, "exact", true},
	} {
		s := p.load(row.own, oneCA+row.rules)
		dials := s.config.Server.TLS.VerifyConnection(tls.ConnectionState{PeerCertificates: p.chains[row.presented]}) == nil
		if accepts := s.peerPortAccepts(p.chains[row.presented]); accepts != row.want || dials != row.want {
			t.Errorf("%+v: got %t when accepting and %t when dialling", row, accepts, dials)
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
		"a wildcard":             {"root", "root", "root", "root", "*.apps.svc", withRules + named, "only by a wildcard"},
		"no rules to bypass":     {"root", "issuing", "issuing", "issuing", "a", "", ""},
		"a CA for peers alone":   {"root", "issuing", "sibling", "sibling", "a", withRules, ""},
		"a peer-name":            {"root", "issuing", "issuing", "issuing", "peers.apps.svc", withRules + named, ""},
		"a wildcard of its CA":   {"root", "root", "other", "other", "*.apps.svc", withRules + named, ""},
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

// newWildcardPKI returns the certificates of members with and without the exact peer-name, and of an application.
func newWildcardPKI(t *testing.T) *pki {
	t.Helper()
	p := newPKI(t)
	p.issue("server", "root")
	p.issue("exact", "root", "peers.apps.svc")
	p.issue("member", "root", "*.apps.svc")
	p.issue("shop", "root", "*.apps.svc")
	return p
}

// restartAndProbe starts a server with the exact name in the working directory. It lets the server probe members 2, 3
// and so on, at whose addresses the given certificates are presented. An empty name stands for a member that is down.
func (p *pki) restartAndProbe(presented ...string) protectedServer {
	p.t.Helper()
	return p.restartAndProbeWith(oneCA, presented...)
}

// restartAndProbeWith is restartAndProbe with other flags for the CAs and the peer-name.
func (p *pki) restartAndProbeWith(flags string, presented ...string) protectedServer {
	p.t.Helper()
	others := make([]server.MemberStatus, len(presented))
	for i, name := range presented {
		others[i].ID = raft.ID(i + 2)
		if name == "" {
			continue
		}
		listener, err := tls.Listen("tcp", "127.0.0.1:0", p.load(name, flags+withRules).config.Server.TLS)
		if err != nil {
			p.t.Fatal(err)
		}
		p.t.Cleanup(func() { _ = listener.Close() })
		go func() {
			probe, err := listener.Accept()
			if err == nil {
				_, _ = io.Copy(io.Discard, probe)
				_ = probe.Close()
			}
		}()
		others[i].Address = listener.Addr().String()
	}
	s, directory := p.load("exact", flags+withRules), datadir.At(environment.Environment{}, ".")
	s.certificates.RecallNames(directory)
	s.certificates.RefusedMembers(p.t.Context(), others)
	s.certificates.LearnNames(directory, others, true)
	return s
}

func TestAServerWithTheExactNameAcceptsOnlyTheWildcardsOfItsMembersAndWarns(t *testing.T) {
	p := newWildcardPKI(t)
	s := p.restartAndProbe("member")
	member, shop := s.peerPortAccepts(p.chains["member"]), s.peerPortAccepts(p.chains["shop"])
	if got := s.mistakes(); !member || shop || !strings.Contains(got, "server 2") {
		t.Errorf("got member %t, application %t and %q, want true, false and a warning of server 2", member, shop, got)
	}
}

func TestWhatAServerHasFoundAtItsMembersDecidesAboutWildcardsAfterARestart(t *testing.T) {
	for name, row := range map[string]struct {
		before, after []string
		presented     string
		want          bool
	}{
		"an application at a stopped member's address": {[]string{"exact", "exact"}, []string{"exact", "shop"}, "shop", false},
		"an application at a new member's address":     {[]string{"exact"}, []string{"exact", "shop"}, "shop", false},
		"a member that has moved":                      {[]string{"member", "exact"}, []string{"", ""}, "member", true},
		"a member that was down":                       {[]string{"exact", ""}, []string{"exact", "member"}, "member", true},
		"a second member":                              {nil, []string{"member"}, "member", true},
		"a replaced certificate":                       {[]string{"member", ""}, []string{"exact", ""}, "member", false},
		"a removed member":                             {[]string{"", "member"}, []string{""}, "member", false},
	} {
		t.Run(name, func(t *testing.T) {
			p := newWildcardPKI(t)
			p.restartAndProbe(row.before...)
			if got := p.restartAndProbe(row.after...).peerPortAccepts(p.chains[row.presented]); got != row.want {
				t.Errorf("got accepted: %t, want %t", got, row.want)
			}
		})
	}
}

func TestOnlyAnotherPeerNameLetsAServerAcceptItsMembersWildcardsAgain(t *testing.T) {
	for name, want := range map[string]bool{"raft.apps.svc": true, "PEERS.apps.svc.": false} {
		t.Run(name, func(t *testing.T) {
			p := newWildcardPKI(t)
			p.issue("exact", "root", "peers.apps.svc", "raft.apps.svc")
			p.restartAndProbe("exact")
			s := p.restartAndProbeWith("--ca=root.crt --peer-ca=root.crt --peer-name="+name, "member")
			if got := s.peerPortAccepts(p.chains["member"]); got != want {
				t.Errorf("got accepted: %t, want %t", got, want)
			}
		})
	}
}

func TestARecordOfExactNamesThatLacksThePeerNameStillRefusesWildcards(t *testing.T) {
	p := newWildcardPKI(t)
	clitest.WriteText(t, datadir.PeerNames, string(released.Read(t, "0.13.0/peer-names-exact")))
	if p.restartAndProbe("shop").peerPortAccepts(p.chains["shop"]) {
		t.Error("got the wildcard accepted, want it refused")
	}
}
