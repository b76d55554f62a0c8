package raft_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// Heartbeats repair most messages that are sent late or not at all, which hides such bugs from other tests. These tests
// let no time pass, and count messages, so they notice bugs that would only make a cluster slow.

// record returns the messages that are sent from now on.
func (tc *testCluster) record() *[]*packet {
	var sent []*packet
	tc.sent = func(p *packet) { sent = append(sent, p) }
	return &sent
}

// tally counts the messages of a kind to a server, and their entries.
func tally(sent []*packet, k raft.MessageKind, to raft.ID) (messages, entries int) {
	for _, p := range sent {
		if kind(k, to)(p) {
			messages, entries = messages+1, entries+len(p.entries)
		}
	}
	return messages, entries
}

func (tc *testCluster) checkAllHaveApplied(index raft.Index) {
	tc.t.Helper()
	for _, s := range tc.servers {
		tc.check(s.applied == index, "server %d has applied %d entries of %d", s.member.ID, s.applied, index)
	}
}

func TestAProposalIsAppliedEverywhereAtOnceWithTwoAppendsToEachFollower(t *testing.T) {
	tc := newTestCluster(t, 5)
	leader := tc.elect(1)
	sent := tc.record()
	index, _ := leader.propose("a")
	tc.deliverAll()
	tc.checkAllHaveApplied(index)
	tc.check(len(*sent) == 4*3, "want an entry, its reply and the commit index for each follower, not %v", *sent)
}

func TestAnIdleClusterSendsOnlyHeartbeats(t *testing.T) {
	tc := newTestCluster(t, 3)
	tc.elect(1).propose("a")
	tc.deliverAll()
	sent := tc.record()
	tc.run(5 * heartbeat)
	tc.check(len(*sent) == 5*2*2, "want five rounds, not %v", *sent)
}

func TestAFollowerThatWasAwayCatchesUpAfterOneHeartbeatAndGetsEachEntryOnce(t *testing.T) {
	for _, committed := range []bool{true, false} {
		tc := newTestCluster(t, 3)
		leader := tc.elect(1)
		for range 8 {
			leader.propose(strings.Repeat("x", 1000))
			tc.deliverWhere(func(p *packet) bool { return committed && cutOff(3)(p) })
		}
		sent := tc.record()
		tc.advance(heartbeat)
		tc.deliver(kind(raft.Heartbeat, 3))
		tc.deliver(kind(raft.HeartbeatReply))
		messages, _ := tally(*sent, raft.Append, 3)
		tc.check(3 <= messages && messages <= 5, "%d Appends of 1,000 bytes are in flight, where the limit is 4,096 bytes, or three on a board", messages)
		tc.deliverAll()
		tc.checkAllHaveApplied(leader.node().Last())
		_, entries := tally(*sent, raft.Append, 3)
		tc.check(entries == 8, "%d entries were sent for 8", entries)
	}
}

func TestASnapshotAndTheEntriesAfterItAreSentWithoutWaitingForHeartbeats(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	for i := range 10 {
		leader.propose(fmt.Sprint("entry ", i))
		if tc.deliverWhere(cutOff(3)); i == 5 {
			leader.snapshotAt(leader.applied)
		}
	}
	sent := tc.record()
	tc.advance(heartbeat)
	tc.deliverAll()
	tc.checkAllHaveApplied(leader.node().Last())
	chunks, _ := tally(*sent, raft.SnapshotChunk, 3)
	_, entries := tally(*sent, raft.Append, 3)
	tc.check(chunks == (len(leader.SnapshotBytes())+3)/4 && entries == 4, "sent were %v", *sent)
}

func TestALostCommitIndexArrivesWithTheNextHeartbeat(t *testing.T) {
	tc := newTestCluster(t, 3)
	index, _ := tc.elect(1).propose("a")
	tc.deliverWhere(func(p *packet) bool { return p.Kind != raft.Append || len(p.entries) > 0 })
	tc.advance(heartbeat)
	tc.deliver(kind(raft.Heartbeat))
	tc.checkAllHaveApplied(index)
}

func TestAFollowerWithRoomForOneEntryOfABatchIsSentOneEntry(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader, follower := tc.elect(1), tc.server(3)
	follower.fewBytes = true
	leader.driver.Propose(commands(0, 0, "a", "b", "c"))
	tc.run(2 * heartbeat)
	tc.check(follower.node().Last() > 1, "the follower has none of the entries, each of which would fit")
}

func TestAFollowerOfALeaderVotesForNoOtherInThatTerm(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	s.receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(1), Term: 5})
	s.receive(raft.Message{Kind: raft.Vote, From: memberOf(2), Term: 5, Force: true})
	tc.check(s.reply(raft.VoteReply).Reject, "the vote is granted")
}

func TestLateVotesDoNotMakeALeaderOfAFollower(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	s.receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(1), Term: 5})
	for _, from := range []raft.ID{1, 2} {
		s.receive(raft.Message{Kind: raft.VoteReply, From: memberOf(from), Term: 5})
	}
	tc.check(s.node().Role() == raft.Follower, "it does not follow")
}

func TestASecondSnapshotIsRefusedUntilTheFirstIsDurable(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.propose("a")
	tc.deliverAll()
	leader.slow = true
	var codes []raft.Code
	for _, index := range []raft.Index{1, 2} {
		var taken raft.Snapshot
		leader.TakeSnapshot(index, []byte("state"), &taken)
		codes = append(codes, leader.driver.Compact(&taken, index).Code)
	}
	tc.check(slices.Equal(codes, []raft.Code{raft.OK, raft.SnapshotPending}), "got %v", codes)
}

func TestAChangeIsRefusedWhileTooManyProposalsAreUncommitted(t *testing.T) {
	tc := newTestCluster(t, 3, func(tc *testCluster) { tc.entries = 1000 })
	leader := tc.elect(1)
	for refusal := (raft.Refusal{}); refusal.Code == raft.OK; {
		_, _, refusal = leader.tryPropose("")
	}
	next := membersOf([]raft.ID{1, 2, 3}, 4)
	_, refusal := leader.driver.Change(&next)
	tc.check(refusal.Code == raft.TooMuchUncommitted, "got %v", refusal)
}

func TestAFollowerThatHasRoomAgainGetsWholeBatchesAgain(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader, follower := tc.elect(1), tc.server(3)
	follower.full = true
	leader.propose("a")
	tc.deliverAll()
	follower.full = false
	tc.run(3 * heartbeat)
	sent := tc.record()
	leader.driver.Propose(commands(0, 0, "b", "c", "d"))
	messages, entries := tally(*sent, raft.Append, 3)
	tc.check(messages == 1 && entries == 3, "sent were %v", *sent)
}

func TestALeaderSkipsItsOwnEntriesOfATermThatAFollowerLacks(t *testing.T) {
	tc := newTestCluster(t, 3)
	for id, term := range map[raft.ID]raft.Term{1: 2, 3: 1} {
		tc.server(id).receiveAppend(2, term, 0, 0, 0, commands(1, term, make([]string, 8)...)...)
	}
	tc.inFlight = nil
	sent := tc.record()
	tc.elect(1)
	messages, _ := tally(*sent, raft.Append, 3)
	tc.check(messages <= 5 && tc.server(3).applied == 9, "%d Appends were sent", messages)
}

func TestAnAcknowledgementOfDurableEntriesWaitsForNoLaterWrite(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	s.receiveAppend(1, 1, 0, 0, 0, commands(1, 1, "a")...)
	s.slow, tc.inFlight = true, nil
	s.receiveAppend(1, 1, 1, 1, 0, commands(2, 1, "b")...)
	s.receiveAppend(1, 1, 0, 0, 0, commands(1, 1, "a")...)
	tc.check(s.reply(raft.AppendReply).Index == 1, "another index is acknowledged")
}
