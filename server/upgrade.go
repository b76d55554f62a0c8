package server

import (
	"context"
	"errors"
	"fmt"

	"github.com/driftless-raft/driftless/raft"
)

// A release is a set of rules that all members of a cluster share. The release in force is part of the
// replicatedState, and only rises. Whatever programs of earlier releases could not read, or would do
// differently, needs a new release: add a constant here, raise newestRelease, and compare the constant
// with replicatedState.release where the rule applies. Until the new release is in force, every member can
// go back to its earlier program.
//
//	1  the rules of 0.6.0
//	2  clients' session numbers name their cluster (service/sessions.go), and servers compare what they
//	   have applied (divergence.go)
const (
	digestRelease = 2
	// newestRelease is the newest release that this program supports.
	newestRelease = 2
)

// ErrNotUpgraded says that a member's program does not support the newest release that another one supports, or that the
// member does not answer.
var ErrNotUpgraded = errors.New("the upgrade is not complete")

// FinalizeUpgrade puts the newest release that any member supports in force, and returns it. From then on members with
// older programs end with an error, and can't be started again. It is refused with [ErrNotUpgraded] unless all members
// support that release, and does nothing if the release is in force already. Only the leader can do it.
func (s *Server) FinalizeUpgrade(ctx context.Context) (release uint32, err error) {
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
	release, err = status.finalRelease()
	if err != nil {
		return 0, &Error{Err: err}
	}
	if release == status.Release {
		return release, nil
	}
	r := newRequest()
	r.command = encodeReleaseCommand(release)
	if err := s.submit(ctx, r); err != nil {
		return 0, err
	}
	s.config.Logger.InfoContext(ctx, "the upgrade is final", "release", release)
	return release, nil
}

// finalRelease returns the newest release that any member supports, or an error if not all do.
func (s *Status) finalRelease() (uint32, error) {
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
			return 0, fmt.Errorf("%w: server %d does not answer, and release %d needs the support of all members: start it, or remove it from the cluster",
				ErrNotUpgraded, m.ID, newest)
		case m.NewestRelease < newest:
			return 0, fmt.Errorf("%w: the program of server %d supports releases up to %d, and others support %d: upgrade server %d first",
				ErrNotUpgraded, m.ID, m.NewestRelease, newest, m.ID)
		}
	}
	return newest, nil
}

// chooseFirstRelease has the first leader of a new cluster put the newest release in force that all initial members
// support. None of them has run an older program there that it could go back to.
func (m *mainLoop) chooseFirstRelease() {
	release, complete := m.config.environment.release, true
	configuration, _ := m.driver.Node().Configuration()
	for slot, member := range configuration.Members {
		if configuration.AllMembers()>>slot&1 == 0 {
			continue
		}
		if h := m.addresses.handshakeOf(member); h != nil {
			release = min(release, h.release)
		} else {
			complete = false
		}
	}
	switch {
	case release <= m.state.release: // an older program takes part: the operator decides
		m.metadata.choosingRelease = false
	case complete:
		m.metadata.choosingRelease = !m.proposeInternal(encodeReleaseCommand(release))
	}
}

// A loggedRelease is an entry that puts a release in force, and was not known to be committed when this server started.
type loggedRelease struct {
	release uint32
	index   raft.Index
}

// isOutdatedVoter reports whether a message is a vote, or a request for one, from a program that does not support the
// release in force. All members did when it was proposed, so that machine was rolled back, and may have forgotten entries.
// A program of 0.6.0 does not notice that itself.
func (m *mainLoop) isOutdatedVoter(in *inboundMessage) bool {
	inForce := m.state.release
	if m.loggedRelease.index > m.state.applied {
		inForce = max(inForce, m.loggedRelease.release)
	}
	kind := in.frame.Message.Kind
	return in.sender.release < inForce && (kind == raft.PreVote || kind == raft.PreVoteReply || kind == raft.Vote || kind == raft.VoteReply)
}
