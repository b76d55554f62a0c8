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

func TestAFullFollowerIsSentNoEntriesAndItsLateReplyPausesNothing(t *testing.T) {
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
		"a truncation after a snapshot": func(s *server) {
			p := wholeSnapshot()
			p.To = s.member
			s.tc.deliverTo(s, p)
			s.receiveAppend(2, 2, 9, 2, 0, commands(10, 2, large)...)
			s.receiveAppend(2, 3, 9, 2, 0, commands(10, 3, "")...)
		},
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

func TestALostChunkIsSentAgainAfterALaterHeartbeatAndNoEarlierChunkIs(t *testing.T) {
	tc, leader := withLaggingFollower(t)
	tc.advance(heartbeat)
	tc.deliver(kind(raft.Heartbeat))
	tc.deliver(kind(raft.SnapshotChunk))
	tc.deliver(kind(raft.SnapshotReply))
	lost := leader.reply(raft.SnapshotChunk)
	tc.deliver(kind(raft.HeartbeatReply))
	leader.expectNone(raft.SnapshotChunk)
	tc.advance(heartbeat)
	tc.deliver(kind(raft.Heartbeat))
	tc.deliver(kind(raft.HeartbeatReply))
	again := leader.reply(raft.SnapshotChunk)
	tc.check(lost.Offset > 0 && again.Offset == lost.Offset, "after %s it sends %s", lost, again)
}

func TestAProbeThatIsStillOwedIsDroppedOnceThePeerReportsTheWholeLog(t *testing.T) {
	b := inRole(t, raft.Leader).bare()
	for range 2 { // the second round's heartbeat goes before the probe
		b.step(raft.Input{Kind: raft.Read})
	}
	b.receive(raft.Message{Kind: raft.HeartbeatReply, From: memberOf(2), Term: 5, Round: 1})
	b.receive(raft.Message{Kind: raft.HeartbeatReply, From: memberOf(2), Term: 5, Round: 2, Last: 1, LogTerm: 5})
	b.tc.check(len(b.sent(raft.Append)) == 0, "it sends %+v", b.sent(raft.Append))
}

func TestAnAcknowledgementOfNothingNewDoesNotEndAFollowersLackOfRoom(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	tc.server(3).full = true
	leader.propose("a")
	tc.deliver(kind(raft.Append, 3))
	reply := tc.server(3).reply(raft.AppendReply)
	tc.inFlight = nil
	tc.deliverPacket(reply)
	reply.Full, reply.Round = false, reply.Round+1
	tc.deliverPacket(reply)
	leader.expectNone(raft.Append)
}

func TestADeferredNoOpIsSentWithoutWaitingForAHeartbeat(t *testing.T) {
	tc := newTestCluster(t, 3, func(tc *testCluster) { tc.entries = 1000 })
	const terms = raft.MaxTermRuns - 2
	tc.server(1).receiveTerms(terms, 0)
	tc.server(3).receiveTerms(terms, 0)
	leader := tc.lead()
	tc.check(leader.node().Last() == terms, "the no-op is not deferred")
	tc.deliverWhere(cutOff(2))
	tc.check(leader.node().Commit() == terms+1, "the no-op is not committed")
}

func TestAFullTableOfTermRunsTakesMoreEntriesOfItsLastTerm(t *testing.T) {
	tc := newTestCluster(t, 3, func(tc *testCluster) { tc.entries = 1000 })
	const terms = raft.MaxTermRuns
	s := tc.server(3)
	s.receiveTerms(terms, 0)
	s.receiveAppend(2, terms, terms, terms, 0, commands(terms+1, terms, "a")...)
	tc.check(s.node().Last() == terms+1, "the entry is refused")
	b := s.bare()
	b.receive(raft.Message{Kind: raft.Append, From: memberOf(2), Term: terms, Index: terms + 1, LogTerm: terms, Last: terms + 2, EntryTerm: terms})
	tc.check(b.out.SaveHardState, "the commit index is not saved with the next one")
}

// With so many uncommitted batches, the node merges the last two batches into one record. But only the last entry of an
// Append may be a configuration.
func TestAnAppendThatMayHoldTwoConfigurationsIsLeftToTheDriverToMeasure(t *testing.T) {
	tc := newTestCluster(t, 3, func(tc *testCluster) { tc.entries = 1000 })
	const before = 255
	s, three := tc.server(1), configurationOf(3)
	for index := raft.Index(1); index <= before+2; index++ {
		e := raft.Entry{Index: index, Term: 1}
		if index > before {
			e.Kind, e.Configuration = raft.ConfigurationChange, &three
		}
		s.receiveAppend(2, 1, index-1, min(raft.Term(index-1), 1), 0, e)
	}
	b := tc.lead().bare()
	b.receive(raft.Message{Kind: raft.AppendReply, From: memberOf(2), Term: 2, Index: before + 2, Reject: true, Last: before, LogTerm: 1})
	sent := b.sent(raft.Append)
	tc.check(len(sent) == 1 && sent[0].Index == before && sent[0].Unmeasured, "it sends %+v", sent)
}

func TestAFollowerThatAcknowledgesAfterTheCommitLearnsOfItAtOnce(t *testing.T) {
	tc := newTestCluster(t, 3)
	tc.lead()
	tc.deliverAll()
	tc.checkAllHaveApplied(1)
}

func TestAnAppendThatIsSentAgainEndsAtTheConfiguration(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	index := leader.change(membersOf([]raft.ID{1, 2, 3}, 4))
	leader.propose("a")
	b := leader.bare()
	b.receive(raft.Message{Kind: raft.AppendReply, From: memberOf(2), Term: 1, Round: 1, Index: index, Reject: true, Last: 1, LogTerm: 1})
	sent := b.sent(raft.Append)
	tc.check(len(sent) == 1 && sent[0].Last == index && sent[0].Configured, "it sends %+v", sent)
}

func TestAFollowerThatHasCaughtUpGetsTheNextEntryAtOnce(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.propose("a")
	tc.deliverWhere(cutOff(3))
	tc.run(heartbeat)
	index, _ := leader.propose("b")
	tc.deliverAll()
	tc.checkAllHaveApplied(index)
}

func TestACommitIndexThatAHeartbeatCarriesIsNotSentAgain(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader, sent := tc.elect(1), tc.record()
	last := leader.change(membersOf([]raft.ID{2, 3})) + 1 // The commit of this entry begins a heartbeat round.
	tc.deliverWhere(func(p *packet) bool { return p.Kind != raft.Heartbeat })
	for _, p := range *sent {
		tc.check(p.Commit < last || p.Kind == raft.Heartbeat, "it sends %s", p)
	}
}

func TestAFullFollowerIsTriedAgainOnlyAfterItHasStoredMore(t *testing.T) {
	for _, stored := range []raft.Index{1, 2} {
		tc := newTestCluster(t, 3)
		leader := tc.elect(1)
		leader.propose("a")
		leader.propose("b")
		from(leader, raft.Message{Kind: raft.AppendReply, Term: 1, Round: 1, Index: 1, Full: true})
		from(leader, raft.Message{Kind: raft.AppendReply, Term: 1, Round: 1, Index: stored})
		round := leader.read(raft.Linearizable).Round
		tc.inFlight = nil
		from(leader, raft.Message{Kind: raft.HeartbeatReply, Term: 1, Round: round, Full: true})
		tc.check((tc.deliver(kind(raft.Append, 3)) == 1) == (stored == 2), "with %d entries stored", stored)
	}
}

func TestLostEntriesAreSentAgainFromTheEndOfALogOfAnEarlierTerm(t *testing.T) {
	tc := newTestCluster(t, 3)
	tc.server(1).receiveAppend(2, 1, 0, 0, 0, commands(1, 1, "a")...)
	tc.server(1).receiveAppend(2, 1, 1, 1, 0, commands(2, 1, "b")...)
	leader := tc.lead()
	tc.inFlight = nil
	from(leader, raft.Message{Kind: raft.AppendReply, Term: 2, Index: 1})
	tc.check(len(leader.replies(raft.Append)) == 2, "the no-op does not follow the earlier entry at once")
	round := leader.read(raft.Linearizable).Round
	tc.inFlight = nil
	from(leader, raft.Message{Kind: raft.HeartbeatReply, Term: 2, Round: round, Last: 1, LogTerm: 1})
	again := leader.reply(raft.Append)
	tc.check(again.Index == 1, "it sends %s", again)
}

func TestAReplyToAHeartbeatFromBeforeAnAppendDoesNotRepeatIt(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	tc.advance(heartbeat)
	tc.deliver(kind(raft.Heartbeat, 3))
	leader.propose("a")
	tc.deliver(kind(raft.HeartbeatReply))
	tc.check(tc.deliver(kind(raft.Append, 3)) == 1, "the entry is sent twice")
}

func TestEachAcknowledgementMakesRoomForOneMoreAppendInAFullWindow(t *testing.T) {
	if raft.MaxMembers < 16 {
		t.Skip("a board has a smaller window")
	}
	tc := newTestCluster(t, 3)
	leader, large := tc.elect(1), strings.Repeat("x", 1000)
	for range 16 {
		leader.propose("")
	}
	for range 3 {
		leader.propose(large)
	}
	window := tc.take(kind(raft.Append, 3))
	tc.deliverPacket(window[0])
	tc.deliver(kind(raft.AppendReply))
	_, entries := tally(tc.inFlight, raft.Append, 3)
	tc.check(len(window) == 16 && entries == 1, "%d Appends were in flight, and %d entries follow", len(window), entries)
}

func TestTooManyInheritedBatchesStopProposalsUnlessTheyWereTruncated(t *testing.T) {
	for truncated, want := range map[bool]raft.Code{false: raft.TooMuchUncommitted, true: raft.OK} {
		tc := newTestCluster(t, 3, func(tc *testCluster) { tc.entries, tc.settings.MaxUncommittedBytes = 1000, 1024 })
		for index := raft.Index(1); index <= 300; index++ {
			tc.server(1).receiveAppend(2, 1, index-1, min(raft.Term(index-1), 1), 0, commands(index, 1, "x")...)
		}
		proposal := ""
		if truncated {
			tc.server(1).receiveAppend(2, 2, 0, 0, 0, commands(1, 2, "")...)
			proposal = strings.Repeat("x", 1024)
		}
		_, _, refusal := tc.lead().tryPropose(proposal)
		tc.check(refusal.Code == want, "got %v, want %v", refusal, want)
	}
}

func TestALateHeartbeatReplyOfAPeerThatHasEverythingBeginsNoProbe(t *testing.T) {
	leader := newTestCluster(t, 3).elect(1)
	from(leader, raft.Message{Kind: raft.HeartbeatReply, Term: 1, Round: 1})
	leader.expectNone(raft.Append)
}

func TestALostChunkIsSentAgainToAPeerThatLacksNoLaterEntry(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.snapshotAt(1)
	from(leader, raft.Message{Kind: raft.FetchEntry, Term: 1, Index: 1, LogTerm: 1})
	leader.reply(raft.SnapshotChunk)
	tc.advance(heartbeat)
	tc.deliver(kind(raft.Heartbeat))
	tc.deliver(kind(raft.HeartbeatReply))
	leader.reply(raft.SnapshotChunk)
}
