package server

import (
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// A learnerState is what a leader knows about the state machine of a learner that is about to be promoted.
//
// The core promotes a learner as soon as the learner's log has caught up. But the learner may still be loading a
// snapshot, and it stops if that fails or gives the wrong data. As a voter it would then count against the quorum, and
// a cluster of one that had just added it could commit nothing more, not even its removal. A server sends a digest only
// of what it has applied, so the leader waits for a digest.
type learnerState struct {
	// digested is the highest index for which the learner has sent a digest.
	digested raft.Index
	// newestSnapshot is an index that no snapshot which was sent to the learner exceeds.
	newestSnapshot raft.Index
	// differs says that the learner's data differs from the leader's, and differsFor says for how long it has differed.
	differs    bool
	differsFor time.Duration
}

// isLoaded reports whether the learner has shown that it can use the cluster's state.
//
// A learner whose data differs is about to stop, unless the difference is harmless or no quorum can settle it. Only the
// learner can tell, so it must outlast the time in which the core would notice its silence.
func (l learnerState) isLoaded(electionTimeout time.Duration) bool {
	mayStop := l.differs && l.differsFor < 2*electionTimeout
	return l.digested >= l.newestSnapshot && !mayStop
}

// promotesTooEarly reports whether this server leads, and a configuration would give a vote to a learner that has not
// loaded the state. A cluster whose feature level has no digests has no proof to wait for.
func (m *mainLoop) promotesTooEarly(next *raft.Configuration) bool {
	n := m.driver.Node()
	if n.Role() != raft.Leader || !m.state.HasDigest {
		return false
	}
	current, _ := n.Configuration()
	for slot, member := range next.Members {
		isPromoted := next.Voters>>slot&1 == 1 && current.Find(member)&current.Learners != 0
		if isPromoted && !m.stateOfLearner(member).isLoaded(m.config.ElectionTimeout) {
			return true
		}
	}
	return false
}

// stateOfLearner gathers the facts about a learner. The snapshots of earlier leaders all end before this leader's term.
func (m *mainLoop) stateOfLearner(learner raft.Member) learnerState {
	digests := m.comparison.peers[learner]
	return learnerState{
		digested:       digests.newest,
		newestSnapshot: max(m.snapshot.sent[learner], m.leaders.lastAtElection, 1),
		differs:        m.comparison.check.ResultOf(learner).Differs != 0,
		differsFor:     m.now.Sub(digests.differSince),
	}
}
