package access

import (
	"crypto/x509"
	"slices"
)

// NamesOf returns the names by which rules know a certificate: its common name, and its DNS names.
func NamesOf(certificate *x509.Certificate) []string {
	if certificate == nil {
		return nil
	}
	if certificate.Subject.CommonName == "" {
		return certificate.DNSNames
	}
	return append([]string{certificate.Subject.CommonName}, certificate.DNSNames...)
}

// IsOperator reports whether a certificate has one of the operators' names. Unlike a rule, such a name also matches a
// wildcard in the certificate, as released programs have promised.
func IsOperator(certificate *x509.Certificate, operators []string) bool {
	return certificate != nil && slices.ContainsFunc(operators, func(name string) bool {
		return name != "" && (certificate.Subject.CommonName == name || certificate.VerifyHostname(name) == nil)
	})
}
