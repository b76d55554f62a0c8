package certificates

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

// Under access rules a wildcard does not satisfy the peer-name, because applications often have a wildcard for their
// domain. Earlier releases accepted wildcards, so members may rely on one, and refusing those members would take the
// cluster down. There are two exceptions for them, and the server warns for as long as it makes either:
//
//   - A server whose own certificate relies on a wildcard accepts all wildcards.
//   - Any server accepts the certificates that its probes have found at the members' addresses. So the members can get
//     their new certificates one by one.
//
// An application could listen at the address of a stopped member, so the second exception ends permanently once a
// server has found the exact name at all members. What a server has found is kept in its data directory, because the
// same must hold after a restart, and because a member that has moved meanwhile can't be probed. After a change of the
// peer-name the exception applies again, because members may rely on a wildcard for the new name.

// foundNames is what the probes have found, and the format of the file [datadir.PeerNames].
type foundNames struct {
	// Name is the peer-name that the probes have looked for. The files of 0.13.0 lack it, and count for any name.
	Name     string `json:"name,omitempty"`
	AllExact bool   `json:"all_exact,omitempty"`
	// Wildcards holds the certificates, in DER, of the members that rely on a wildcard.
	Wildcards map[raft.ID][]byte `json:"wildcards,omitempty"`
}

// isPeerName reports whether a DNS name is the peer-name, in any spelling.
func (c *InUse) isPeerName(name string) bool {
	return strings.EqualFold(strings.TrimSuffix(name, "."), strings.TrimSuffix(c.renewal.files.Name, "."))
}

// demandsExactName reports whether the certificates are for peers under access rules, with a peer-name that a wildcard
// could match.
func (c *InUse) demandsExactName() bool {
	name := strings.TrimSuffix(c.renewal.files.Name, ".")
	return c.renewal.needsExactName && name != "" && net.ParseIP(name) == nil
}

// reliesOnWildcard reports whether a certificate is valid for the peer-name without containing it, under access rules.
func (c *InUse) reliesOnWildcard(one *x509.Certificate) bool {
	name := strings.TrimSuffix(c.renewal.files.Name, ".")
	return c.demandsExactName() && one != nil && one.VerifyHostname(name) == nil && !slices.ContainsFunc(one.DNSNames, c.isPeerName)
}

func (c *InUse) foundNames() foundNames {
	if found := c.renewal.foundNames.Load(); found != nil {
		return *found
	}
	return foundNames{}
}

// RecallNames loads what [Set.LearnNames] has saved. A missing or damaged file is treated as empty.
func (all Set) RecallNames(directory *datadir.Directory) {
	saved, _ := directory.Read(datadir.PeerNames)
	for _, c := range all {
		var found foundNames
		if c.demandsExactName() && json.Unmarshal(saved, &found) == nil {
			if found.Name != "" && !c.isPeerName(found.Name) {
				found.AllExact = false
			}
			c.renewal.foundNames.Store(&found)
			c.renewal.savedNames = saved
		}
	}
}

// LearnNames decides by the last probes which wildcards to accept, and saves the decision. The goroutine that calls
// [Set.RefusedMembers] must call it afterwards. isMember says that the server is itself among the members that it
// knows, and not still reading the memberships of the past.
func (all Set) LearnNames(directory *datadir.Directory, others []server.MemberStatus, isMember bool) {
	for _, c := range all {
		if !c.demandsExactName() {
			continue
		}
		found := c.namesAfterProbes(others, isMember)
		found.Name = c.renewal.files.Name
		c.renewal.foundNames.Store(&found)
		encoded, err := json.Marshal(found)
		// The server itself reports a failing disk, and the next round tries again.
		if isMember && err == nil && !bytes.Equal(encoded, c.renewal.savedNames) && directory.Write(datadir.PeerNames, encoded) == nil {
			c.renewal.savedNames = encoded
		}
	}
}

func (c *InUse) namesAfterProbes(others []server.MemberStatus, isMember bool) foundNames {
	before := c.foundNames()
	own, _ := c.Reloader.InUse()
	if before.AllExact && !c.reliesOnWildcard(own) {
		return before
	}
	found := foundNames{AllExact: isMember && len(others) > 0 && !c.reliesOnWildcard(own), Wildcards: map[raft.ID][]byte{}}
	for i := range others {
		id := others[i].ID
		switch presented := c.renewal.probes.byAddress[others[i].Address].presented; {
		case c.reliesOnWildcard(presented):
			found.AllExact = false
			found.Wildcards[id] = presented.Raw
		case presented == nil:
			found.AllExact = false
			if earlier, is := before.Wildcards[id]; is {
				found.Wildcards[id] = earlier
			}
		}
	}
	return found
}

// checkExactName refuses a certificate that relies on a wildcard, unless an exception applies.
func (c *InUse) checkExactName(presented *x509.Certificate) error {
	own, _ := c.Reloader.InUse()
	if !c.reliesOnWildcard(presented) || c.reliesOnWildcard(own) {
		return nil
	}
	for _, ofMember := range c.foundNames().Wildcards {
		if bytes.Equal(ofMember, presented.Raw) {
			return nil
		}
	}
	return fmt.Errorf("the certificate of %s is not accepted: under access rules it must contain the peer-name %s "+
		"itself, and not only a wildcard (for members, see "+datadir.PeerNames+" in docs/operate/security.md)",
		presented.Subject, c.renewal.files.Name)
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
	for _, id := range slices.Sorted(maps.Keys(c.foundNames().Wildcards)) {
		risks = append(risks, fmt.Sprintf("the peer-certificate of server %d matches peer-name only by a wildcard, "+
			"and is accepted only because that server has presented it at its address"+remedy, id, name))
	}
	return risks
}
