package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// ErrNotUpgraded says that a member's program does not support the newest feature level that another one supports, or that the
// member does not answer.
var ErrNotUpgraded = errors.New("the upgrade is not complete")

// FinalizeUpgrade raises the feature level, [Status.Release], to the newest that any member supports, and returns it. From
// then on members with older programs end with an error, and can't be started again. It is refused with [ErrNotUpgraded] unless
// all members support that version, and does nothing if it is in force already. Only the leader can do it.
//
// It does the same for the version of a [statemachine.Versioned] machine.
func (s *Server) FinalizeUpgrade(ctx context.Context) (version uint32, err error) {
	var status Status
	err = s.askCore(ctx, func(m *mainLoop) raft.Code {
		if m.driver.Node().Role() != raft.Leader {
			return raft.NotLeader
		}
		status = m.status()
		return raft.OK
	})
	if err != nil {
		return 0, err
	}
	version, err = status.finalClusterVersion()
	machineVersion, tooOld := status.finalMachineVersion()
	if err = cmp.Or(err, tooOld); err != nil {
		return 0, &Error{Err: err}
	}
	var commands [][]byte
	if version > status.Release {
		commands = append(commands, applier.EncodeClusterVersion(version))
	}
	if machineVersion > status.MachineVersion {
		commands = append(commands, applier.EncodeMachineVersion(machineVersion))
	}
	for _, command := range commands {
		r := newRequest()
		r.command = command
		if err := s.submit(ctx, r); err != nil {
			return 0, err
		}
	}
	if len(commands) > 0 {
		s.config.problems.Clear(problems.Setting, ignoredVersions)
		s.config.Logger.InfoContext(ctx, "the upgrade is final", "release", version)
	}
	return version, nil
}

// finalMachineVersion returns the newest version of the machine that any member has, or an error if not all have it.
func (s *Status) finalMachineVersion() (uint32, error) {
	newest := s.MachineVersion
	for i := range s.Members {
		newest = max(newest, s.Members[i].NewestMachineVersion)
	}
	for i := range s.Members {
		if m := &s.Members[i]; newest > s.MachineVersion && (!m.Heard || m.NewestMachineVersion < newest) {
			return 0, fmt.Errorf("%w: server %d is not known to run version %d of the state machine: start, upgrade or remove it",
				ErrNotUpgraded, m.ID, newest)
		}
	}
	return newest, nil
}

const ignoredVersions = "state machine versions are not enforced yet, so an upgrade may lose commands: " +
	"run 'driftless cluster finalize-upgrade' when all servers are upgraded"

// checkVersions refuses a command that a member might not be able to apply.
func (c *clusterMetadata) checkVersions(needs versions) *Error {
	release, version := needs.release, needs.machine
	if version > c.state.MachineVersion && c.ignoresVersions() && !c.isKnownToLack(version) {
		c.ignoredVersions.Do(func() {
			c.config.problems.Set(problems.Setting, ignoredVersions, ignoredVersions)
		})
		version = 0
	}
	n, p := c.driver.Node(), &c.proposed
	switch {
	case release <= c.state.ClusterVersion && version <= c.state.MachineVersion:
		return nil
	case n.Role() != raft.Leader:
		leader := n.Leader().ID
		return &Error{Code: raft.NotLeader, Leader: leader, LeaderAddress: c.addresses.of(leader).Client}
	case version > c.applier.NewestVersion():
		return &Error{Err: fmt.Errorf("%w, or the command is invalid: version %d of the state machine does not know it",
			ErrNotUpgraded, c.applier.NewestVersion())}
	case p.term != n.Term() || p.first.isOpen():
		return &Error{Err: fmt.Errorf("%w: the leader does not know the versions of all members yet", ErrBusy)}
	case release > max(c.state.ClusterVersion, p.first.inForce.release):
		return notInForce(fmt.Sprint("release ", release))
	case version > max(c.state.MachineVersion, p.first.inForce.machine):
		return notInForce(fmt.Sprintf("version %d of the state machine", version))
	}
	return nil
}

// ignoresVersions reports whether the cluster may have lived with versions that 0.8.0 did not find. Their commands have
// worked without a final upgrade, and must continue to. A later cluster of such a machine always has a note.
func (c *clusterMetadata) ignoresVersions() bool {
	if !c.applier.VersionsWereIgnored() || c.state.MachineVersion > 1 {
		return false
	}
	choice, _ := c.inheritChoice()
	return choice.common == versions{}
}

// isKnownToLack reports whether a member has said that its machine is older. One of 0.8.0 may just not know better.
func (c *clusterMetadata) isKnownToLack(version uint32) bool {
	members, _ := c.driver.Node().Configuration()
	return slices.ContainsFunc(members.Members[:], func(m raft.Member) bool {
		h := c.addresses.handshakeOf(m)
		return h != nil && h.Info.FindsVersions && h.Info.MachineVersion < version
	})
}

func notInForce(what string) *Error {
	return &Error{Err: fmt.Errorf("%w: the command needs %s: upgrade all servers, and run 'driftless cluster finalize-upgrade'",
		ErrNotUpgraded, what)}
}

// finalClusterVersion returns the newest feature level that any member supports, or an error if not all do.
func (s *Status) finalClusterVersion() (uint32, error) {
	newest := s.Release
	for i := range s.Members {
		newest = max(newest, s.Members[i].NewestRelease)
	}
	if newest == s.Release {
		return newest, nil
	}
	for i := range s.Members {
		switch m := &s.Members[i]; {
		case !m.Heard || m.NewestRelease == 0:
			return 0, fmt.Errorf("%w: server %d does not answer, and release %d needs the support of all members "+
				"(that number is a feature level): start the server, or remove it from the cluster",
				ErrNotUpgraded, m.ID, newest)
		case m.NewestRelease < newest:
			return 0, fmt.Errorf("%w: the program of server %d supports releases up to %d, and others support %d "+
				"(these numbers are feature levels): upgrade server %d first",
				ErrNotUpgraded, m.ID, m.NewestRelease, newest, m.ID)
		}
	}
	return newest, nil
}

// A loggedClusterVersion is an entry that raises the feature level, and was not known to be committed when this server started.
type loggedClusterVersion struct {
	clusterVersion uint32
	index          raft.Index
}

// isOutdatedVoter reports whether a message is a vote, or a request for one, from a program that does not support the
// feature level. All members did when it was proposed, so that machine was rolled back, and may have forgotten entries.
// A program of 0.6.0 does not notice that itself.
func (c *clusterMetadata) isOutdatedVoter(in *peers.Inbound) bool {
	inForce := c.state.ClusterVersion
	if c.loggedClusterVersion.index > c.state.Applied {
		inForce = max(inForce, c.loggedClusterVersion.clusterVersion)
	}
	return in.Sender.NewestClusterVersion < inForce && isOfElection(in.Frame.Message.Kind)
}

// checkNewVoters refuses a vote to a learner whose program is too old. That ends once it applies the feature level, which may
// be after it has caught up, and the cluster could then lack a majority.
func (c *clusterMetadata) checkNewVoters(next *raft.Configuration) error {
	if c.driver.Node().Role() != raft.Leader { // the core refuses, and names the leader
		return nil
	}
	now, _ := c.driver.Node().Configuration()
	for slot, member := range next.Members {
		if next.Voters>>slot&1 == 0 || now.Find(member)&now.Learners == 0 {
			continue
		}
		h := c.addresses.handshakeOf(member)
		if h != nil && max(1, h.Info.MachineVersion) < c.state.MachineVersion {
			return &Error{Err: fmt.Errorf("%w: server %d stays a learner, since it lacks version %d of the state machine: upgrade it",
				ErrNotUpgraded, member.ID, c.state.MachineVersion)}
		}
		if h != nil && h.NewestClusterVersion < c.state.ClusterVersion {
			return &Error{Err: fmt.Errorf("%w: server %d stays a learner, since its binary supports feature levels "+
				"up to %d, and the cluster is at level %d: upgrade it",
				ErrNotUpgraded, member.ID, h.NewestClusterVersion, c.state.ClusterVersion)}
		}
	}
	return nil
}
