package certificates

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/driftless-raft/driftless/internal/access"
)

// Anyone whom the peer port accepts can read and change everything, so this file asks one question: would the peer port
// accept a certificate that the client port accepts? For most hierarchies of CAs, the server's own files give the
// answer. But the files can't show which CA signs the applications' certificates, or an intermediate CA that appears in
// none of the files. So under access rules, both ports also examine the certificates that are presented to them.

// A PeerPort keeps applications from the peer port of a server that has certificates for both of its ports.
type PeerPort struct {
	clients, peers InUse
	name           string // the peer-name, or empty
	hasRules       bool
	operators      []string

	// Each port keeps the last presented chain which showed that the peer port could accept a client's certificate.
	// Risks checks that chain again with the current files.
	atClientPort, atPeerPort atomic.Pointer[[]*x509.Certificate]
}

// NewPeerPort returns the peer port of a server without access rules.
func NewPeerPort(clients, peers InUse) *PeerPort {
	return &PeerPort{clients: clients, peers: peers, name: peers.renewal.files.Name}
}

// EnforceRules adds the checks for access rules to the TLS settings of both ports, before their first use.
func (p *PeerPort) EnforceRules(operators []string, forClients, forPeers *tls.Config) {
	p.hasRules, p.operators = true, operators
	observe(forClients, func(presented []*x509.Certificate) {
		if p.acceptsApplication(presented) {
			p.atClientPort.Store(&presented)
		}
	})
	accepting := p.peers.Reloader.ServerConfig()
	forPeers.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return accepting, nil }
	for _, settings := range []*tls.Config{accepting, forPeers} {
		observe(settings, func(presented []*x509.Certificate) {
			if p.name == "" && p.trustsClientCA(presented[1:]) {
				p.atPeerPort.Store(&presented)
			}
		})
	}
}

// observe shows a function each chain that a reloader's TLS settings have accepted. Such a chain is never empty.
func observe(settings *tls.Config, see func(presented []*x509.Certificate)) {
	verify := settings.VerifyConnection
	settings.VerifyConnection = func(state tls.ConnectionState) error {
		err := verify(state)
		if err == nil {
			see(state.PeerCertificates)
		}
		return err
	}
}

// AcceptsEveryClient reports whether there is no peer-name, and a CA of the clients is also a CA of the peers or was
// issued by a CA of the peers.
func (p *PeerPort) AcceptsEveryClient() bool {
	if p == nil || p.name != "" {
		return false
	}
	_, ofClients := p.clients.Reloader.InUse()
	return slices.ContainsFunc(ofClients, func(ca *x509.Certificate) bool { return p.peers.trusts(ca, nil) })
}

// Risks warns of the ways in which an application could pose as a member. A risk counts as a doubt rather than a
// mistake if, as far as the server knows, no application could gain access to data through it.
func (p *PeerPort) Risks() (mistakes, doubts []string) {
	if p == nil || p.AcceptsEveryClient() {
		return nil, nil
	}
	ofServer, _ := p.clients.Reloader.InUse()
	sharesCA := p.peers.trusts(ofServer, p.intermediates()) || p.trustsClientCA(nil)
	if seen := p.atPeerPort.Load(); seen != nil {
		sharesCA = sharesCA || p.trustsClientCA((*seen)[1:])
	}
	risk := fmt.Sprintf("a CA in %s also vouches for certificates of the client port, so an "+
		"application could pose as a member: set peer-name, or use a CA that signs only peers", p.peers.AuthorityFile)
	switch {
	case !sharesCA || p.name != "":
	case p.hasRules:
		mistakes = []string{risk}
	default:
		doubts = []string{risk}
	}
	if seen := p.atClientPort.Load(); seen != nil && len(mistakes) == 0 && p.acceptsApplication(*seen) {
		mistakes = append(mistakes, fmt.Sprintf("the peer port would accept the certificate of the application %q, "+
			"which could bypass the access rules: set a peer-name that only the peer certificates contain",
			append(access.NamesOf((*seen)[0]), "")[0]))
	}
	return mistakes, doubts
}

// acceptsApplication reports whether the peer port would accept a chain that a client has presented. The servers are
// among the operators, and may use one certificate for both ports.
func (p *PeerPort) acceptsApplication(presented []*x509.Certificate) bool {
	return !access.IsOperator(presented[0], p.operators) &&
		p.peers.Reloader.ServerConfig().VerifyConnection(tls.ConnectionState{PeerCertificates: presented}) == nil
}

// trustsClientCA reports whether a chain leads from a CA of the clients to a CA of the peers. The chain may use the
// certificates in the server's files and the certificates in further.
func (p *PeerPort) trustsClientCA(further []*x509.Certificate) bool {
	_, ofClients := p.clients.Reloader.InUse()
	known := slices.Concat(p.intermediates(), further)
	return slices.ContainsFunc(known, func(ca *x509.Certificate) bool { // A cross-signed CA has several certificates.
		return hasKeyOf(ofClients, ca) && p.peers.trusts(ca, known)
	})
}

// intermediates returns the certificates that a client could add to its chain. They are all public.
func (p *PeerPort) intermediates() []*x509.Certificate {
	_, ofClients := p.clients.Reloader.InUse()
	return slices.Concat(ofClients, p.clients.presentedIssuers(), p.peers.presentedIssuers())
}

// trusts reports whether a certificate is one of the trusted CAs, or leads to one.
func (c *InUse) trusts(one *x509.Certificate, intermediates []*x509.Certificate) bool {
	_, authorities := c.Reloader.InUse()
	return hasKeyOf(authorities, one) || chainOf(one, slices.Clone(intermediates), authorities).authority != nil
}

func hasKeyOf(all []*x509.Certificate, one *x509.Certificate) bool {
	return slices.ContainsFunc(all, func(c *x509.Certificate) bool {
		return bytes.Equal(c.RawSubjectPublicKeyInfo, one.RawSubjectPublicKeyInfo)
	})
}
