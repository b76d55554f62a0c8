package certificates

import (
	"bytes"
	"crypto/x509"
	"slices"
)

// A chain leads from the presented certificate towards an authority. It ignores dates, and what else the files hold.
type chain struct {
	own           *x509.Certificate
	intermediates []*x509.Certificate
	authority     *x509.Certificate // nil: it leads to none
}

// chain returns that of the present files. A server asks often, so it checks signatures only after a reload.
func (c *InUse) chain() *chain {
	own, authorities := c.Reloader.InUse()
	if c.renewal == nil {
		return chainOf(own, c.presentedIssuers(), authorities)
	}
	known := c.renewal.chain.Load()
	if known == nil || known.own != own {
		known = chainOf(own, c.presentedIssuers(), authorities)
		c.renewal.chain.Store(known)
	}
	return known
}

func chainOf(own *x509.Certificate, unused, authorities []*x509.Certificate) *chain {
	found := &chain{own: own}
	for last := own; ; {
		if found.authority = issuerOf(last, authorities); found.authority != nil {
			return found
		}
		if last = issuerOf(last, unused); last == nil {
			return found
		}
		found.intermediates, unused = append(found.intermediates, last), slices.DeleteFunc(unused, last.Equal)
	}
}

// presentedIssuers returns the certificates that follow the first one in its file.
func (c *InUse) presentedIssuers() (issuers []*x509.Certificate) {
	presented, _ := c.Reloader.ClientConfig().GetClientCertificate(nil) // It returns what is loaded already.
	for _, encoded := range presented.Certificate[1:] {
		if one, err := x509.ParseCertificate(encoded); err == nil {
			issuers = append(issuers, one)
		}
	}
	return issuers
}

// issuerOf returns the candidate that has signed a certificate and lasts longest, or nil.
func issuerOf(signed *x509.Certificate, candidates []*x509.Certificate) (issuer *x509.Certificate) {
	for _, one := range candidates {
		hasSigned := bytes.Equal(signed.RawIssuer, one.RawSubject) && signed.CheckSignatureFrom(one) == nil
		if hasSigned && (issuer == nil || one.NotAfter.After(issuer.NotAfter)) {
			issuer = one
		}
	}
	return issuer
}

// PeersTrustClients reports whether an authority of the clients is one of the peers', or was issued by one.
func (all Set) PeersTrustClients() bool {
	authorities := map[certificateUse][]*x509.Certificate{}
	for _, c := range all {
		_, authorities[c.Use] = c.Reloader.InUse()
	}
	return slices.ContainsFunc(authorities[ForClients], func(ofClients *x509.Certificate) bool {
		hasItsKey := func(c *x509.Certificate) bool {
			return bytes.Equal(c.RawSubjectPublicKeyInfo, ofClients.RawSubjectPublicKeyInfo)
		}
		return slices.ContainsFunc(authorities[ForPeers], hasItsKey) || issuerOf(ofClients, authorities[ForPeers]) != nil
	})
}
