package access

import (
	"crypto/x509"
	"errors"
	"time"
)

// Verify checks the certificates that the other side of a handshake has presented, of which the first is its own.
//
// Package x509 checks dates before it looks for a trusted CA, so it also calls the certificate of a stranger expired.
// Verify blames the dates only if nothing else is wrong.
func Verify(presented []*x509.Certificate, options x509.VerifyOptions) error {
	err := verifyChain(presented, options)
	if !IsOutOfDate(err) {
		return err
	}
	// The copies keep their signatures, which cover the original bytes.
	var undated []*x509.Certificate
	for _, c := range presented {
		copied := *c
		copied.NotBefore = time.Time{}
		copied.NotAfter = time.Date(9999, time.December, 31, 0, 0, 0, 0, time.UTC)
		undated = append(undated, &copied)
	}
	if other := verifyChain(undated, options); other != nil {
		return other
	}
	return err
}

func verifyChain(presented []*x509.Certificate, options x509.VerifyOptions) error {
	options.Intermediates = x509.NewCertPool()
	for _, c := range presented[1:] {
		options.Intermediates.AddCert(c)
	}
	_, err := presented[0].Verify(options)
	return err
}

// IsOutOfDate reports whether an error says that a certificate has expired, or is not valid yet.
func IsOutOfDate(err error) bool {
	invalid, is := errors.AsType[x509.CertificateInvalidError](err)
	return is && invalid.Reason == x509.Expired
}
