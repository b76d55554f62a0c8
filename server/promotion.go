package server

import (
	"context"
	"math/bits"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// A peerState is what a server knows about a peer's state machine. A leader needs that to promote a learner.
//
// The core promotes a learner as soon as the learner's log has caught up. But the learner may still be loading a
// snapshot, and it stops if that fails or gives the wrong data. As a voter it would then count against the quorum, and
// a cluster of one that had just added it could commit nothing more, not even its removal. A server sends a digest only
// of what it has applied, so the leader waits for a digest.
type peerState struct {
	digested      raft.Index // This is the highest index for which the peer has sent a digest, even if that was never compared.
	sent          raft.Index // This is the index of the last snapshot that this server has begun to send to the peer.
	awaited       raft.Index // The peer must have loaded the snapshot with this index, or a later one.
	beganToDiffer time.Time  // The peer's data last began to differ from this server's at this time.
}

// noteSnapshot takes in that a snapshot is being sent to the peer. If the peer is still busy with an earlier snapshot, then
// loading that one is proof enough. Under steady writes, a peer with a slow Restore might never reach the newest snapshot.
func (p *peerState) noteSnapshot(index raft.Index) {
	if p.digested >= p.sent {
		p.awaited = index
	}
	p.sent = index
}

// hasLoaded reports whether the peer has shown that it can use the cluster's state. The snapshots that earlier leaders may
// have sent all end before the index electedAt.
//
// A peer whose data differs is about to stop, unless the difference is harmless or no quorum can settle it. Only the peer
// can tell, so it must outlast the time in which the core would notice its silence.
func (p *peerState) hasLoaded(electedAt raft.Index, now time.Time, electionTimeout time.Duration) bool {
	mayStop := now.Sub(p.beganToDiffer) < 2*electionTimeout
	return p.digested >= max(p.awaited, electedAt, 1) && !mayStop
}

// HasLoaded implements [hosting.Server].
func (s ownedServer) HasLoaded(ctx context.Context, member raft.Member) bool {
	hasLoaded := false
	err := s.inLoop(ctx, func(m *mainLoop) { hasLoaded = m.hasLoaded(member) })
	return err == nil && hasLoaded
}

func (m *mainLoop) hasLoaded(member raft.Member) bool {
	if member == m.driver.Node().Self() {
		return m.state.Applied > 0
	}
	return m.comparison.stateOf(member).hasLoaded(m.leaders.lastAtElection, m.now, m.config.ElectionTimeout)
}

// promotesTooEarly reports whether this server leads, and a configuration would risk the quorum by giving a vote to a
// learner that has not loaded the state. A cluster whose feature level has no digests has no proof to wait for.
func (m *mainLoop) promotesTooEarly(next *raft.Configuration) bool {
	n := m.driver.Node()
	if n.Role() != raft.Leader || !m.state.HasDigest {
		return false
	}
	current, _ := n.Configuration()
	if addsSpareVoter(current, next) {
		return false
	}
	for slot, member := range next.Members {
		isPromoted := next.Voters>>slot&1 == 1 && current.Find(member)&current.Learners != 0
		if isPromoted && !m.hasLoaded(member) {
			return true
		}
	}
	return false
}

// addsSpareVoter reports whether the configuration next keeps all voters of current, and adds a voter without raising the
// quorum, as a third or a fifth voter does. The cluster loses nothing if such a voter fails. Waiting would do harm instead:
// while one of three voters is being replaced, the failure of another would stop the cluster for as long as a Restore takes,
// and leave no leader to promote the learner afterwards.
func addsSpareVoter(current, next *raft.Configuration) bool {
	var kept raft.MemberSet
	for slot, member := range next.Members {
		if next.Voters>>slot&1 == 1 {
			kept |= current.Find(member) & current.Voters
		}
	}
	before := bits.OnesCount16(uint16(current.Voters))
	after := bits.OnesCount16(uint16(next.Voters))
	return kept == current.Voters && after/2 == before/2
}
