package service

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// addressToAdvertise returns the address at which other members reach this service. It prefers the listener's IP
// address, because other computers may resolve the host name in Address differently, or not at all. It returns the host
// name only if TLS verification would fail for the IP address.
func (c *Config) addressToAdvertise() string {
	listening := c.Listener.Addr().String()
	name, _, _ := net.SplitHostPort(c.Address) // With a Listener, Address may be empty.
	ip, port, err := net.SplitHostPort(listening)
	if _, notAnIP := netip.ParseAddr(name); err != nil || c.TLS == nil || name == "" || notAnIP == nil {
		return listening
	}
	ip, _, _ = strings.Cut(ip, "%") // Certificates have no IPv6 zones.
	if c.isVerifiedOnlyAs(name, ip) {
		return net.JoinHostPort(name, port)
	}
	return listening
}

// isVerifiedOnlyAs reports whether other members would accept this service's certificate if they dialled the host name,
// but reject the certificate if they dialled the IP address.
func (c *Config) isVerifiedOnlyAs(name, ip string) bool {
	// The application's TLS callbacks may panic without a real connection. The result is then false, so that the IP
	// address is advertised.
	defer func() { _ = recover() }()
	own := presentedCertificates(c.TLS)
	hasHost := func(host string) bool {
		return slices.ContainsFunc(own, func(one *x509.Certificate) bool { return one.VerifyHostname(host) == nil })
	}
	if hasHost(ip) || !hasHost(name) {
		return false
	}
	dialling := c.ForwardTLS()
	return dialling != nil && dialling.ServerName == "" && !dialling.InsecureSkipVerify
}

// presentedCertificates returns the certificates that a server may present to a client that dials its IP address.
func presentedCertificates(settings *tls.Config) (leaves []*x509.Certificate) {
	if settings.GetConfigForClient != nil {
		if chosen, err := settings.GetConfigForClient(&tls.ClientHelloInfo{}); err == nil && chosen != nil {
			settings = chosen
		}
	}
	chains := settings.Certificates
	if len(chains) == 0 && settings.GetCertificate != nil {
		if chain, err := settings.GetCertificate(&tls.ClientHelloInfo{}); err == nil && chain != nil {
			chains = []tls.Certificate{*chain}
		}
	}
	for i := range chains {
		if encoded := chains[i].Certificate; len(encoded) > 0 {
			if leaf, err := x509.ParseCertificate(encoded[0]); err == nil {
				leaves = append(leaves, leaf)
			}
		}
	}
	return leaves
}
