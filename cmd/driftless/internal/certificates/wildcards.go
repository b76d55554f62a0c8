package certificates

import (
	"crypto/x509"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/raft"
)

// Under access rules a wildcard does not satisfy the peer-name, because applications often have a wildcard for their
// domain. Earlier releases accepted wildcards, so members may rely on one, and refusing those members would take the
// cluster down. There are two exceptions for them, and the server warns for as long as it makes either:
//
//   - A server whose own certificate relies on a wildcard accepts all wildcards.
//   - Any server accepts the certificates that its probes have found at the members' addresses. So the members can get
//     their new certificates one by one.

// A wildcardMember is a member whose certificate relies on a wildcard.
type wildcardMember struct {
	id          raft.ID
	certificate *x509.Certificate
}

// reliesOnWildcard reports whether a certificate is valid for the peer-name without containing it, under access rules.
func (c *InUse) reliesOnWildcard(one *x509.Certificate) bool {
	name := strings.TrimSuffix(c.renewal.files.Name, ".")
	isName := func(other string) bool { return strings.EqualFold(strings.TrimSuffix(other, "."), name) }
	return c.renewal.needsExactName && one != nil && name != "" && net.ParseIP(name) == nil &&
		one.VerifyHostname(name) == nil && !slices.ContainsFunc(one.DNSNames, isName)
}

func (c *InUse) wildcardMembers() []wildcardMember {
	if members := c.renewal.wildcardMembers.Load(); members != nil {
		return *members
	}
	return nil
}

// checkExactName refuses a certificate that relies on a wildcard, unless an exception applies.
func (c *InUse) checkExactName(presented *x509.Certificate) error {
	own, _ := c.Reloader.InUse()
	isMember := func(m wildcardMember) bool { return m.certificate.Equal(presented) }
	if !c.reliesOnWildcard(presented) || c.reliesOnWildcard(own) || slices.ContainsFunc(c.wildcardMembers(), isMember) {
		return nil
	}
	return fmt.Errorf("the certificate of %s is not accepted: under access rules it must contain the peer-name %s "+
		"itself, and not only a wildcard", presented.Subject, c.renewal.files.Name)
}

// wildcardRisks warns of the exceptions that checkExactName makes.
func (c *InUse) wildcardRisks() (risks []string) {
	const remedy = ": issue every peer-certificate with the name %s itself"
	name := c.renewal.files.Name
	own, _ := c.Reloader.InUse()
	if c.reliesOnWildcard(own) {
		return []string{fmt.Sprintf("its peer-certificate matches peer-name only by a wildcard, so an application with "+
			"such a wildcard from a CA in peer-ca could pose as a member and bypass the access rules"+remedy, name)}
	}
	for _, m := range c.wildcardMembers() {
		risks = append(risks, fmt.Sprintf("the peer-certificate of server %d matches peer-name only by a wildcard, "+
			"and is accepted only because that server presents it at its address"+remedy, m.id, name))
	}
	return risks
}
