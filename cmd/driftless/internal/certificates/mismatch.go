package certificates

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
)

// Mismatches warns of a server's certificates that are meant for another server or cluster. The host is the one at
// which clients reach it, or empty if that is unknown. Peers are checked by authority and peerName, never by address.
//
// These are never errors: other servers may trust other authorities, and clients may use another name. The result
// is only a doubt if the certificates are as a cluster's only member may well have them: with a name for its IP address,
// or from another authority than its clients'.
func (all Set) Mismatches(host, peerName string) (warnings []string, isDoubt bool) {
	isDoubt = true
	for _, c := range all {
		own, _ := c.Reloader.InUse()
		switch {
		case c.Use == ForClients && host != "" && own.VerifyHostname(host) != nil:
			isDoubt = isDoubt && net.ParseIP(host) != nil && len(own.IPAddresses) == 0
			warnings = append(warnings, fmt.Sprintf("the certificate %s is for %s, so clients that connect to %s refuse it: "+
				"use this server's own certificate, or set advertise to a name in it", c.File, hostsOf(own), host))
		case c.Use == ForPeers && peerName != "" && own.VerifyHostname(peerName) != nil:
			isDoubt = false
			warnings = append(warnings, fmt.Sprintf("the certificate %s is for %s, so servers with the peer-name %s "+
				"refuse it: issue it with that name", c.File, hostsOf(own), peerName))
		}
		if c.isOfAnotherAuthority() {
			isDoubt = isDoubt && c.Use == ForClients
			warnings = append(warnings, fmt.Sprintf("the certificate %s is not signed by an authority in %s, so servers "+
				"with that file refuse it: use the files of one cluster, with any intermediate certificates",
				c.File, c.AuthorityFile))
		}
	}
	return warnings, isDoubt
}

// isOfAnotherAuthority reports whether the chain that is presented leads to none of the trusted authorities.
func (c *InUse) isOfAnotherAuthority() bool {
	settings := c.Reloader.ClientConfig()
	presented, _ := settings.GetClientCertificate(nil) // It returns what is loaded already.
	intermediates := x509.NewCertPool()
	for _, encoded := range presented.Certificate[1:] {
		if one, err := x509.ParseCertificate(encoded); err == nil {
			intermediates.AddCert(one)
		}
	}
	_, err := presented.Leaf.Verify(x509.VerifyOptions{
		Roots: settings.RootCAs, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	return errors.As(err, new(x509.UnknownAuthorityError)) // Dates and usages have messages of their own.
}

// hostsOf lists the names and addresses that a certificate is valid for.
func hostsOf(c *x509.Certificate) string {
	hosts := slices.Clone(c.DNSNames)
	for _, address := range c.IPAddresses {
		hosts = append(hosts, address.String())
	}
	return cmp.Or(strings.Join(hosts, ", "), "no host")
}
