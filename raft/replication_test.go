package raft_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// §3.5
func TestACommittedEntryIsAppliedByAll(t *testing.T) {
	tc := newTestCluster(t, 5)
	leader := tc.elect(2)
	leader.propose("x")
	leader.propose("y")
	tc.run(2 * heartbeat)
	for _, s := range tc.servers {
		tc.check(slices.Equal(s.machine, []string{"x", "y"}), "server %d has applied %q", s.member.ID, s.machine)
	}
}

// §3.5: "If an existing entry conflicts with a new one (same index but different terms), delete the existing entry and
// all that follow it". Nothing else may truncate the log.
func TestEntriesAreRemovedOnlyWhereTheyConflict(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	s.receiveAppend(1, 1, 0, 0, 0, commands(1, 1, "a", "b", "c")...)
	s.reply(raft.AppendReply)
	s.receiveAppend(1, 1, 0, 0, 0, commands(1, 1, "a")...)
	tc.check(s.reply(raft.AppendReply).Index == 1, "a delayed Append says what it says")
	tc.check(s.node().Last() == 3, "and removes nothing that follows it")
	s.receiveAppend(1, 1, 1, 1, 0)
	tc.check(s.node().Last() == 3, "neither does an empty one")
	s.receiveAppend(2, 2, 1, 1, 0, commands(2, 2, "B")...)
	tc.check(s.node().Last() == 2, "an entry of another term removes what it contradicts, and all that follows")
}

// §3.5
func TestAnAppendThatFailsTheConsistencyCheckIsRejectedWithAHint(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	s.receiveAppend(1, 1, 0, 0, 0, commands(1, 1, "a", "b")...)
	s.reply(raft.AppendReply)
	s.receiveAppend(2, 4, 5, 3, 0, commands(6, 4, "f")...)
	r := s.reply(raft.AppendReply)
	tc.check(r.Reject && r.Index == 5 && r.Last == 2 && r.LogTerm == 1, "got %s", r)
	s.receiveAppend(2, 4, 2, 3, 0, commands(3, 4, "c")...)
	r = s.reply(raft.AppendReply)
	tc.check(r.Reject && r.Index == 2 && s.node().Last() == 2, "got %s", r)
}

// §3.5, p. 21
func TestALeaderBacksUpOverWholeConflictingTerms(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	next := raft.Index(1)
	for term := raft.Term(1); term <= 6; term++ { // thirty entries that no other server has
		s.receiveAppend(2, term, next-1, term-1, 0, commands(next, term, "a", "b", "c", "d", "e")...)
		next += 5
	}
	tc.inFlight = nil
	leader := tc.server(1)
	leader.receive(raft.Message{Kind: raft.AppendReply, Reject: true, From: memberOf(2), Term: 6})
	rejections := 0
	tc.sent = func(p *packet) {
		if p.Kind == raft.AppendReply && p.Reject && p.From.ID == 3 {
			rejections++
		}
	}
	tc.winAmong(1, cutOff(3))
	for range 5 {
		leader.propose("z")
	}
	tc.run(5 * heartbeat)
	tc.check(s.node().Last() == leader.node().Last() && s.node().Commit() == leader.node().Commit(), "the logs should agree")
	tc.check(rejections <= 3, "it took %d rejections to go back over 30 entries of 6 terms", rejections)
}

// §3.5, p. 22: the match index covers only the entries of the Append, and not any later entries that the follower has.
func TestAFollowerAcknowledgesNoEntriesBeyondThoseOfTheAppend(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	s.receiveAppend(1, 1, 0, 0, 0, commands(1, 1, "a", "b", "old", "old")...)
	s.reply(raft.AppendReply)
	s.receiveAppend(2, 2, 1, 1, 0, commands(2, 1, "b")...)
	tc.check(s.reply(raft.AppendReply).Index == 2, "entries 3 and 4 may differ from the leader's")
	s.receiveAppend(2, 2, 1, 1, 4)
	tc.check(s.reply(raft.AppendReply).Index == 1, "a probe without entries only says that the one before agrees")
	tc.check(s.node().Commit() <= 2, "and commits nothing beyond what agrees")
}

// §3.5: this is the situation of the previous test, as the leader sees it.
func TestALeaderReplacesAFollowersEntriesFromAnOlderLeaderInsteadOfCommittingThem(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	s.receiveAppend(2, 1, 0, 0, 0, commands(1, 1, "old", "old", "old", "old")...)
	tc.inFlight = nil
	for _, id := range []raft.ID{1, 2} {
		tc.server(id).receive(raft.Message{Kind: raft.AppendReply, Reject: true, From: memberOf(3), Term: 1})
	}
	leader := tc.winAmong(1, cutOff(3))
	for _, command := range []string{"p", "q"} {
		leader.propose(command)
	}
	tc.deliverWhere(cutOff(2))
	tc.run(3 * heartbeat)
	tc.check(s.node().Last() == leader.node().Last(), "the old entries should be gone")
	tc.check(slices.Equal(s.machine, []string{"p", "q"}), "server 3 has applied %q", s.machine)
}

// §3.8
func TestAFollowerAcknowledgesEntriesOnlyWhenTheyAreDurable(t *testing.T) {
	tc := newTestCluster(t, 3)
	tc.elect(1)
	s := tc.server(3)
	s.slow = true
	tc.server(1).propose("x")
	tc.deliver(kind(raft.Append, 3))
	s.expectNone(raft.AppendReply)
	s.persist()
	tc.check(s.reply(raft.AppendReply).Index == s.node().Last(), "then it should")
}

// While the write of an entry is pending, an entry with the same index and another term replaces it.
func TestTheCompletionOfAnOlderWriteDoesNotMakeANewerEntryDurable(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	s.receiveAppend(1, 1, 0, 0, 0)
	tc.inFlight = nil
	s.slow = true
	s.receiveAppend(1, 1, 0, 0, 0, commands(1, 1, "a", "b")...)
	older := slices.Clone(s.Pending())
	s.receiveAppend(2, 2, 0, 0, 0, commands(1, 2, "A", "B")...)
	for _, number := range older {
		s.Complete(number)
	}
	s.driver.Wake()
	tc.check(s.node().Durable() == 0, "of the present log nothing is durable")
	for _, p := range s.replies(raft.AppendReply) { // These replies were true of the log as it was in term 1.
		tc.check(p.Term == 1, "%s leaves too early", p)
	}
	s.persist()
	tc.check(s.reply(raft.AppendReply).Index == 2 && s.node().Durable() == 2, "now it is")
}

// §10.2.1
func TestALeaderDoesNotCommitByItsOwnOlderWrite(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.slow = true
	index, _ := leader.propose("x")
	older := slices.Clone(leader.Pending())
	leader.propose("y")
	tc.deliver(kind(raft.Append, 2))
	tc.deliver(kind(raft.AppendReply, 1))
	tc.check(leader.node().Commit() < index, "one follower and a pending write are no quorum")
	leader.Complete(older[0])
	leader.driver.Wake()
	tc.check(leader.node().Commit() == index, "with its own write entry %d is", index)
}

func TestCompletionsOutOfOrderMakeOnlyAPrefixDurable(t *testing.T) {
	tc := newTestCluster(t, 1)
	s := tc.server(1)
	tc.run(timeout)
	s.slow = true
	s.propose("a")
	s.propose("b")
	pending := slices.Clone(s.Pending())
	before := s.node().Commit()
	s.Complete(pending[1])
	s.driver.Wake()
	tc.check(s.node().Commit() == before, "the second write alone commits nothing")
	s.Complete(pending[0])
	s.driver.Wake()
	tc.check(s.node().Commit() == before+2, "both do")
}

// §10.2.1
func TestALeaderSendsManyAppendsWithoutWaiting(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	for range 3 {
		leader.propose("x")
	}
	sent := tc.take(kind(raft.Append, 2))
	tc.check(len(sent) == 3, "%d Appends are in flight, want 3", len(sent))
	tc.take(kind(raft.Append, 3))
	for _, late := range slices.Backward(sent) { // in the wrong order
		tc.deliverPacket(late)
	}
	tc.run(3 * heartbeat)
	for _, s := range tc.servers {
		tc.check(len(s.machine) == 3, "all should arrive in the end")
	}
}

func TestALeaderBoundsWhatIsInFlight(t *testing.T) {
	tc := newTestCluster(t, 3, func(l *testCluster) {
		l.settings.MaxMessageBytes, l.settings.MaxInflightBytes = 10, 20
	})
	leader := tc.elect(1)
	for range 8 {
		leader.propose("0123456789")
	}
	bytes := uint32(0)
	for _, p := range tc.take(kind(raft.Append, 2)) {
		bytes += p.Bytes
	}
	tc.check(bytes == 20, "%d bytes are in flight, want 20", bytes)
}

// Duplicated or delayed acknowledgements must not undo the leader's progress.
func TestAnOldAcknowledgementMovesNothingBack(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	index, _ := leader.propose("x")
	tc.run(heartbeat)
	leader.receive(raft.Message{Kind: raft.AppendReply, From: memberOf(2), Term: 1, Index: 1})
	leader.receive(raft.Message{Kind: raft.AppendReply, Reject: true, From: memberOf(2), Term: 1, Index: 1})
	tc.check(leader.node().Match(1) == index, "the match index should stay at %d, it is %d", index, leader.node().Match(1))
}

func TestAnAcknowledgementBeyondTheLogIsRefused(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	refusal := leader.receive(raft.Message{Kind: raft.AppendReply, From: memberOf(2), Term: 1, Index: 99})
	tc.check(refusal.Code == raft.Diverged, "got %v", refusal)
}

func TestAConflictAtOrBelowTheCommitIndexIsRefusedWithNothingWritten(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	s.receiveAppend(1, 1, 0, 0, 2, commands(1, 1, "a", "b")...)
	var before, after raft.Stored
	s.Stored(&before)
	refusal := s.receiveAppend(2, 2, 1, 1, 0, commands(2, 2, "B")...)
	s.Stored(&after)
	tc.check(refusal.Code == raft.Diverged && s.node().Stopped() == raft.Diverged, "got %v", refusal)
	tc.check(before == after, "the store has changed from %+v to %+v", before, after)
}

func TestAFollowerWithoutRoomAnswersFullAndIsSentNoMoreUntilItHasRoom(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	s := tc.server(3)
	s.full = true
	leader.propose("x")
	tc.run(3 * heartbeat)
	tc.check(s.node().Last() == 1 && s.node().Role() == raft.Follower, "the entry should not fit")
	full, appends := 0, 0
	tc.sent = func(p *packet) {
		if p.From.ID == 3 && p.Full {
			full++
		}
		if p.To.ID == 3 && p.Kind == raft.Append && p.Last > p.Index {
			appends++
		}
	}
	tc.run(5 * heartbeat)
	tc.check(full > 0 && appends == 0, "%d answers were Full and %d Appends were sent meanwhile", full, appends)
	s.full = false
	tc.run(5 * heartbeat)
	tc.check(len(s.machine) == 1, "with room it should catch up")
}

// A leader whose own disk hangs transfers its leadership.
func TestALeaderWhoseDiskHangsHandsOver(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.slow = true
	leader.propose("x")
	tc.run(2 * timeout)
	tc.check(leader.node().Leader() != memberOf(1), "another server should lead")
}

// §3.5, Log Matching: if a follower's last entry is from the leader's term, its log matches the leader's up to that
// entry. A heartbeat reply can then serve as an acknowledgement.
func TestAHeartbeatReplyAcknowledgesDurableEntriesIfTheLogIsAPrefixOfTheLeaders(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	index, _ := leader.propose("x")
	tc.runWhere(3*heartbeat, func(p *packet) bool { return p.Kind != raft.AppendReply })
	tc.check(leader.node().Commit() == index, "entry %d should be committed", index)
}

func TestAHeartbeatReplyAcknowledgesNothingIfTheLogMayDifferFromTheLeaders(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.winAmong(1, func(*packet) bool { return true })
	tc.inFlight = nil
	for _, id := range []raft.ID{2, 3} {
		leader.receive(raft.Message{Kind: raft.HeartbeatReply, From: memberOf(id), Term: 1, Index: 1, Last: 1, LogTerm: 0})
	}
	tc.check(leader.node().Commit() == 0, "what is of another term proves nothing")
}

func TestEntriesThatWaitForAFollowersDiskAreNotSentAgain(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	s := tc.server(3)
	s.slow = true
	leader.propose("x")
	tc.run(heartbeat / 2)
	resent := 0
	tc.sent = func(p *packet) {
		if p.Kind == raft.Append && p.To.ID == 3 && p.Last > p.Index {
			resent++
		}
	}
	tc.run(5 * heartbeat)
	tc.check(resent == 0, "the entry was sent again %d times", resent)
	s.slow = false
	s.persist()
	tc.run(2 * heartbeat)
	tc.check(leader.node().Match(2) == leader.node().Last(), "it should be acknowledged in the end")
}

// A duplicated rejection carries no new information, so it must not start a new attempt.
func TestALateRejectionDoesNotInterruptALaterAttempt(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	var rejection *packet
	tc.sent = func(p *packet) {
		if p.Kind == raft.AppendReply && p.Reject && rejection == nil {
			rejection = p
		}
	}
	leader.propose("lost")
	tc.deliverWhere(cutOff(3))
	leader.propose("early")
	tc.run(3 * heartbeat)
	tc.check(rejection != nil, "server 3 should have rejected what does not follow")
	leader.propose("y")
	before := len(tc.inFlight)
	tc.deliverPacket(rejection)
	tc.deliverPacket(rejection)
	tc.check(len(tc.inFlight) == before, "a late rejection set off %v", tc.inFlight[before:])
}

// Reads begin heartbeat rounds of their own. Those rounds must not postpone the leader's periodic check of its disk.
func TestReadsDoNotKeepALeaderFromNoticingThatItsDiskHangs(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.slow = true
	leader.propose("x")
	for end := tc.now + 2*timeout; tc.now < end && leader.node().Role() == raft.Leader; {
		leader.read(raft.Linearizable)
		tc.run(heartbeat / 2)
	}
	tc.check(leader.node().Role() != raft.Leader, "server 1 should have handed over")
}

// Input that stops a node with Diverged must not change the storage.
func TestInputThatNoCorrectPeerCanSendStopsTheServerWithNothingWritten(t *testing.T) {
	bad := configurationOf(3)
	bad.Voters = 0
	change := raft.Entry{Index: 5, Term: 3, Kind: raft.ConfigurationChange, Configuration: &bad}
	for _, c := range []struct {
		name string
		give func(s *server) raft.Refusal
	}{
		{"an entry that is committed here in another term", func(s *server) raft.Refusal {
			return s.receiveAppend(2, 3, 1, 1, 0, commands(2, 3, "x", "y", "z")...)
		}},
		{"a late Append of such an entry", func(s *server) raft.Refusal {
			return s.receiveAppend(2, 3, 1, 1, 0, commands(2, 3, "x")...)
		}},
		{"entries after one that is committed here in another term", func(s *server) raft.Refusal {
			return s.receiveAppend(2, 3, 3, 1, 0, commands(4, 3, "x")...)
		}},
		{"a late Append after such an entry", func(s *server) raft.Refusal {
			return s.receiveAppend(2, 3, 3, 3, 0)
		}},
		{"a commit index beyond the log", func(s *server) raft.Refusal {
			return s.receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(2), Term: 3, Commit: 9})
		}},
		{"an empty configuration", func(s *server) raft.Refusal {
			return s.receiveAppend(2, 3, 4, 2, 0, change)
		}},
		{"terms that fall along the entries", func(s *server) raft.Refusal {
			return s.receiveAppend(2, 3, 4, 2, 0, commands(5, 1, "x")...)
		}},
		{"entries of a term that is yet to come", func(s *server) raft.Refusal {
			return s.receiveAppend(2, 3, 4, 2, 0, commands(5, 4, "x")...)
		}},
		{"a candidate that already has entries of its term", func(s *server) raft.Refusal {
			return s.receive(raft.Message{Kind: raft.Vote, From: memberOf(2), Term: 3, Index: 9, LogTerm: 3})
		}},
		{"a message from itself", func(s *server) raft.Refusal {
			return s.receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(3), Term: 3})
		}},
		{"a message of no term", func(s *server) raft.Refusal {
			return s.receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(2)})
		}},
		{"an Append without its entries", func(s *server) raft.Refusal {
			return s.receive(raft.Message{Kind: raft.Append, From: memberOf(2), Term: 3, Index: 4, LogTerm: 2, Last: 5, EntryTerm: 3})
		}},
		{"a chunk without its snapshot", func(s *server) raft.Refusal {
			return s.receive(raft.Message{Kind: raft.SnapshotChunk, From: memberOf(2), Term: 3, Index: 9, LogTerm: 2, Bytes: 1})
		}},
		{"an entry that is compacted here and was of another term", func(s *server) raft.Refusal {
			return s.receiveAppend(2, 3, 2, 1, 0, commands(3, 3, "x", "y")...)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			tc := newTestCluster(t, 3)
			s := tc.server(3)
			s.receiveAppend(1, 1, 0, 0, 2, commands(1, 1, "a", "b")...)
			s.receiveAppend(1, 2, 2, 1, 3, commands(3, 2, "c", "d")...)
			if strings.Contains(c.name, "compacted") {
				s.snapshotAt(3)
			}
			tc.inFlight = nil
			var before, after raft.Stored
			s.Stored(&before)
			refusal := c.give(s)
			s.Stored(&after)
			tc.check(refusal.Code == raft.Diverged && s.node().Stopped() == raft.Diverged, "got %v", refusal)
			tc.check(before == after, "the store has changed from %+v to %+v", before, after)
			tc.check(len(tc.inFlight) == 0, "it should say nothing, not %v", tc.inFlight)
		})
	}
}

// A follower can report entries that are not durable yet. If it then loses them in a crash, the leader must send them
// again.
func TestEntriesThatAFollowerReportedButLostInACrashAreSentAgain(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.winAmong(1, func(*packet) bool { return true })
	tc.server(3).crash()
	s := tc.server(2)
	s.slow = true
	tc.runWhere(3*heartbeat, cutOff(3))
	s.slow = false
	s.restart()
	tc.runWhere(5*timeout, cutOff(3))
	tc.check(leader.node().Commit() == leader.node().Last(), "the leader's no-op should be committed")
}

// The servers restart with a limit that is lower than the size of the entries in their logs.
func TestEntriesAboveALoweredMessageLimitAreStillSent(t *testing.T) {
	large := strings.Repeat("x", 500)
	for name, receiver := range map[string]func(*testCluster) *server{
		"by a former follower": func(tc *testCluster) *server {
			tc.start(tc.server(3))
			tc.elect(2)
			return tc.server(3)
		},
		"to a new learner": func(tc *testCluster) *server {
			tc.addLearners(tc.elect(1), 4)
			return tc.server(4)
		},
		"to repair a damaged entry": func(tc *testCluster) *server {
			s := tc.server(2)
			s.damaged, s.jitter = 3, 0 // With this jitter, the server asks server 1.
			s.restart()
			tc.run(3 * timeout)
			tc.check(s.repaired == large, "it has got %d bytes", len(s.repaired))
			return s
		},
	} {
		t.Run(name, func(t *testing.T) {
			tc := newTestCluster(t, 3)
			leader := tc.elect(1)
			tc.crash(3)
			commands := []string{"a", large, large, "b"}
			for _, command := range commands {
				leader.propose(command)
			}
			tc.run(heartbeat)
			tc.settings.MaxMessageBytes, tc.settings.MaxInflightBytes, tc.settings.MaxUncommittedBytes = 64, 64, 64
			leader.restart()
			tc.server(2).restart()
			s := receiver(tc)
			tc.run(3 * timeout)
			tc.checkWritable(cutOff())
			tc.check(slices.Equal(s.machine, append(commands, "w")), "it has applied %d commands", len(s.machine))
		})
	}
}
