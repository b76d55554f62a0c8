package raft_test

import (
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

func TestAProposalAtEachLimitIsApplied(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	_, _, refusal := leader.driver.Propose(make([]raft.Entry, raft.MaxBatch))
	tc.check(refusal.Code == raft.OK, "a full batch: %v", refusal)
	tc.deliverAll()
	leader.propose(string(make([]byte, tc.settings.MaxMessageBytes)))
	leader.fewBytes = true
	index, _ := leader.propose("1")
	tc.deliverAll()
	tc.checkAllHaveApplied(index)
	for slot := range 3 {
		tc.check(leader.node().Match(slot) == index, "the match index of slot %d is %d", slot, leader.node().Match(slot))
	}
}

func TestRestartsAndShortOutagesAddNoOffsetToTheElectionTimeout(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	check := func() {
		t.Helper()
		tc.check(s.driver.Deadline() == tc.now+raft.Instant(timeout+s.jitter), "the deadline is in %d ns", s.driver.Deadline()-tc.now)
	}
	for range 40 {
		s.restart()
		check()
	}
	for range 40 {
		tc.advance(timeout + s.jitter)
		check()
		s.receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(1), Term: 1})
	}
	tc.advance(heartbeat)
	s.receive(raft.Message{Kind: raft.VoteReply, From: memberOf(2), Term: 2, Reject: true})
	check() // the election of a new term gets a whole timeout
}

func TestALeaderStepsDownOneElectionTimeoutAfterItsLastContact(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	tc.advance(timeout - 1)
	tc.check(leader.node().Role() == raft.Leader, "it steps down early")
	tc.advance(1)
	tc.check(leader.node().Role() != raft.Leader, "it still leads")
}

func TestAVoteEndsTheVotersOwnPreVoteUnlessItHasJustRestarted(t *testing.T) {
	tc := newTestCluster(t, 3)
	s, request := tc.server(3), raft.Message{Kind: raft.Vote, From: memberOf(2), Term: 5}
	s.receive(raft.Message{Kind: raft.VoteReply, From: memberOf(1), Term: 5, Reject: true})
	s.restart()
	s.receive(request)
	tc.check(s.reply(raft.VoteReply).Reject, "it votes right after a restart")
	tc.advance(timeout + s.jitter)
	s.receive(request)
	s.receive(raft.Message{Kind: raft.PreVoteReply, From: memberOf(1), Term: 6})
	tc.check(!s.reply(raft.VoteReply).Reject && s.node().Term() == 5, "it campaigns against its candidate")
}

func TestALearnerReadsAtOnceFromASoleVoterAndIgnoresTimeoutNow(t *testing.T) {
	tc := newTestCluster(t, 1)
	leader, learner := tc.elect(1), tc.join(2)
	leader.change(membersOf([]raft.ID{1}, 2))
	tc.run(3 * heartbeat)
	point, _ := learner.driver.Read(raft.Linearizable)
	tc.deliverWhere(func(p *packet) bool { return p.Kind != raft.Heartbeat })
	tc.check(learner.driver.Resolve(&point) == raft.ReadReady, "the read waits")
	learner.receive(raft.Message{Kind: raft.TimeoutNow, From: leader.member, Term: leader.node().Term()})
	tc.check(learner.node().Term() == leader.node().Term(), "the learner campaigns")
}

func TestADuplicateOfAnEarlierReplyLeavesAFollowersReadWaiting(t *testing.T) {
	tc := newTestCluster(t, 3)
	tc.elect(1)
	s, sent := tc.server(2), tc.record()
	s.driver.Read(raft.Linearizable)
	tc.deliverAll()
	point, _ := s.driver.Read(raft.Linearizable)
	tc.deliverPacket((*sent)[slices.IndexFunc(*sent, kind(raft.ReadIndexReply))])
	tc.check(s.driver.Resolve(&point) == raft.ReadPending, "the read does not wait for its own reply")
}

func TestAFollowerRejectsALeaseThatOutlastsItsOwnPromise(t *testing.T) {
	tc := newTestCluster(t, 3)
	for _, lease := range []uint64{stickiness, stickiness + 1} {
		tc.server(3).receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(1), Term: 1, Offset: lease})
		tc.check(tc.server(3).reply(raft.HeartbeatReply).Reject == (lease > stickiness), "a lease of %d ns", lease)
	}
}

func TestATransferCanBeRequestedAgainAndSuspendsLeases(t *testing.T) {
	tc := newTestCluster(t, 3, func(tc *testCluster) { tc.settings.LeaseReads = true })
	leader := tc.elect(1)
	leader.propose("the target lacks this")
	for _, c := range []struct {
		to   raft.ID
		want raft.Code
	}{{2, raft.OK}, {2, raft.OK}, {3, raft.Transferring}} {
		tc.check(leader.driver.Transfer(memberOf(c.to)).Code == c.want, "a transfer to %d is not answered with %v", c.to, c.want)
	}
	_, refusal := leader.driver.Read(raft.Lease)
	tc.check(refusal.Code == raft.NoLease, "a lease read: %v", refusal)
}

func TestARemovedLeaderStepsDownOnlyAfterTheRoundThatAnnouncesItsRemoval(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	tc.advance(heartbeat)
	tc.deliver(kind(raft.Heartbeat))
	earlier := tc.take(kind(raft.HeartbeatReply))
	leader.change(membersOf([]raft.ID{2, 3}))
	for tc.deliver(func(p *packet) bool { return p.Kind != raft.Heartbeat }) > 0 {
	}
	announcing := tc.take(kind(raft.Heartbeat))
	tc.advance(2 * heartbeat)
	tc.inFlight = earlier
	tc.deliver(kind(raft.HeartbeatReply))
	tc.check(leader.node().Role() == raft.Leader, "it leaves before the others know")
	tc.inFlight = announcing
	tc.deliver(kind(raft.Heartbeat))
	tc.deliver(kind(raft.HeartbeatReply))
	tc.check(leader.node().Role() != raft.Leader, "it stays")
}

func TestAVoterThatHasOnlyAnsweredHeartbeatsCountsAsResponsive(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.winAmong(1, func(*packet) bool { return true })
	tc.runWhere(2*heartbeat, func(p *packet) bool { return !kind(raft.Append, 3)(p) })
	leader.change(membersOf([]raft.ID{1, 3}))
}

func TestCompactionKeepsTheEntriesAfterTheRequestedIndex(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	index, _ := leader.propose("a")
	tc.deliverAll()
	var taken raft.Snapshot
	leader.TakeSnapshot(index, []byte("state"), &taken)
	leader.driver.Compact(&taken, index-1)
	tc.run(3 * heartbeat)
	_, _, _, kept := leader.Header(index)
	tc.check(kept, "the entry is gone")
}

func TestAServerAsksForASnapshotWhenItNeedsOne(t *testing.T) {
	for name, c := range map[string]func(*testCluster, *server){
		"it is too full to campaign": func(tc *testCluster, s *server) {
			s.full = true
			tc.advance(2 * timeout)
		},
		"a heartbeat finds it full": func(_ *testCluster, s *server) {
			s.full = true
			s.receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(1), Term: 1})
		},
		"the last entry that it applied is lost": func(_ *testCluster, s *server) {
			s.damaged = 1
			s.receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(1), Term: 1})
		},
		"its table of terms is down to the reserve": func(tc *testCluster, s *server) {
			for term := raft.Term(2); term <= raft.MaxTermRuns-raft.Term(tc.settings.Reserve)+1; term++ {
				tc.check(!s.driver.WantsSnapshot(), "it asks in term %d", term)
				s.receiveAppend(1, term, raft.Index(term-1), term-1, 1, commands(raft.Index(term), term, "")...)
			}
		},
	} {
		tc := newTestCluster(t, 3, func(tc *testCluster) { tc.entries = 1000 })
		s := tc.server(3)
		s.receiveAppend(1, 1, 0, 0, 1, commands(1, 1, "a")...)
		c(tc, s)
		tc.check(s.driver.WantsSnapshot(), "it does not ask when %s", name)
		s.full = false
		s.snapshotAt(1)
		tc.check(!s.driver.WantsSnapshot(), "it still asks after a snapshot, when %s", name)
	}
}

func TestAChunkOfACommittedIndexIsAcknowledgedUnlessItsTermDiffers(t *testing.T) {
	for _, c := range []struct {
		index raft.Index
		term  raft.Term
		want  raft.Code
	}{{1, 1, raft.OK}, {1, 2, raft.Diverged}, {2, 2, raft.Diverged}} {
		tc := newTestCluster(t, 3)
		s, p := tc.server(3), validPackets()[raft.SnapshotChunk]
		s.receiveAppend(1, 1, 0, 0, 2, commands(1, 1, "a", "b")...)
		tc.inFlight = nil
		p.Index, p.LogTerm, p.snapshot.Index, p.snapshot.Term, p.snapshot.ConfigurationIndex = c.index, c.term, c.index, c.term, 0
		tc.check(tc.deliverTo(s, p).Code == c.want, "%+v", c)
		tc.check(c.want != raft.OK || s.reply(raft.AppendReply).Index == 2, "the leader does not learn how far the log is committed")
	}
}

func TestAReplyAboutAnEarlierSnapshotDoesNotAdvanceTheSnapshotTransfer(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.propose("a long state")
	tc.deliverWhere(cutOff(3))
	leader.snapshotAt(leader.applied)
	tc.runWhere(2*heartbeat, func(p *packet) bool { return p.Kind != raft.SnapshotChunk })
	leader.receive(raft.Message{Kind: raft.SnapshotReply, From: memberOf(3), Term: 1, Index: 1, LogTerm: 1, Offset: 4})
	leader.expectNone(raft.SnapshotChunk)
}

func TestAStepThatStopsANodeHasNoOtherEffect(t *testing.T) {
	tc := newTestCluster(t, 3)
	b := tc.server(3).bare()
	b.receive(raft.Message{Kind: raft.Append, From: memberOf(1), Term: 1, Last: 1, EntryTerm: 1, Configured: true})
	tc.check(b.Stopped() == raft.Diverged && !b.out.SaveHardState && b.out.Count == 0, "got %+v", b.out)
}

func TestAReportOfEntriesSentToAStrangerIsIgnored(t *testing.T) {
	tc := newTestCluster(t, 3)
	b := tc.elect(1).bare()
	b.step(raft.Input{Kind: raft.EntriesSent, Peer: memberOf(9), Index: 1})
	tc.check(b.Role() == raft.Leader && b.out.Count == 0, "got %+v", b.out)
}
