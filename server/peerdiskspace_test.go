package server

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
)

func TestAPeerIsFullUntilBothKindsOfRepliesSayOtherwise(t *testing.T) {
	var peers fullPeers
	peer, now := firstIncarnation(2), time.Unix(0, 0)
	for i, step := range []struct {
		reply   raft.Message
		seconds int // for which it has been full; -1: it is not
	}{
		{raft.Message{Kind: raft.AppendReply}, -1},
		{raft.Message{Kind: raft.AppendReply, Full: true}, 0},
		{raft.Message{Kind: raft.AppendReply, Reject: true}, 1},
		{raft.Message{Kind: raft.VoteReply}, 2},
		{raft.Message{Kind: raft.HeartbeatReply}, 3},
		{raft.Message{Kind: raft.HeartbeatReply, Full: true}, 4},
		{raft.Message{Kind: raft.AppendReply}, 5},
		{raft.Message{Kind: raft.HeartbeatReply}, -1},
		{raft.Message{Kind: raft.HeartbeatReply, Full: true}, 0},
	} {
		now, step.reply.From = now.Add(time.Second), peer
		peers.update(&step.reply, now)
		duration := time.Duration(step.seconds) * time.Second
		if peers.fullFor(peer, now, duration) != (duration >= 0) || peers.fullFor(peer, now, duration+1) {
			t.Errorf("step %d, at %v: %+v", i, now, peers)
		}
	}
}

// A peerSpace says for how long a peer has been full, and silent. 0: it is not.
type peerSpace struct{ full, silent time.Duration }

// expectBlocked expects whether servers 2 and 3 block a server that has had its role for a time.
func (s *steppedServer) expectBlocked(want bool, since time.Duration, peers ...peerSpace) {
	s.T.Helper()
	s.leaders.lastRoleAt, s.fullLog.peers = s.now.Add(-since), fullPeers{}
	for i, peer := range peers {
		id := raft.ID(2 + i)
		if s.leaders.lastContact[id] = s.now.Add(-peer.silent); peer.full > 0 {
			s.fullLog.peers[firstIncarnation(id)] = fullPeer{log: true, since: s.now.Add(-peer.full)}
		}
	}
	if s.fullLog.blockedByFullPeers() != want {
		s.T.Errorf("after %v with %+v: blocked: %t", since, peers, !want)
	}
}

func TestALeaderIsBlockedIfItHearsAQuorumAndNoQuorumHasSpace(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		const long = 5 * steppedTimeout
		healthy, full := peerSpace{}, peerSpace{full: steppedTimeout}
		s := buildStore(t, membersOf("vvv")).letters("abcd").hardState(1, 4).startStepped()
		if s.expectBlocked(false, long, full, full); len(s.fullLog.peers) != 0 {
			t.Errorf("a follower remembers %+v", s.fullLog.peers)
		}
		s.electByTimeout()
		s.cutLog() // both peers need the snapshot
		s.expectBlocked(true, steppedTimeout, full, healthy)
		s.expectBlocked(false, steppedTimeout-1, full, healthy)
		s.expectBlocked(false, long, healthy, healthy)

		s.deliverToCore(2, raft.Message{Kind: raft.AppendReply, Index: 4})
		s.deliverToCore(3, raft.Message{Kind: raft.AppendReply, Index: 4})
		s.expectBlocked(false, long, full, healthy)
		s.expectBlocked(true, long, full, full)
		s.expectBlocked(false, long, full, peerSpace{full: steppedTimeout - 1})
		s.expectBlocked(true, long, full, peerSpace{silent: 2 * steppedTimeout})
		s.expectBlocked(false, long, full, peerSpace{silent: 2*steppedTimeout - 1})
		s.expectBlocked(false, long, peerSpace{long, long}, peerSpace{silent: long})
	})
}
