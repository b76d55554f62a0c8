package server

import (
	"cmp"
	"context"
	"fmt"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// A new cluster begins with the newest release and version of the machine that all its first members have. None of them
// has run an older program there that it could go back to.
//
// A leader that has not heard from all of them yet notes the versions that the cluster may begin with, so that any later
// leader can finish the choice. The note is the address of a member that can't exist: every release replicates that, and
// keeps it in its snapshots. The choice is over once those versions are in force.
const (
	noteOfVersions raft.ID = 0
	noteFormat             = "release %d, version %d"
)

// versions are a release, and a version of the machine.
type versions struct{ release, machine uint32 }

func (v versions) atMost(limit versions) versions {
	return versions{min(v.release, limit.release), min(v.machine, max(1, limit.machine))}
}

func (v versions) exceeds(other versions) bool {
	return v.release > other.release || v.machine > other.machine
}

func (v versions) note() peers.Addresses {
	return peers.Addresses{Peer: fmt.Sprintf(noteFormat, v.release, v.machine)}
}

// versionsIn returns those of a note, or zero.
func versionsIn(note peers.Addresses) (v versions) {
	if _, err := fmt.Sscanf(note.Peer, noteFormat, &v.release, &v.machine); err != nil {
		return versions{}
	}
	return v
}

// A firstChoice is how far the choice has come, including what this leader has proposed.
type firstChoice struct {
	common   versions // that all members have which were heard so far; zero in a cluster that has chosen without a note
	noted    versions // or zero
	inForce  versions
	mustNote bool // see [clusterMetadata.ignoresVersions]
}

func (c firstChoice) isOpen() bool { return c.common.exceeds(c.inForce) || c.noted.exceeds(c.inForce) }

// next returns the command to propose, or nil, and the choice after it.
func (c firstChoice) next(allHeard bool) ([]byte, firstChoice) {
	switch {
	case !c.isOpen():
	case c.noted != c.common && (c.noted != versions{} || !allHeard || c.mustNote):
		c.noted = c.common
		return applier.EncodeAddress(noteOfVersions, c.noted.note()), c
	case !allHeard:
	case c.common.release > c.inForce.release:
		c.inForce.release = c.common.release
		return applier.EncodeClusterVersion(c.common.release), c
	default:
		c.inForce.machine = c.common.machine
		return applier.EncodeMachineVersion(c.common.machine), c
	}
	return nil, c
}

// inheritChoice returns the choice as earlier leaders have left it. isNew: none of them has replicated anything about it.
func (c *clusterMetadata) inheritChoice() (choice firstChoice, isNew bool) {
	choice.inForce = versions{c.state.ClusterVersion, c.state.MachineVersion}
	choice.noted = versionsIn(c.state.Addresses[noteOfVersions])
	choice.common, isNew = choice.noted, choice.noted == versions{}
	choice.mustNote = c.applier.VersionsWereIgnored()
	members, _ := c.driver.Node().Configuration()
	for slot, member := range members.Members { // A learner may have been introduced before the leader's first turn.
		_, hasAddress := c.state.Addresses[member.ID]
		isNew = isNew && (!hasAddress || members.Voters>>slot&1 == 0)
	}
	if isNew {
		limit := versionsIn(c.addresses.initialMembers.addressesOf(noteOfVersions))
		choice.common = cmp.Or(limit, versions{c.config.host.newestClusterVersion, c.applier.NewestVersion()})
	}
	return choice, isNew
}

// chooseFirstVersions takes the steps that are due, and reports whether the core has accepted them all.
func (c *clusterMetadata) chooseFirstVersions() bool {
	choice, allHeard := &c.proposed.first, true
	choice.inForce.release = max(choice.inForce.release, c.state.ClusterVersion)
	choice.inForce.machine = max(choice.inForce.machine, c.state.MachineVersion)
	if !choice.isOpen() {
		return true
	}
	members, _ := c.driver.Node().Configuration()
	for slot, member := range members.Members {
		switch h := c.addresses.handshakeOf(member); {
		case members.AllMembers()>>slot&1 == 0:
		case h == nil:
			allHeard = false
		default:
			choice.common = choice.common.atMost(versions{h.NewestClusterVersion, h.Info.MachineVersion})
		}
	}
	for command, next := choice.next(allHeard); command != nil; command, next = choice.next(allHeard) {
		if !c.proposeInternal(command) {
			return false
		}
		*choice = next
	}
	return true
}

// LimitFirstVersions implements [hosting.Server].
func (s ownedServer) LimitFirstVersions(ctx context.Context, release, machine uint32) error {
	return s.Locate(ctx, noteOfVersions, versions{release, machine}.note().Peer, "")
}
