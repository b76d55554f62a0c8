package access

import (
	"crypto/x509"
	"net"
	"slices"
	"strings"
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

// IsOperator reports whether a certificate has exactly the name, or the IP address, of an operator. A wildcard does not
// count, because any application in its domain may hold one.
func IsOperator(certificate *x509.Certificate, operators []string) bool {
	names := NamesOf(certificate)
	return certificate != nil && slices.ContainsFunc(operators, func(name string) bool {
		return name != "" && slices.Contains(names, name) ||
			len(certificate.IPAddresses) > 0 && slices.ContainsFunc(certificate.IPAddresses, net.ParseIP(name).Equal)
	})
}

// ReliesOnWildcard reports whether a certificate is valid for a host name without containing that name. Such a
// certificate proves no membership, because applications often have a wildcard for their domain.
func ReliesOnWildcard(certificate *x509.Certificate, name string) bool {
	exact := *certificate
	exact.DNSNames = slices.DeleteFunc(slices.Clone(exact.DNSNames), func(one string) bool { return one != name && strings.HasPrefix(one, "*") })
	return certificate.VerifyHostname(name) == nil && exact.VerifyHostname(name) != nil
}
