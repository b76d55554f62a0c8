package certificates

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/internal/access"
)

// Anyone whom the peer port accepts can read and change everything, so no application's certificate may be valid there.
// For most hierarchies of CAs, the server's own files show whether one could be, and the server then does not start.
// But the files may change while it runs, and may lack an intermediate CA that links the two hierarchies. So the ports
// also examine each certificate that is presented to them.

// Ports are the certificates of a server that has one for each port.
type Ports struct{ Clients, Peers InUse }

func (p *Ports) hasPeerName() bool { return p.Peers.renewal.files.Name != "" }

// CheckOverlap returns an error if there is no peer-name, and the CAs of both ports vouch for some certificate in the
// server's files. All of those certificates are public, so a client could add any of them to its chain.
func (p *Ports) CheckOverlap() error {
	if p == nil || p.hasPeerName() {
		return nil
	}
	known := slices.Concat(p.Clients.all(), p.Peers.all())
	for _, one := range known {
		if p.Peers.trusts(one, known) && p.Clients.trusts(one, known) {
			return fmt.Errorf("ca (%s) and peer-ca (%s) both vouch for %q, so a client could pose as a server: use two "+
				"unrelated CAs, or set peer-name", p.Clients.AuthorityFile, p.Peers.AuthorityFile, one.Subject)
		}
	}
	return nil
}

// Separate makes the TLS settings of the two ports refuse a certificate that would be both an application's and a
// member's. It must be called before their first use.
func (p *Ports) Separate(operators []string, forClients, forPeers *tls.Config) {
	if p.hasPeerName() {
		alsoCheck(forClients, func(presented []*x509.Certificate) error { return p.checkClient(presented, operators) })
		return
	}
	accepting := p.Peers.Reloader.ServerConfig()
	forPeers.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) { return accepting, nil }
	alsoCheck(accepting, p.checkPeer)
	alsoCheck(forPeers, p.checkPeer)
}

// checkPeer refuses a peer whose certificate comes from a CA of the clients.
func (p *Ports) checkPeer(presented []*x509.Certificate) error {
	if p.Clients.trusts(presented[0], slices.Concat(presented[1:], p.Clients.all(), p.Peers.all())) {
		return fmt.Errorf("the certificate of %s is not accepted from a peer, because ca vouches for it too: use two "+
			"unrelated CAs, or set peer-name", presented[0].Subject)
	}
	return nil
}

// checkClient refuses an application whose certificate is a member's, so that this mistake of a CA can't stay in use.
// A server may use one certificate for both ports, so it differs from an application only if it is among the operators.
func (p *Ports) checkClient(presented []*x509.Certificate, operators []string) error {
	own, _ := p.Clients.Reloader.InUse()
	if access.IsOperator(own, operators) && !access.IsOperator(presented[0], operators) &&
		p.Peers.Reloader.ServerConfig().VerifyConnection(tls.ConnectionState{PeerCertificates: presented}) == nil {
		return fmt.Errorf("the certificate of %s is not accepted from an application, because it could pose as a server: "+
			"give the application a certificate without the peer-name, or, if it is a server, add its name to operators",
			presented[0].Subject)
	}
	return nil
}

// alsoCheck adds a check of each chain that a reloader's TLS settings have accepted. Such a chain is never empty.
func alsoCheck(settings *tls.Config, check func(presented []*x509.Certificate) error) {
	verify := settings.VerifyConnection
	settings.VerifyConnection = func(state tls.ConnectionState) error {
		if err := verify(state); err != nil {
			return err
		}
		return check(state.PeerCertificates)
	}
}

// all returns every certificate in the files, beginning with the CAs.
func (c *InUse) all() []*x509.Certificate {
	own, authorities := c.Reloader.InUse()
	return append(slices.Concat(authorities, c.Reloader.Chain()[1:]), own)
}

// trusts reports whether a certificate has the key of a trusted CA, or leads to one.
func (c *InUse) trusts(one *x509.Certificate, intermediates []*x509.Certificate) bool {
	_, authorities := c.Reloader.InUse()
	hasSameKey := func(ca *x509.Certificate) bool {
		return bytes.Equal(ca.RawSubjectPublicKeyInfo, one.RawSubjectPublicKeyInfo)
	}
	return slices.ContainsFunc(authorities, hasSameKey) ||
		chainOf(one, slices.Clone(intermediates), authorities).authority != nil
}
