package admin

import (
	"crypto/tls"
	"crypto/x509"
	"time"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/problems"
)

// reportCertificates puts the certificates that expire soon, or are not valid, on the server's list of problems. The
// alert relies on that list, because only the server knows a certificate's lifetime.
func (c *Config) reportCertificates() {
	list := c.problems()
	if list.IsReserved(problems.ExpiringCertificate) { // 'driftless serve' checks its files, which have the CAs too.
		return
	}
	for use, settings := range c.Certificates {
		leaf := presentedBy(settings)
		if leaf == nil {
			continue
		}
		found, text := problems.OfValidity("the certificate for "+use, leaf, time.Now())
		for _, kind := range []*problems.Kind{problems.ExpiringCertificate, problems.InvalidCertificate} {
			if kind == found {
				list.Set(kind, use, text)
			} else {
				list.Clear(kind, use)
			}
		}
	}
}

// presentedBy returns the certificate that is presented now, or nil if that is unknown. A callback may rightly rely on
// the context and the connection of a real handshake, so its panic is not reported as a bug of the application.
func presentedBy(settings *tls.Config) *x509.Certificate {
	if settings == nil {
		return nil
	}
	var shown *tls.Certificate
	if settings.GetCertificate != nil {
		_ = hosting.Shield("GetCertificate", func() { shown, _ = settings.GetCertificate(&tls.ClientHelloInfo{}) })
	}
	if shown == nil && len(settings.Certificates) > 0 {
		shown = &settings.Certificates[0]
	}
	if shown == nil && settings.GetClientCertificate != nil { // settings for peers serve through GetConfigForClient
		_ = hosting.Shield("GetClientCertificate", func() { shown, _ = settings.GetClientCertificate(&tls.CertificateRequestInfo{}) })
	}
	if shown == nil || len(shown.Certificate) == 0 {
		return nil
	}
	leaf, _ := x509.ParseCertificate(shown.Certificate[0]) // It is nil after an error.
	return leaf
}
