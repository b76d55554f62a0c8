package raft_test

import (
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

const stallTimeout = 20 * timeout

func tolerant(tc *testCluster) { tc.settings.StallTimeout = stallTimeout }

// slowDown makes the writes of some servers wait for a call of persist.
func (tc *testCluster) slowDown(ids ...raft.ID) {
	for _, id := range ids {
		tc.server(id).slow = true
	}
}

func TestALeaderYieldsOnlyToAVoterWithAFasterDisk(t *testing.T) {
	for _, c := range []struct {
		name string
		slow []raft.ID
		wait raft.Duration
		want raft.ID
	}{
		{name: "all are slow", slow: []raft.ID{1, 2, 3}, wait: stallTimeout - timeout, want: 1},
		{name: "the followers are slow", slow: []raft.ID{2, 3}, wait: 2 * stallTimeout, want: 1},
		{name: "the leader is slow", slow: []raft.ID{1}, wait: 2 * timeout, want: 2},
		{name: "all have stalled", slow: []raft.ID{1, 2, 3}, wait: 3 * stallTimeout, want: 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			tc := newTestCluster(t, 3, tolerant)
			leader := tc.elect(1)
			tc.slowDown(c.slow...)
			leader.propose("a")
			tc.runWhere(c.wait, cutOff())
			got := leader.node().Leader().ID
			tc.check(got == c.want, "got leader %d, want %d", got, c.want)
		})
	}
}

func TestALeaderWithASlowDiskPassesOverUnfitVoters(t *testing.T) {
	const second, third = 1 << 1, 1 << 2 // These are the slots of servers 2 and 3.
	for _, c := range []struct {
		name    string
		reports []raft.MemberSet
		slow    []raft.ID
		wait    raft.Duration
		want    raft.ID
	}{
		{name: "one is unfit", reports: []raft.MemberSet{second}, slow: []raft.ID{1}, wait: 2 * timeout, want: 3},
		{name: "all are unfit", reports: []raft.MemberSet{second | third}, slow: []raft.ID{1}, wait: 360 * stallTimeout, want: 1},
		{name: "the fit one is slow", reports: []raft.MemberSet{second}, slow: []raft.ID{1, 3}, wait: stallTimeout - timeout, want: 1},
		{name: "one has recovered", reports: []raft.MemberSet{second | third, third}, slow: []raft.ID{1}, wait: 2 * timeout, want: 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			tc := newTestCluster(t, 3, tolerant)
			leader := tc.elect(1)
			for _, unfit := range c.reports {
				leader.driver.PeersUnfit(unfit)
			}
			tc.slowDown(c.slow...)
			leader.propose("a")
			tc.runWhere(c.wait, cutOff())
			got := leader.node().Leader().ID
			tc.check(got == c.want, "got leader %d, want %d", got, c.want)
			_, _, refusal := leader.driver.Propose(make([]raft.Entry, 1))
			tc.check(refusal.Code != raft.Transferring, "got a transfer to server %d, want none", refusal.Node)
		})
	}
}

func TestALeaderWithAStalledDiskMakesWayForAFitVoterThatItDoesNotHear(t *testing.T) {
	tc := newTestCluster(t, 3, tolerant)
	leader := tc.elect(1)
	leader.driver.PeersUnfit(1 << 2) // This is the slot of server 3.
	tc.slowDown(1)
	leader.propose("a")
	notBetween1And2 := func(p *packet) bool { return p.From.ID == 3 || p.To.ID == 3 }
	tc.runWhere(stallTimeout-timeout, notBetween1And2)
	tc.check(leader.node().Role() == raft.Leader, "got a %v before the disk has stalled, want a leader", leader.node().Role())
	tc.runWhere(2*timeout, notBetween1And2)
	tc.check(leader.node().Role() != raft.Leader, "got a leader after the disk has stalled, want it to step down")
}

func TestAnElectionEndsHoweverLongAVoteTakes(t *testing.T) {
	tc := newTestCluster(t, 2, tolerant)
	tc.slowDown(2)
	tc.runWhere(10*timeout, cutOff())
	tc.server(2).persist()
	tc.deliverAll()
	n := tc.server(1).node()
	tc.check(n.Role() == raft.Leader && n.Term() == 1, "got a %v of term %d, want the leader of term 1", n.Role(), n.Term())
}

func TestACandidateWhoseRequestsAreLostTriesTheNextTerm(t *testing.T) {
	tc := newTestCluster(t, 3, tolerant)
	tc.runWhere(4*timeout, func(p *packet) bool {
		return p.Kind != raft.PreVote && p.Kind != raft.Vote || p.From.ID == 1 && (p.Kind == raft.PreVote || p.Term > 1)
	})
	n := tc.server(1).node()
	tc.check(n.Role() == raft.Leader && n.Term() == 2, "got a %v of term %d, want the leader of term 2", n.Role(), n.Term())
}

func TestASlowDiskIsNotAskedForASnapshot(t *testing.T) {
	tc := newTestCluster(t, 3, tolerant)
	leader := tc.elect(1)
	tc.slowDown(2)
	leader.propose("a")
	tc.deliverAll()
	tc.runWhere(3*timeout, cutOff(2))
	tc.check(!tc.server(2).driver.WantsSnapshot(), "it wants a snapshot")
}

func TestALearnerIsPromotedOnceItsCatchUpRoundsAreShortOrSteady(t *testing.T) {
	for _, c := range []struct {
		name   string
		rounds []raft.Duration
		want   raft.Code
	}{
		{name: "a short one", rounds: []raft.Duration{timeout / 2}, want: raft.OK},
		{name: "a long one", rounds: []raft.Duration{4 * timeout}, want: raft.NotCaughtUp},
		{name: "they shrink", rounds: []raft.Duration{8 * timeout, 2 * timeout}, want: raft.NotCaughtUp},
		{name: "they grow", rounds: []raft.Duration{2 * timeout, 8 * timeout}, want: raft.NotCaughtUp},
		{name: "they are steady", rounds: []raft.Duration{4 * timeout, 4 * timeout}, want: raft.OK},
		{name: "they stall", rounds: []raft.Duration{2 * stallTimeout, 2 * stallTimeout}, want: raft.NotCaughtUp},
	} {
		t.Run(c.name, func(t *testing.T) {
			tc := newTestCluster(t, 2, tolerant)
			leader, learner := tc.elect(1), tc.join(3)
			leader.change(membersOf([]raft.ID{1, 2}, 3))
			tc.deliverAll()
			tc.slowDown(3)
			for _, round := range c.rounds {
				leader.propose("a")
				tc.runWhere(round, cutOff())
				learner.persist()
			}
			leader.propose("the learner lacks this")
			tc.runWhere(heartbeat, cutOff())
			_, got := leader.driver.Change(new(configurationOf(3)))
			tc.check(got.Code == c.want, "got %v, want %v", got.Code, c.want)
		})
	}
}

func TestAHeartbeatThatOvertookEntriesDoesNotHaveThemSentAgain(t *testing.T) {
	for _, overtook := range []bool{false, true} {
		tc := newTestCluster(t, 2)
		tc.elect(1).propose("a")
		tc.take(kind(raft.Append))
		tc.advance(heartbeat)
		tc.deliver(kind(raft.Heartbeat))
		reply := tc.take(kind(raft.HeartbeatReply))[0]
		reply.Probe = overtook
		tc.deliverPacket(reply)
		again := len(tc.take(kind(raft.Append))) > 0
		tc.check(again != overtook, "overtook: %t, sent again: %t", overtook, again)
	}
}

func TestSeveralChunksAreInFlight(t *testing.T) {
	const window = 3
	tc := newTestCluster(t, 3, func(tc *testCluster) { tc.settings.ChunksInFlight = window })
	leader := tc.elect(1)
	index, _ := leader.propose("a")
	tc.deliverWhere(cutOff(3))
	var taken raft.Snapshot
	leader.TakeSnapshot(index, []byte("a state of more than three chunks"), &taken)
	leader.driver.Compact(&taken, index)
	tc.advance(heartbeat)
	tc.deliver(kind(raft.Heartbeat))
	tc.deliver(kind(raft.HeartbeatReply))
	for round := range 2 {
		got := tc.deliver(kind(raft.SnapshotChunk))
		tc.check(got == window, "round trip %d: got %d chunks, want %d", round, got, window)
		tc.deliver(kind(raft.SnapshotReply))
	}
}

func TestATransferWaitsForASlowTargetButNotForADeadOne(t *testing.T) {
	for want, open := range map[raft.Code]func(*packet) bool{raft.Transferring: cutOff(), raft.OK: cutOff(3)} {
		tc := newTestCluster(t, 3, tolerant)
		leader := tc.elect(1)
		tc.slowDown(3)
		leader.propose("a")
		tc.runWhere(3*timeout, open)
		leader.driver.Transfer(memberOf(3))
		tc.runWhere(2*timeout, open)
		_, _, got := leader.tryPropose("b")
		tc.check(got.Code == want, "got %v, want %v", got.Code, want)
	}
}
