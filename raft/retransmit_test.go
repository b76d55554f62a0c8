package raft_test

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

func TestHeartbeatsDoNotWidenTheWindowOfAFollowerWithASlowDisk(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader, s := tc.elect(1), tc.server(3)
	s.slow = true
	for range 12 {
		leader.propose(strings.Repeat("x", 1000))
		tc.deliverAll()
	}
	window := s.node().Last()
	tc.run(3 * heartbeat)
	tc.check(s.node().Last() == window && window < 13, "it had %d entries at first", window)
}

func TestAFollowerWhoseFirstAcknowledgementWaitsForItsDiskLearnsTheCommitIndex(t *testing.T) {
	tc := newTestCluster(t, 3)
	tc.winAmong(1, cutOff())
	tc.server(3).slow = true
	tc.run(heartbeat)
	tc.checkAllHaveApplied(1)
}

func TestEntriesThatALeaderCouldNotReadAreSentOnceItCan(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	index, _ := leader.propose("a")
	tc.deliverWhere(cutOff(3))
	leader.damaged = index
	tc.runWhere(heartbeat, func(p *packet) bool { return p.Kind != raft.FetchEntry })
	leader.damaged = 0
	tc.run(heartbeat)
	tc.checkAllHaveApplied(index)
}

func TestAFullFollowerIsLeftAloneAndItsLateReplyPausesNothing(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader, s := tc.elect(1), tc.server(3)
	s.full = true
	leader.propose("a")
	leader.propose("b")
	tc.deliver(kind(raft.Append, 3))
	replies := s.replies(raft.AppendReply)
	tc.inFlight = nil
	for _, p := range replies {
		tc.deliverPacket(p)
	}
	leader.expectNone(raft.Append)
	s.full = false
	tc.run(2 * heartbeat)
	tc.deliverPacket(replies[0])
	index, _ := leader.propose("c")
	tc.deliverAll()
	tc.checkAllHaveApplied(index)
}

// lead makes server 1 win an election in which it may have no competitor.
func (tc *testCluster) lead() *server {
	tc.t.Helper()
	tc.inFlight = nil
	return tc.winAmong(1, cutOff())
}

func TestANewLeaderDoesNotCountTheBytesOfEntriesThatItHasLost(t *testing.T) {
	large := strings.Repeat("x", 1000)
	for name, lose := range map[string]func(*server){
		"a truncation": func(s *server) { s.receiveAppend(2, 2, 0, 0, 0, commands(1, 2, "")...) },
		"a snapshot": func(s *server) {
			p := wholeSnapshot()
			p.To = s.member
			s.tc.deliverTo(s, p)
		},
	} {
		tc := newTestCluster(t, 3, func(tc *testCluster) { tc.settings.MaxUncommittedBytes = 2000 })
		tc.server(1).receiveAppend(2, 1, 0, 0, 0, commands(1, 1, large)...)
		lose(tc.server(1))
		leader := tc.lead()
		for i, want := range []raft.Code{raft.OK, raft.OK, raft.TooMuchUncommitted} {
			_, _, refusal := leader.tryPropose(large)
			tc.check(refusal.Code == want, "after %s, proposal %d: %v", name, i, refusal)
		}
	}
}
