package raft_test

import (
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

const earlierTimeout = 20 * timeout

// newClusterWithEarlierLease returns a cluster that server 1 leads, and whose followers have just restarted with a
// shorter election timeout.
func newClusterWithEarlierLease(t *testing.T) *testCluster {
	t.Helper()
	tc := newClusterLedBy(t, 3, 1)
	for id := raft.ID(2); id <= 3; id++ {
		tc.server(id).restart()
		tc.server(id).driver.HonorEarlierLease(earlierTimeout)
	}
	tc.run(2 * heartbeat)
	return tc
}

func (tc *testCluster) expectLeaderAmong(want bool, ids ...raft.ID) {
	got := false
	for _, id := range ids {
		got = got || tc.server(id).node().Role() == raft.Leader
	}
	tc.check(got == want, "one of the servers %v leads: got %t, want %t", ids, got, want)
}

func TestAnEarlierLeaseDelaysEveryElectionButATransfer(t *testing.T) {
	tc := newClusterWithEarlierLease(t)
	tc.server(1).crash()
	tc.hint(1, 2, 3)
	tc.run(earlierTimeout - 3*heartbeat)
	tc.expectLeaderAmong(false, 2, 3)
	tc.run(5 * timeout)
	tc.expectLeaderAmong(true, 2, 3)

	tc = newClusterWithEarlierLease(t)
	tc.server(1).driver.Transfer(memberOf(3))
	tc.run(heartbeat)
	tc.expectLeaderAmong(true, 3)
}

func TestANodeThatHonorsAnEarlierLeaseDoesNotVoteForItself(t *testing.T) {
	tc := newClusterLedBy(t, 3, 1)
	tc.server(2).restart()
	tc.server(2).driver.HonorEarlierLease(earlierTimeout)
	tc.server(1).crash()
	tc.run(earlierTimeout - 1) // Server 3 would grant its vote.
	tc.expectLeaderAmong(false, 2, 3)
}

func TestATermWithoutALeaderDoesNotEndTheWaitForAnEarlierLease(t *testing.T) {
	tc := newClusterWithEarlierLease(t)
	tc.server(1).crash()
	for id := raft.ID(2); id <= 3; id++ {
		tc.server(id).receive(raft.Message{Kind: raft.ReadIndexReply, From: memberOf(5 - id), Term: 2, Reject: true})
	}
	tc.run(earlierTimeout - 3*heartbeat)
	tc.expectLeaderAmong(false, 2, 3)
}

func TestATransferEndsTheWaitForAnEarlierLease(t *testing.T) {
	for _, back := range []raft.ID{2, 3} { // The target learns of the transfer in another way than the voter.
		tc := newClusterWithEarlierLease(t)
		tc.server(1).driver.Transfer(memberOf(3))
		tc.run(heartbeat)
		tc.server(3).driver.Transfer(memberOf(1))
		tc.run(heartbeat)
		tc.server(1).restart()
		tc.server(5 - back).crash()
		tc.run(6 * timeout)
		tc.expectLeaderAmong(true, 1, back)
	}
}

func TestTheTargetOfATransferNoLongerWaitsForAnEarlierLease(t *testing.T) {
	tc := newClusterWithEarlierLease(t)
	tc.server(1).driver.Transfer(memberOf(3))
	tc.run(heartbeat)
	tc.server(1).crash()
	tc.server(2).crash()
	tc.run(3 * timeout)
	tc.expectLeaderAmong(false, 3)
	tc.server(2).restart()
	tc.run(6 * timeout)
	tc.expectLeaderAmong(true, 2, 3)
}
