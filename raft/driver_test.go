package raft_test

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// §3.8: after a failure, the node cannot know what its storage holds, so it must promise nothing.
func TestANodeWhoseStorageFailsSendsNothingMoreAndStops(t *testing.T) {
	for _, c := range []struct {
		name string
		act  func(*server)
	}{
		{"a leader proposes", func(s *server) { s.tryPropose("x") }},
		{"a leader changes the configuration", func(s *server) { c := configurationOf(2); s.driver.Change(&c) }},
		{"a leader is deposed", func(s *server) { s.receiveAppend(2, 2, 1, 1, 1, commands(2, 2, "y")...) }},
		{"time passes", func(s *server) { s.tc.advance(heartbeat) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			tc := newTestCluster(t, 3)
			leader := tc.elect(1)
			tc.inFlight = nil
			leader.Fail(raft.StorageFailed)
			c.act(leader)
			tc.check(leader.node().Stopped() == raft.StorageFailed, "server 1 should have stopped")
			tc.check(len(leader.replies(raft.Append))+len(leader.replies(raft.AppendReply)) == 0, "and should have said nothing of its log")
		})
	}
}

// A store without a cache still holds the entry that its failed write should have replaced.
func TestNothingIsAppliedFromAStorageThatHasFailed(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	s.receiveAppend(1, 1, 0, 0, 0, commands(1, 1, "superseded")...)
	s.Fail(raft.StorageFailed)
	s.receiveAppend(2, 2, 0, 0, 1, commands(1, 2, "committed")...)
	tc.check(s.node().Commit() == 1 && len(s.machine) == 0, "it has committed %d, and applied %q", s.node().Commit(), s.machine)
}

// The driver learns of the failure only at its next step.
func TestAReadErrorDoesNotSendTheMachineBackToAnOlderSnapshot(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	s.receiveAppend(1, 1, 0, 0, 1, commands(1, 1, "applied", "next")...)
	s.driver.Receive(&raft.Message{Kind: raft.Append, Cluster: clusterID, From: memberOf(1), To: s.member, Term: 1, Index: 2, Last: 2, LogTerm: 1, Commit: 2}, nil)
	s.unreadable = true
	count, snapshot := s.driver.Next(make([]raft.Entry, 1))
	tc.check(s.applied == 1 && s.node().Commit() == 2, "it has applied %d of %d", s.applied, s.node().Commit())
	tc.check(count == 0 && snapshot == nil, "Next returns %d entries and the snapshot %+v", count, snapshot)
}

// A sync that is retried may succeed, although the failed sync has lost the data.
func TestAFailureThatIsReportedOnlyOnceStopsTheNode(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	s.failsOnce = true
	s.receiveAppend(1, 1, 0, 0, 1, commands(1, 1, "lost")...)
	tc.check(s.node().Stopped() == raft.StorageFailed && len(s.machine) == 0, "it is %v, and has applied %q", s.node().Role(), s.machine)
}

// If too many messages wait for the disk, the driver keeps the newest acknowledgements, because they imply the older
// acknowledgements.
func TestTheNewestAcknowledgementsAreHeldWhenTheDiskIsSlow(t *testing.T) {
	const many = 200 // more than a driver holds
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	s.slow = true
	for index := raft.Index(1); index <= many; index++ {
		s.receiveAppend(1, 1, index-1, min(raft.Term(index-1), 1), 0, commands(index, 1, "x")...)
	}
	s.expectNone(raft.AppendReply)
	s.persist()
	sent := s.replies(raft.AppendReply)
	tc.check(len(sent) > 0 && len(sent) < many, "%d acknowledgements were held", len(sent))
	tc.check(sent[len(sent)-1].Index == many, "the last should be of entry %d: %s", many, sent[len(sent)-1])
}

func TestAServerThatIsRestartedAfterAFailureSendsMessagesAtOnce(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	s.Fail(raft.StorageFailed)
	s.driver.Wake()
	s.restart()
	s.receive(raft.Message{Kind: raft.PreVote, From: memberOf(2), Term: 9, Index: 9, LogTerm: 8})
	s.reply(raft.PreVoteReply)
}

// The simplest transport within one process calls the peer's Receive from Send.
func TestATransportMayCallThePeerWhileItSends(t *testing.T) {
	if raft.MaxMembers < 16 {
		t.Skip("a board has one server")
	}
	tc := newTestCluster(t, 3)
	tc.sent = func(p *packet) {
		tc.inFlight = nil
		to := tc.server(p.To.ID)
		to.driver.Receive(&p.Message, &raft.Payload{Entries: p.entries, Snapshot: p.snapshot, Chunk: p.chunk})
	}
	tc.advance(3 * timeout)
	leader := tc.server(1)
	tc.check(leader.node().Role() == raft.Leader, "server 1 should lead")
	for range 20 {
		leader.propose("x")
	}
	tc.advance(3 * heartbeat)
	for _, s := range tc.servers {
		tc.check(s.node().Commit() == leader.node().Last(), "server %d should have everything", s.member.ID)
	}
}

func TestAProposalKeepsItsTermThoughTheLeaderIsDeposedWhileItSends(t *testing.T) {
	if raft.MaxMembers < 16 {
		t.Skip("a board has one server")
	}
	tc := newTestCluster(t, 3)
	old := tc.elect(1)
	oldTerm := old.node().Term()
	tc.server(2).receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(3), Term: oldTerm + 1})
	tc.sent = func(p *packet) {
		if p.From.ID == 1 && p.Term < old.node().Term() {
			t.Errorf("a deposed leader sends %s", p)
		}
		tc.inFlight = nil
		tc.server(p.To.ID).driver.Receive(&p.Message, &raft.Payload{Entries: p.entries})
	}
	_, term, refusal := old.driver.Propose([]raft.Entry{{Data: []byte("x")}})
	tc.check(old.node().Term() == oldTerm+1, "the reply should have raised the term, which is %d", old.node().Term())
	tc.check(refusal.Code == raft.OK && term == oldTerm, "the proposal of term %d is reported with term %d and %v", oldTerm, term, refusal)
}

// A transport whose queue is full delivers older messages before it copies the new message.
func TestAMessageKeepsItsPayloadThoughItsSenderReceivesWhileItSends(t *testing.T) {
	if raft.MaxMembers < 16 {
		t.Skip("a board has one server")
	}
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.propose("a")
	tc.deliver(kind(raft.Append))
	replies := tc.inFlight
	tc.inFlight = nil
	leader.beforeNextSend = func() {
		for _, reply := range replies {
			leader.driver.Receive(&reply.Message, nil)
		}
		tc.check(len(tc.inFlight) > 0, "the replies should have made the leader send")
		tc.inFlight = nil
	}
	leader.propose("b")
	sent := tc.inFlight[0]
	tc.check(sent.Last == leader.node().Last() && len(sent.entries) == 1 && string(sent.entries[0].Data) == "b", "it sends %s with %v", sent, sent.entries)
}

func TestALeaderThatIsDeposedWhileItSendsPassesOnNoEntriesOfItsSuccessor(t *testing.T) {
	if raft.MaxMembers < 16 {
		t.Skip("a board has one server")
	}
	tc := newTestCluster(t, 3)
	old := tc.elect(1)
	term, last := old.node().Term(), old.node().Last()
	old.beforeNextSend = func() { old.receiveAppend(3, term+1, last, term, last, commands(last+1, term+1, "y")...) }
	old.tryPropose("x")
	tc.check(old.node().Term() == term+1, "it should have been deposed")
	tc.deliver(func(p *packet) bool { return p.To.ID == 2 })
	other := tc.server(2).node()
	tc.check(other.Role() == raft.Follower && other.Last() == last, "server 2 is %v, and has entries up to %d", other.Role(), other.Last())
}

func TestALeaderWhoseStorageFailsWhileItSendsReadsNoEntriesFromIt(t *testing.T) {
	if raft.MaxMembers < 16 {
		t.Skip("a board has one server")
	}
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	tc.inFlight = nil
	leader.beforeNextSend = func() {
		leader.Fail(raft.StorageFailed)
		leader.receive(raft.Message{Kind: raft.PreVote, From: memberOf(2), Term: 1})
	}
	leader.tryPropose("x")
	tc.check(leader.node().Stopped() == raft.StorageFailed, "it should have stopped")
	leader.expectNone(raft.Append)
}

func TestOnABoardAReceiveInsideSendStopsTheProgram(t *testing.T) {
	if raft.MaxMembers >= 16 {
		t.Skip("a server handles it")
	}
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.beforeNextSend = func() {
		leader.receive(raft.Message{Kind: raft.HeartbeatReply, From: memberOf(2), Term: leader.node().Term()})
	}
	defer func() {
		said, _ := recover().(string)
		tc.check(strings.Contains(said, "must not call Receive"), "the driver says %q", said)
	}()
	leader.tryPropose("x")
}

// With asynchronous storage, the message that is being sent is still in the queue of held messages.
func TestAHeldMessageIsSentOnceThroughATransportThatCallsThePeer(t *testing.T) {
	if raft.MaxMembers < 16 {
		t.Skip("a board has one server")
	}
	tc := newTestCluster(t, 3)
	s := tc.server(1)
	tc.advance(timeout)
	s.slow = true
	tc.deliver(kind(raft.PreVote))
	tc.deliver(kind(raft.PreVoteReply)) // The server becomes a candidate, whose requests wait for its disk.
	requests := map[raft.ID]int{}
	tc.sent = func(p *packet) {
		if p.Kind == raft.Vote {
			if requests[p.To.ID]++; requests[p.To.ID] > 1 {
				t.Fatalf("sent again: %s", p)
			}
		}
		tc.inFlight = nil
		tc.server(p.To.ID).driver.Receive(&p.Message, &raft.Payload{Entries: p.entries})
	}
	s.persist()
	if role := s.driver.Node().Role(); role != raft.Leader {
		t.Errorf("after the requests %v the candidate is %v", requests, role)
	}
}

func TestAFullQueueOfHeldMessagesDropsOnlySupersededAcknowledgementsAndNewMessages(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	s.slow = true
	others := func(term raft.Term) {
		s.receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(1), Term: term})
		s.receiveAppend(1, term, 999, 1, 0)
	}
	s.receiveAppend(1, 1, 0, 0, 0, commands(1, 1, "x")...)
	others(2)
	for index := raft.Index(2); index <= 100; index++ {
		s.receiveAppend(1, 2, index-1, min(raft.Term(index-1), 2), 0, commands(index, 2, "x")...)
	}
	others(2)
	s.persist()
	sent := tc.inFlight
	tc.check(len(sent) > 3 && sent[0].Term == 1 && sent[1].Kind == raft.HeartbeatReply && sent[2].Reject, "it sends %v", sent)
	for i, p := range sent[3:] {
		tc.check(p.Kind == raft.AppendReply && int(p.Index) == 100-len(sent)+4+i, "it sends %v", sent)
	}
}

func TestAStoppedServerDropsTheMessagesThatItHolds(t *testing.T) {
	for name, stop := range map[string]func(*server){
		"its storage fails": func(s *server) { s.completeAll(); s.Fail(raft.StorageFailed); s.driver.Wake() },
		"it has diverged":   func(s *server) { s.receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(2), Term: 1}) },
	} {
		tc := newTestCluster(t, 3)
		s := tc.server(3)
		s.slow = true
		s.receiveAppend(1, 1, 0, 0, 0, commands(1, 1, "x")...)
		stop(s)
		held := s.driver.Fields(new(fieldRecorder))
		tc.check(s.node().Role() == raft.Stopped && len(held)+len(tc.inFlight) == 0, "%s: it holds %v, and has sent %v", name, held, tc.inFlight)
	}
}

func TestMessagesThatArriveWhileOneIsSentDisplaceNoOther(t *testing.T) {
	if raft.MaxMembers < 16 {
		t.Skip("a board has one server")
	}
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	tc.sent = func(*packet) {
		tc.sent = nil
		for range 2 {
			leader.receive(raft.Message{Kind: raft.VoteReply, From: memberOf(2), Term: 1})
		}
	}
	tc.advance(heartbeat)
	tc.check(len(leader.replies(raft.Heartbeat)) == 2, "a follower gets no heartbeat")
}

func TestASnapshotIsCheckedThoughAMessageArrivesWhileAHeldOneIsSent(t *testing.T) {
	if raft.MaxMembers < 16 {
		t.Skip("a board has one server")
	}
	tc := newTestCluster(t, 3)
	s, beat := tc.server(3), raft.Message{Kind: raft.Heartbeat, From: memberOf(2), Term: 2}
	s.slow = true
	s.receive(beat)
	s.completeAll()
	tc.sent = func(*packet) {
		tc.sent = nil
		stale := validPackets()[raft.SnapshotChunk]
		stale.Term, stale.LogTerm, stale.snapshot.Term = 1, 1, 1
		tc.deliverTo(s, stale)
	}
	tc.deliverTo(s, wholeSnapshot())
	tc.check(s.applied == 9, "the snapshot is not installed")
}

func TestEntriesCountAsDurableAsTheirWritesCompleteHoweverManyWaitAndAcrossAStart(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	s.receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(1), Term: 1})
	s.slow = true
	for index := raft.Index(1); index <= 20; index++ {
		s.receiveAppend(1, 1, index-1, min(raft.Term(index-1), 1), 0, commands(index, 1, "x")...)
	}
	s.Complete(s.Pending()[0])
	s.driver.Wake()
	tc.check(s.node().Durable() == 1, "after the first write")
	tc.start(s)
	tc.check(s.node().Durable() <= 1, "after a start with pending writes")
	s.persist()
	tc.check(s.node().Durable() == 20, "after all writes")
}

func TestEveryServerKeepsUpWhetherTheTransportCallsThePeerOrQueues(t *testing.T) {
	for _, transport := range []string{"direct", "queued"} {
		for _, c := range []struct {
			name   string
			voters int
			event  func(tc *testCluster, leader *server)
		}{
			{"leadership is transferred among seven", 7, func(_ *testCluster, leader *server) { leader.driver.Transfer(memberOf(7)) }},
			{"two learners are added", 3, func(tc *testCluster, leader *server) { tc.addLearners(leader, 4, 5) }},
			{"a follower needs a snapshot", 5, func(tc *testCluster, leader *server) {
				tc.crash(2)
				tc.checkWritable(cutOff())
				leader.snapshotAt(leader.applied)
				tc.start(tc.server(2))
			}},
		} {
			t.Run(transport+"/"+c.name, func(t *testing.T) {
				tc := newTestCluster(t, c.voters)
				if transport == "direct" {
					if raft.MaxMembers < 16 {
						t.Skip("a board has one server")
					}
					tc.sent = func(*packet) { tc.deliver(cutOff()) }
				}
				tc.run(3 * timeout)
				c.event(tc, tc.checkWritable(cutOff()))
				tc.run(timeout)
				leader := tc.checkWritable(cutOff())
				tc.checkAllHaveApplied(leader.node().Last())
			})
		}
	}
}
