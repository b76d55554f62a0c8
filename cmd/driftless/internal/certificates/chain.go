package certificates

import (
	"bytes"
	"crypto/x509"
	"slices"
	"time"
)

// A chain leads from the presented certificate towards a CA. It ignores validity dates, and the other certificates in
// the files.
type chain struct {
	own           *x509.Certificate
	intermediates []*x509.Certificate
	authority     *x509.Certificate // authority is nil if the chain leads to no trusted CA.
}

// chain returns the chain for the current contents of the files. A server calls it often, so it checks signatures only
// after a reload.
func (c *InUse) chain() *chain {
	own, authorities := c.Reloader.InUse()
	if c.renewal == nil {
		return chainOf(own, c.Reloader.Chain()[1:], authorities)
	}
	known := c.renewal.chain.Load()
	if known == nil || known.own != own {
		known = chainOf(own, c.Reloader.Chain()[1:], authorities)
		c.renewal.chain.Store(known)
	}
	return known
}

// chainOf returns the chain to an authority that lasts longest. Like TLS, it tries every path, because a cross-signed
// intermediate certificate leads to several roots, of which only one may be trusted. [x509.Certificate.Verify] can't
// do that here, since it returns no chain that has expired.
func chainOf(own *x509.Certificate, unused, authorities []*x509.Certificate) *chain {
	var deadEnd *chain
	for open := []*chain{{own: own}}; len(open) > 0; {
		best := slices.MaxFunc(open, func(a, b *chain) int { return a.end().Compare(b.end()) })
		if best.authority != nil {
			return best
		}
		open = slices.DeleteFunc(open, func(c *chain) bool { return c == best })
		last := own
		if count := len(best.intermediates); count > 0 {
			last = best.intermediates[count-1]
		}
		if authority := issuerOf(last, authorities); authority != nil {
			open = slices.Insert(open, 0, &chain{own, best.intermediates, authority}) // The first one wins a tie.
		}
		// No later path to an issuer lasts longer than this one, so each issuer is used once.
		before := len(unused)
		for issuer := issuerOf(last, unused); issuer != nil; issuer = issuerOf(last, unused) {
			open = append(open, &chain{own: own, intermediates: append(slices.Clone(best.intermediates), issuer)})
			unused = slices.DeleteFunc(unused, issuer.Equal)
		}
		if deadEnd == nil && len(unused) == before {
			deadEnd = best
		}
	}
	return deadEnd
}

// end returns when the first issuer of a chain expires. It is the zero time if the chain has no issuer yet.
func (c *chain) end() (end time.Time) {
	for _, issuer := range append(slices.Clone(c.intermediates), c.authority) {
		if issuer != nil && (end.IsZero() || issuer.NotAfter.Before(end)) {
			end = issuer.NotAfter
		}
	}
	return end
}

// issuerOf returns the candidate that has signed the certificate and expires last, or nil.
func issuerOf(signed *x509.Certificate, candidates []*x509.Certificate) (issuer *x509.Certificate) {
	for _, one := range candidates {
		hasSigned := bytes.Equal(signed.RawIssuer, one.RawSubject) && signed.CheckSignatureFrom(one) == nil
		if hasSigned && (issuer == nil || one.NotAfter.After(issuer.NotAfter)) {
			issuer = one
		}
	}
	return issuer
}
