package certificates

import (
	"bytes"
	"crypto/x509"
	"slices"
)

// chain returns the intermediate certificates that lead from the presented one towards an authority, and that
// authority, or nil. It ignores dates, and what else the files hold.
func (c *InUse) chain() (intermediates []*x509.Certificate, authority *x509.Certificate) {
	last, authorities := c.Reloader.InUse()
	for unused := c.presentedIssuers(); ; {
		if authority = issuerOf(last, authorities); authority != nil {
			return intermediates, authority
		}
		if last = issuerOf(last, unused); last == nil {
			return intermediates, nil
		}
		intermediates, unused = append(intermediates, last), slices.DeleteFunc(unused, last.Equal)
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
