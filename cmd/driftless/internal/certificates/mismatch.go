package certificates

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"net"
	"slices"
	"strings"
)

// Mismatches warns of a server's certificates that are meant for another server or cluster. The host is the name or IP
// address at which clients reach the server, or empty if that is unknown. Peers are checked by their CA and peerName,
// never by address.
//
// These are never errors: other servers may trust other authorities, and clients may use another name. It is only a
// doubt if a certificate has names for an IP address, or if a server without peers has another authority than its clients.
func (all Set) Mismatches(host, peerName string, hasPeers bool) (mistakes, doubts []string) {
	add := func(isDoubt bool, format string, values ...any) {
		if isDoubt {
			doubts = append(doubts, fmt.Sprintf(format, values...))
		} else {
			mistakes = append(mistakes, fmt.Sprintf(format, values...))
		}
	}
	for _, c := range all {
		own, authorities := c.Reloader.InUse()
		switch {
		case c.Use == ForClients && host != "" && own.VerifyHostname(host) != nil:
			add(net.ParseIP(host) != nil && len(own.IPAddresses) == 0,
				"the certificate %s is for %s, so clients that connect to %s refuse it: "+
					"use this server's own certificate, or set advertise to a name in it", c.File, hostsOf(own), host)
		case c.Use == ForPeers && peerName != "" && own.VerifyHostname(peerName) != nil:
			add(false, "the certificate %s is for %s, so servers with the peer-name %s refuse it: issue it with that name",
				c.File, hostsOf(own), peerName)
		}
		if c.chain().authority == nil && !slices.ContainsFunc(authorities, own.Equal) {
			add(c.Use == ForClients && !hasPeers, "the certificate %s is not signed by a CA in %s, so servers with "+
				"that file reject it: use the files of one cluster, with any intermediate certificates",
				c.File, c.AuthorityFile)
		}
	}
	return mistakes, doubts
}

// hostsOf lists the names and addresses that a certificate is valid for.
func hostsOf(c *x509.Certificate) string {
	hosts := slices.Clone(c.DNSNames)
	for _, address := range c.IPAddresses {
		hosts = append(hosts, address.String())
	}
	return cmp.Or(strings.Join(hosts, ", "), "no host")
}
