package raft_test

import (
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// §3.10
func TestATransferMakesTheTargetTheLeader(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	tc.check(leader.driver.Transfer(memberOf(3)).Code == raft.OK, "it should begin")
	tc.run(heartbeat)
	tc.check(tc.server(3).node().Role() == raft.Leader && tc.server(3).node().Term() == 2, "server 3 should lead")
}

// §3.10
func TestProposalsAreRefusedDuringATransferAndTakenAfterItIsGivenUp(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	tc.server(3).crash()
	leader.driver.Transfer(memberOf(3))
	_, _, refusal := leader.tryPropose("x")
	tc.check(refusal.Code == raft.Transferring && refusal.Node == 3, "got %v", refusal)
	tc.run(timeout + heartbeat)
	tc.check(leader.node().Role() == raft.Leader, "server 1 should lead on")
	leader.propose("x")
}

func TestATransferGoesToAVoterOnly(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	for _, m := range []raft.Member{memberOf(1), memberOf(9), {ID: 2, Incarnation: 9}} {
		refusal := leader.driver.Transfer(m)
		tc.check(refusal.Code == raft.NotVoter, "to %v: got %v", m, refusal)
	}
}

func TestTimeoutNowFollowsTheLastAcknowledgementAtOnceAndIsRepeatedWithEachHeartbeat(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader, sent := tc.elect(1), tc.record()
	leader.propose("the target lacks this")
	leader.driver.Transfer(memberOf(3))
	for want := 1; want <= 3; want++ {
		tc.deliverWhere(func(p *packet) bool { return p.Kind != raft.TimeoutNow })
		count, _ := tally(*sent, raft.TimeoutNow, 3)
		tc.check(count == want, "%d were sent, want %d", count, want)
		tc.advance(heartbeat)
	}
}

func TestAnAbortedTransferSendsNoTimeoutNowThatWasOwed(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.driver.Transfer(memberOf(2))
	b := leader.bare()
	b.Step(b.Deadline(), &raft.Input{Kind: raft.Tick, Room: raft.Room{Damaged: 1}}, &b.out)
	tc.check(len(b.sent(raft.TimeoutNow)) == 0, "the request for the entry should have gone first")
	b.step(raft.Input{Kind: raft.Transfer})
	tc.check(len(b.sent(raft.TimeoutNow)) == 0, "it is sent after the abort")
}

func TestALeaderWhoseDiskHangsChoosesTheFirstBestVoterInContactAndThenStepsDown(t *testing.T) {
	tc := newTestCluster(t, 4)
	leader := tc.elect(2)
	leader.slow = true
	leader.propose("no other server gets this")
	heartbeats := func(p *packet) bool { return cutOff(1)(p) && p.Kind != raft.Append }
	tc.runWhere(timeout, heartbeats)
	_, _, refusal := leader.tryPropose("x")
	tc.check(refusal.Code == raft.Transferring && refusal.Node == 3, "after one election timeout: %v", refusal)
	tc.runWhere(timeout, heartbeats)
	tc.check(leader.node().Role() == raft.Follower, "it still leads after two")

	leader.slow, leader.idleTicks = false, 0
	leader.persist()
	tc.winAmong(2, cutOff())
	tc.check(leader.idleTicks == 0, "a timer of the old transfer fires in the next term")
}

func TestAVoterThatIsNotTheTargetGetsNoTimeoutNow(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.propose("a")
	leader.driver.Transfer(memberOf(3))
	tc.deliverWhere(cutOff(3))
	tc.check(tc.server(2).node().Term() == 1, "server 2 campaigns")
}

func TestALeaderWhoseDiskHangsPrefersTheVoterWithMoreEntries(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.slow = true
	leader.propose("a")
	tc.runWhere(timeout+heartbeat, func(p *packet) bool { return !kind(raft.Append, 2)(p) && p.Kind != raft.TimeoutNow })
	_, _, refusal := leader.tryPropose("b")
	tc.check(refusal.Code == raft.Transferring && refusal.Node == 3, "got %v", refusal)
}

func TestAfterTimeoutNowALeaderWithNoNewCommitIndexHasNothingDue(t *testing.T) {
	tc := newTestCluster(t, 5)
	leader := tc.elect(1)
	index, term := leader.propose("x")
	node := leader.bare()
	node.step(raft.Input{Kind: raft.Transfer, Peer: memberOf(2)})
	node.receive(raft.Message{Kind: raft.AppendReply, From: memberOf(2), Term: term, Index: index})
	tc.check(len(node.sent(raft.TimeoutNow)) == 1, "sent %v", node.out.Messages[:node.out.Count])
	tc.check(node.Deadline() > tc.now, "the deadline is %d at %d", node.Deadline(), tc.now)
}
