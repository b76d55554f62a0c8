package raft_test

import (
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// wholeSnapshot is a snapshot of entry 9 in one chunk, from the leader of term 2 to server 3.
func wholeSnapshot() *packet {
	var taken raft.Snapshot
	p := validPackets()[raft.SnapshotChunk]
	newQueue(1).TakeSnapshot(p.Index, p.chunk, &taken)
	p.snapshot.Size, p.snapshot.Digest = taken.Size, taken.Digest
	return p
}

// receiveTerms gives a server one entry from each of the terms 1 to count.
func (s *server) receiveTerms(count raft.Term, commit raft.Index) {
	for term := raft.Term(1); term <= count; term++ {
		index := raft.Index(term)
		s.receiveAppend(2, term, index-1, term-1, min(commit, index), commands(index, term, "")...)
	}
}

func TestASnapshotThatReplacesTheOneBeingSentIsSentFromItsStart(t *testing.T) {
	tc, leader := withLaggingFollower(t)
	tc.deliver(kind(raft.SnapshotChunk))
	tc.deliver(kind(raft.SnapshotReply))
	index, _ := leader.propose("more")
	tc.deliverWhere(cutOff(3))
	leader.fewBytes = true
	leader.snapshotAt(index)
	leader.driver.Transfer(memberOf(3)) // A transfer sends entries or chunks without waiting for a heartbeat.
	chunk := leader.reply(raft.SnapshotChunk)
	tc.check(chunk.Index == index && chunk.Offset == 0, "it sends %s", chunk)
}

func TestOnlyAReplyThatAsksForMoreOfTheSameSnapshotGetsAChunk(t *testing.T) {
	for _, term := range []raft.Term{0, 1, 2} {
		tc, leader := withLaggingFollower(t)
		s := leader.reply(raft.SnapshotChunk).snapshot
		from(leader, raft.Message{Kind: raft.SnapshotReply, Term: 1, Index: s.Index, LogTerm: term, Offset: s.Size})
		tc.check(len(leader.replies(raft.SnapshotChunk)) == 1 == (term == s.Term), "a reply about a snapshot of term %d", term)
	}
}

func TestASnapshotForADamagedEntryIsNotInterruptedByLateMessages(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader, s, sent := tc.elect(1), tc.server(3), tc.record()
	index, _ := leader.propose("a long state")
	tc.deliverAll()
	leader.snapshotAt(index)
	s.damaged = index
	fetch := raft.Message{Kind: raft.FetchEntry, Term: 1, Index: index, LogTerm: 1}
	from(leader, fetch)
	tc.deliverPacket(leader.reply(raft.SnapshotChunk))
	for _, p := range *sent {
		if p.Kind == raft.AppendReply {
			tc.deliverPacket(p)
		}
	}
	from(leader, fetch)
	leader.expectNone(raft.SnapshotChunk)
	tc.deliverAll()
	tc.check(s.damaged == 0, "the snapshot has not replaced its own last entry")
}

func TestALeaderThatHasForgottenTermsBeyondItsSnapshotAsksForAnotherAndWaits(t *testing.T) {
	tc := newTestCluster(t, 3, func(tc *testCluster) { tc.entries = 1000 })
	const terms = raft.MaxTermRuns + 1
	tc.server(1).receiveTerms(terms, terms)
	b := tc.lead().bare()
	b.step(raft.Input{Kind: raft.Tick})
	for _, m := range []raft.Message{
		{Kind: raft.AppendReply, From: memberOf(3), Term: terms + 1, Index: terms, Reject: true},
		{Kind: raft.AppendReply, From: memberOf(2), Term: terms + 1, Index: terms + 1},
	} {
		b.receive(m)
		tc.check(b.out.WantSnapshot && len(b.sent(raft.SnapshotChunk)) == 0 && b.Deadline() > tc.now, "after %s", &packet{Message: m})
	}
}

func TestALeaderAppendsItsNoOpAtOnceIfTheOldestOfManyTermsIsCommitted(t *testing.T) {
	tc := newTestCluster(t, 3, func(tc *testCluster) { tc.entries = 1000 })
	tc.server(1).receiveTerms(raft.MaxTermRuns-1, 1)
	tc.check(tc.lead().node().Last() == raft.MaxTermRuns, "it waits")
}

func TestAChunkFromBeforeTheLogIsAcknowledgedAndOneBeyondItCommitsNothing(t *testing.T) {
	tc := newTestCluster(t, 3)
	s, p := tc.server(3), validPackets()[raft.SnapshotChunk]
	p.LogTerm, p.snapshot.Term = 0, 0
	tc.deliverTo(s, p)
	tc.check(s.node().Commit() == 0, "a chunk of term 0 matches the empty log")
	tc.deliverTo(s, wholeSnapshot())
	tc.inFlight = nil
	p.Index, p.LogTerm, p.snapshot.Index, p.snapshot.Term, p.snapshot.ConfigurationIndex = 5, 1, 5, 1, 0
	tc.deliverTo(s, p)
	tc.check(s.reply(raft.AppendReply).Index == 9, "the leader does not learn how far the log is committed")
}

func TestTheResultOfADigestCheckAppliesOnlyToTheSnapshotBeingChecked(t *testing.T) {
	p := wholeSnapshot()
	for name, c := range map[string]struct {
		meanwhile func(*bareNode, *raft.Snapshot)
		want      raft.WriteKind
	}{
		"nothing":        {func(*bareNode, *raft.Snapshot) {}, raft.WriteInstall},
		"another digest": {func(_ *bareNode, s *raft.Snapshot) { s.Digest++ }, 0},
		"another index":  {func(_ *bareNode, s *raft.Snapshot) { s.Index++ }, 0},
		"the transfer has ended": {func(b *bareNode, s *raft.Snapshot) {
			b.receive(raft.Message{Kind: raft.Append, From: p.From, Term: 2, Last: 9, EntryTerm: 2})
			b.receive(p.Message, *s)
		}, 0},
	} {
		tc := newTestCluster(t, 3)
		b, checked := tc.server(3).bare(), *p.snapshot
		b.receive(p.Message, checked)
		c.meanwhile(b, &checked)
		b.step(raft.Input{Kind: raft.SnapshotChecked, Snapshot: checked, Intact: true})
		tc.check(b.out.SaveSnapshot == c.want, "%s: the write is of kind %d", name, b.out.SaveSnapshot)
	}
}

func TestAServerAsksForNoSnapshotUntilItHasLoadedTheOneThatItReceived(t *testing.T) {
	tc := newTestCluster(t, 3)
	s, p := tc.server(3), wholeSnapshot()
	s.full = true
	s.receive(raft.Message{Kind: raft.Heartbeat, From: p.From, Term: p.Term})
	s.driver.Receive(&p.Message, &raft.Payload{Snapshot: p.snapshot, Chunk: p.chunk})
	tc.check(s.node().Commit() == 9 && !s.driver.WantsSnapshot(), "it asks for one that it would refuse")
}

func TestAServerDoesNotReceiveTheSnapshotThatItHasForADamagedEntry(t *testing.T) {
	tc := newTestCluster(t, 3)
	s, p := tc.server(3), wholeSnapshot()
	s.receiveAppend(2, 2, 0, 0, 3, commands(1, 2, "a", "b", "c")...)
	var taken raft.Snapshot
	s.TakeSnapshot(3, p.chunk, &taken)
	s.driver.Compact(&taken, 1)
	tc.inFlight, s.damaged = nil, 2
	p.Index, p.snapshot.Index, p.snapshot.ConfigurationIndex = 3, 3, 0
	tc.deliverTo(s, p)
	s.reply(raft.AppendReply)
}

func TestTheCompletionOfAWriteBeforeTheSnapshotDoesNotCompactTheLog(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.slow = true
	leader.propose("a")
	leader.snapshotAt(1)
	leader.Complete(leader.Pending()[0])
	leader.driver.Wake()
	_, _, _, kept := leader.Header(1)
	tc.check(kept, "the entry is gone before its snapshot is durable")
}

func TestASnapshotThatEndsBeforeTheDamagedEntryIsNotReceived(t *testing.T) {
	tc := newTestCluster(t, 3)
	s, p := tc.server(3), validPackets()[raft.SnapshotChunk]
	s.receiveAppend(2, 2, 0, 0, 3, commands(1, 2, "a", "b", "c")...)
	tc.inFlight, s.damaged = nil, 3
	p.Index, p.snapshot.Index, p.snapshot.ConfigurationIndex = 2, 2, 0
	tc.deliverTo(s, p)
	s.reply(raft.AppendReply)
}

func TestASnapshotReplacesUncommittedEntriesOfALaterTerm(t *testing.T) {
	tc := newTestCluster(t, 3)
	s, p := tc.server(3), wholeSnapshot()
	s.receiveAppend(1, 3, 0, 0, 0, commands(1, 3, "a", "b")...)
	p.Term, p.Index, p.snapshot.Index, p.snapshot.ConfigurationIndex = 4, 2, 2, 0
	tc.deliverTo(s, p)
	tc.check(len(s.machine) == 1 && s.machine[0] == string(p.chunk), "it has applied %q", s.machine)
}

func TestARequestForAChunkBeyondTheSnapshotStopsTheLeader(t *testing.T) {
	tc, leader := withLaggingFollower(t)
	s := leader.reply(raft.SnapshotChunk).snapshot
	from(leader, raft.Message{Kind: raft.SnapshotReply, Term: 1, Index: s.Index, LogTerm: s.Term, Offset: s.Size + 1})
	tc.check(leader.node().Stopped() == raft.Diverged, "it continues")
}

func TestAServerThatChecksASnapshotAsksForNoChunkAndDoesNotCampaign(t *testing.T) {
	b, p := newTestCluster(t, 3).server(3).bare(), wholeSnapshot()
	for _, m := range []raft.Message{p.Message, p.Message, {Kind: raft.TimeoutNow, From: p.From, Term: p.Term}} {
		b.receive(m, *p.snapshot)
		b.tc.check(b.out.Count == 0 && b.Role() == raft.Follower, "after %s it is %s and sends %d", &packet{Message: m}, b.Role(), b.out.Count)
	}
}

// persist reports all of a node's writes as durable.
func (b *bareNode) persist() {
	b.step(raft.Input{Kind: raft.Tick})
	b.step(raft.Input{Kind: raft.Persisted, Number: b.out.FirstWrite - 1})
}

func TestASnapshotWhoseEntriesArriveDuringItsCheckIsSavedOnlyIfItIsStillNeeded(t *testing.T) {
	const term, receiving = 1000, 99 // receiving is the number of a field in Node.Fields.
	p := wholeSnapshot()
	p.Term = term
	entries := func(b *bareNode, last raft.Index, previous, of raft.Term) {
		b.receive(raft.Message{Kind: raft.Append, From: p.From, Term: term, Index: b.Last(), LogTerm: previous, Last: last, EntryTerm: of, Commit: last})
	}
	own := func(b *bareNode, index raft.Index) {
		b.persist()
		b.step(raft.Input{Kind: raft.Compact, Snapshot: raft.Snapshot{Index: index}, Index: 1})
	}
	nothing := func(*bareNode) {}
	for name, c := range map[string]struct {
		before, after func(*bareNode) // these run before and after the chunk and the entries arrive
		want          raft.WriteKind
	}{
		"nothing else happens":        {nothing, nothing, raft.WriteInstallKeepLog},
		"its own snapshot is pending": {func(b *bareNode) { own(b, 3) }, nothing, 0},
		"it has taken the same":       {nothing, func(b *bareNode) { own(b, 9); b.persist() }, 0},
		"its pending snapshot was replaced": {func(b *bareNode) {
			own(b, 3)
			m, s := p.Message, *p.snapshot
			m.Index, s.Index, s.ConfigurationIndex = 5, 5, 0
			b.receive(m, s)
			b.step(raft.Input{Kind: raft.SnapshotChecked, Snapshot: s, Intact: true})
		}, nothing, raft.WriteInstallKeepLog},
		"it has forgotten the snapshot's term": {nothing, func(b *bareNode) {
			for of := raft.Term(3); of < raft.MaxTermRuns+5; of++ {
				b.persist()
				entries(b, b.Last()+1, of-1, of)
			}
		}, 0},
	} {
		b := newTestCluster(t, 3).server(3).bare()
		entries(b, 3, 0, 2)
		c.before(b)
		b.receive(p.Message, *p.snapshot)
		entries(b, 9, 2, 2)
		c.after(b)
		b.step(raft.Input{Kind: raft.SnapshotChecked, Snapshot: *p.snapshot, Intact: true})
		b.tc.check(b.Role() == raft.Follower && b.out.SaveSnapshot == c.want, "%s: the write is of kind %d", name, b.out.SaveSnapshot)
		b.tc.check(field(&b.Node, receiving) == 0, "%s: the transfer has not ended", name)
	}
}

func TestALateRequestForAChunkChangesNothingAfterTheTransfer(t *testing.T) {
	tc, leader := withLaggingFollower(t)
	tc.deliver(kind(raft.SnapshotChunk))
	late := *tc.inFlight[len(tc.inFlight)-1]
	tc.deliverAll()
	before := fieldsOf(leader.node()).values
	tc.deliverPacket(&late)
	tc.check(late.Kind == raft.SnapshotReply && slices.Equal(fieldsOf(leader.node()).values, before), "%s changes the node", &late)
}

func TestASnapshotWithoutBytesIsInstalled(t *testing.T) {
	tc := newTestCluster(t, 3)
	var empty raft.Snapshot
	s, p := tc.server(3), wholeSnapshot()
	newQueue(1).TakeSnapshot(p.Index, nil, &empty)
	p.Bytes, p.chunk, p.snapshot.Size, p.snapshot.Digest = 0, nil, 0, empty.Digest
	tc.deliverTo(s, p)
	tc.check(s.applied == p.Index, "it has applied %d", s.applied)
}

func TestARestartedServerAsksForASnapshotOnceItHasLoadedItsOwn(t *testing.T) {
	tc := newTestCluster(t, 3)
	s, beat := tc.server(3), validPackets()[raft.Heartbeat]
	tc.deliverTo(s, wholeSnapshot())
	s.full = true
	s.driver.Start(&tc.settings, s, s, s)
	s.driver.Receive(&beat.Message, nil)
	tc.check(!s.driver.WantsSnapshot(), "it asks for one that it would refuse")
	s.applyCommitted()
	tc.check(s.driver.WantsSnapshot(), "it does not ask")
}

func TestASnapshotTransferRestartsInANewTerm(t *testing.T) {
	for _, campaigns := range []bool{false, true} {
		tc := newTestCluster(t, 3)
		s, p := tc.server(3), validPackets()[raft.SnapshotChunk]
		tc.deliverTo(s, p)
		s.reply(raft.SnapshotReply)
		if campaigns {
			s.receive(raft.Message{Kind: raft.TimeoutNow, From: p.From, Term: p.Term})
		}
		p.Term, p.Offset = 3, 1
		tc.deliverTo(s, p)
		tc.check(s.reply(raft.SnapshotReply).Offset == 0, "it continues")
	}
}

func TestADamagedEntryIsNotDiscardedBeforeItsSnapshotIsDurable(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	s.receiveAppend(1, 1, 0, 0, 2, commands(1, 1, "a", "b")...)
	s.slow = true
	s.snapshotAt(2)
	s.damaged, s.full = 2, true
	s.receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(1), Term: 1})
	_, _, _, kept := s.Header(2)
	tc.check(kept, "the entry is gone")
}

func TestEntriesThatASnapshotReplacesNoLongerCountAsDurable(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	s.receiveAppend(1, 1, 0, 0, 1, commands(1, 1, "a", "b")...)
	s.slow = true
	tc.deliverTo(s, wholeSnapshot())
	tc.check(s.node().Commit() == 9 && s.node().Durable() == 1, "only the committed entry should")
}

func TestARepeatedRequestForAChunkGetsNoSecondCopy(t *testing.T) {
	tc, leader := withLaggingFollower(t)
	tc.deliver(kind(raft.SnapshotChunk))
	request := tc.server(3).reply(raft.SnapshotReply)
	tc.deliverPacket(request)
	tc.deliverPacket(request)
	leader.reply(raft.SnapshotChunk)
}

func TestALeaderWithoutASnapshotSendsNoChunk(t *testing.T) {
	leader := inRole(t, raft.Leader)
	from(leader, raft.Message{Kind: raft.FetchEntry, Term: 5})
	leader.expectNone(raft.SnapshotChunk)
}

func TestALeaderThatStartedFromASnapshotKnowsTheSizeOfItsFirstEntry(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	tc.deliverTo(s, wholeSnapshot())
	s.restart()
	s.receive(raft.Message{Kind: raft.TimeoutNow, From: memberOf(2), Term: 2})
	b := s.bare()
	b.receive(raft.Message{Kind: raft.VoteReply, From: memberOf(2), Term: 3})
	sent := b.sent(raft.Append)
	tc.check(len(sent) == 2 && !sent[0].Unmeasured, "it sends %+v", sent)
}

func TestASnapshotWithAWrongDigestIsRequestedAgainAtOnce(t *testing.T) {
	tc := newTestCluster(t, 3)
	p := wholeSnapshot()
	p.snapshot.Digest++
	tc.deliverPacket(p)
	tc.check(tc.server(3).reply(raft.SnapshotReply).Offset == 0, "not from its start")
}

func TestARejectedAppendDoesNotRestartASnapshotTransfer(t *testing.T) {
	_, leader := withLaggingFollower(t)
	from(leader, raft.Message{Kind: raft.AppendReply, Term: 1, Round: leader.reply(raft.SnapshotChunk).Round, Index: 5, Reject: true})
	leader.expectNone(raft.SnapshotChunk)
}

func TestARefusedSnapshotIsNamedByItsIndex(t *testing.T) {
	s := inRole(t, raft.Follower)
	refusal := s.driver.Compact(&raft.Snapshot{Index: 7}, 0)
	s.tc.check(refusal.Code == raft.SnapshotOutOfRange && refusal.Index == 7, "got %+v", refusal)
}

func TestAnIncompleteSnapshotIsNotInstalledEvenIfReportedIntact(t *testing.T) {
	b, p := newTestCluster(t, 3).server(3).bare(), validPackets()[raft.SnapshotChunk]
	b.receive(p.Message, *p.snapshot)
	b.step(raft.Input{Kind: raft.SnapshotChecked, Snapshot: *p.snapshot, Intact: true})
	b.tc.check(b.out.SaveSnapshot == 0, "the write is of kind %d", b.out.SaveSnapshot)
}

func TestAJoinerThatIsAVoterInItsSnapshotMayCampaign(t *testing.T) {
	tc := newTestCluster(t, 2)
	s := tc.join(3)
	tc.deliverTo(s, wholeSnapshot())
	tc.check(s.driver.Deadline() <= tc.now+2*timeout, "it has no election timer")
}

func TestAPeerThatOnlyAsksForChunksIsInContact(t *testing.T) {
	tc, leader := withLaggingFollower(t)
	tc.now += timeout / 2
	tc.deliver(kind(raft.SnapshotChunk))
	tc.deliver(kind(raft.SnapshotReply))
	tc.now += timeout / 2
	leader.driver.Wake()
	tc.check(leader.node().Role() == raft.Leader, "it steps down")
}

func TestARestartDoesNotReadConfigurationsThatItsSnapshotCovers(t *testing.T) {
	const previousConfiguration = 25 // This is the number of a field in Node.Fields.
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	last := leader.change(configurationOf(2)) + 1
	tc.deliverAll()
	var taken raft.Snapshot
	leader.TakeSnapshot(last, nil, &taken)
	leader.driver.Compact(&taken, 1)
	leader.restart()
	tc.check(field(leader.node(), previousConfiguration) == uint64(last), "it knows a configuration before entry %d", last)
}

func TestALeaderDoesNotSendASnapshotThatEndsBeforeItsLogBegins(t *testing.T) {
	tc := newTestCluster(t, 3, func(tc *testCluster) { tc.entries = 1000 })
	const terms = raft.MaxTermRuns + 2
	s := tc.server(1)
	s.receiveTerms(1, 1)
	s.snapshotAt(1)
	s.receiveTerms(terms, terms)
	from(tc.lead(), raft.Message{Kind: raft.AppendReply, Term: terms + 1, Index: terms, Reject: true})
	s.expectNone(raft.SnapshotChunk)
}
