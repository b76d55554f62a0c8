package problems

import (
	"crypto/x509"
	"fmt"
	"time"
)

// expiryNoticeMax is the longest time before a certificate's expiry at which a warning begins. For a short-lived
// certificate, the warning begins in the last fifth of its lifetime, since tools such as cert-manager renew it when a
// third is left.
const expiryNoticeMax = 30 * 24 * time.Hour

// OfValidity returns the problem with a certificate's period of validity, and its text, which begins with the name.
// The kind is [ExpiringCertificate], [InvalidCertificate], or nil if there is no problem.
func OfValidity(name string, c *x509.Certificate, now time.Time) (kind *Kind, text string) {
	end := c.NotAfter.UTC().Format(time.RFC3339)
	switch {
	case now.After(c.NotAfter):
		return InvalidCertificate, fmt.Sprintf("%s expired at %s: renew it", name, end)
	case now.Before(c.NotBefore):
		return InvalidCertificate, fmt.Sprintf("%s is not valid before %s: check the clock",
			name, c.NotBefore.UTC().Format(time.RFC3339))
	case c.NotAfter.Sub(now) < min(expiryNoticeMax, c.NotAfter.Sub(c.NotBefore)/5):
		return ExpiringCertificate, fmt.Sprintf("%s expires at %s: renew it", name, end)
	}
	return nil, ""
}
