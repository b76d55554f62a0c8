package raft_test

import (
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// §3.6.2, Figure 3.7
func TestALeaderCommitsEntriesOfEarlierTermsOnlyAlongWithOneOfItsOwn(t *testing.T) {
	tc := newTestCluster(t, 3)
	for _, s := range tc.servers[:2] { // both have an entry of term 2 that is not known to be committed
		s.receiveAppend(3, 2, 0, 0, 0, commands(1, 2, "x")...)
	}
	tc.inFlight = nil
	leader := tc.winAmong(1, cutOff(3))
	tc.inFlight = nil
	leader.receive(raft.Message{Kind: raft.AppendReply, From: memberOf(2), Term: 3, Index: 1})
	tc.check(leader.node().Commit() == 0, "that a majority has entry 1 should not commit it")
	leader.receive(raft.Message{Kind: raft.AppendReply, From: memberOf(2), Term: 3, Index: 2})
	tc.check(leader.node().Commit() == 2, "that a majority has the leader's no-op should commit both")
}

// §6.4
func TestANewLeaderAppendsANoOp(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	term, entry, _, ok := leader.Header(1)
	tc.check(ok && term == 1 && entry == raft.NoOp, "entry 1 should be a no-op of term 1")
}

// §3.5
func TestAFollowerLearnsTheCommitIndexOnlyAsFarAsItsLogAgrees(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	s.receiveAppend(1, 1, 0, 0, 0, commands(1, 1, "a", "b", "c")...)
	s.receiveAppend(2, 2, 0, 0, 9, commands(1, 1, "a")...)
	tc.check(s.node().Commit() == 1, "only entry 1 is known to agree")
}

func TestTheCommitIndexNeverFalls(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.propose("x")
	tc.run(heartbeat)
	s := tc.server(2)
	commit := s.node().Commit()
	s.receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(1), Term: 1, Round: 1})
	tc.check(s.node().Commit() == commit, "a heartbeat that comes late should not take commit back")
}

// §10.2.1: a leader may commit an entry before its own copy is durable.
func TestAQuorumWithoutTheLeadersOwnDiskCommits(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.slow = true
	index, _ := leader.propose("x")
	tc.run(2 * heartbeat)
	tc.check(leader.node().Commit() == index && leader.node().Durable() < index, "two followers are a quorum")
}

func TestAProposalIsCommittedWhenItsTermIsAtItsIndex(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	index, term := leader.propose("x")
	tc.check(leader.node().Fate(index, term) == raft.Pending, "not yet")
	tc.run(heartbeat)
	for _, s := range tc.servers {
		if s.node().Commit() >= index {
			tc.check(s.node().Fate(index, term) == raft.Committed, "at server %d", s.member.ID)
		}
	}
}

// §3.6: an entry that was removed from one log may still be committed from another log.
func TestAProposalIsSupersededOnlyWhenAnotherEntryIsCommittedInItsPlace(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	index, term := leader.propose("x")
	tc.inFlight = nil
	leader.receiveAppend(2, 2, index-1, term, 0, commands(index, 2, "y")...)
	tc.check(leader.node().Fate(index, term) == raft.Pending, "that it was removed here should not decide its fate")
	leader.receiveAppend(2, 2, index, 2, index)
	tc.check(leader.node().Fate(index, term) == raft.Superseded, "that another entry is committed there should")
	tc.check(leader.node().Fate(index, 2) == raft.Committed, "and that one is")
}

func TestAProposalsFateIsUnknownOnceItsIndexIsCompacted(t *testing.T) {
	tc := newTestCluster(t, 1)
	s := tc.server(1)
	tc.run(timeout)
	index, term := s.propose("x")
	s.propose("y")
	s.snapshotAt(s.node().Commit())
	tc.check(s.node().Fate(index, term) == raft.Unknown, "entry %d was compacted", index)
}

func TestARefusedProposalIsNeverCommitted(t *testing.T) {
	tc := newTestCluster(t, 3)
	follower := tc.server(2)
	for range 2 { // before the first election, and after it
		index, term, refusal := follower.driver.Propose([]raft.Entry{{Data: []byte("x")}})
		tc.check(refusal.Code != raft.OK, "only a leader accepts proposals")
		tc.check(follower.node().Fate(index, term) != raft.Committed, "index %d, term %d", index, term)
		tc.run(heartbeat)
		if term == 0 {
			tc.elect(1)
		}
	}
}

// The leader refuses proposals at the limit on uncommitted bytes, and must count those bytes correctly.
func TestALeaderRefusesProposalsBeyondItsUncommittedBytes(t *testing.T) {
	tc := newTestCluster(t, 3, func(l *testCluster) {
		l.settings.MaxMessageBytes, l.settings.MaxInflightBytes, l.settings.MaxUncommittedBytes = 10, 10, 30
	})
	leader := tc.elect(1)
	for round := range 4 {
		for range 3 {
			leader.propose("0123456789")
		}
		_, _, refusal := leader.tryPropose("!")
		tc.check(refusal.Code == raft.TooMuchUncommitted, "round %d: got %v", round, refusal)
		tc.run(4 * heartbeat)
	}
	tc.check(len(leader.machine) == 12, "what was taken should be applied, %d commands are", len(leader.machine))
}

func TestOnlyALeaderTakesProposals(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	_, _, refusal := tc.server(2).tryPropose("x")
	tc.check(refusal.Code == raft.NotLeader && refusal.Node == 1, "got %v", refusal)
	_, _, refusal = leader.driver.Propose(make([]raft.Entry, raft.MaxBatch+1))
	tc.check(refusal.Code == raft.TooLarge, "got %v", refusal)
	_, _, refusal = leader.driver.Propose(nil)
	tc.check(refusal.Code == raft.TooLarge, "got %v", refusal)
	_, _, refusal = leader.tryPropose(string(make([]byte, tc.settings.MaxMessageBytes+1)))
	tc.check(refusal.Code == raft.TooLarge, "got %v", refusal)
}

// The uncommitted entries that a new leader finds in its log count towards the limit, with or without a restart.
func TestALeaderCountsTheUncommittedBytesThatItInherits(t *testing.T) {
	for _, restarted := range []bool{false, true} {
		tc := newTestCluster(t, 3, func(l *testCluster) {
			l.settings.MaxMessageBytes, l.settings.MaxInflightBytes, l.settings.MaxUncommittedBytes = 10, 10, 30
		})
		s := tc.server(1)
		s.receiveAppend(2, 1, 0, 0, 0, commands(1, 1, "0123456789", "0123456789")...)
		if restarted {
			s.restart()
		}
		tc.inFlight = nil
		leader := tc.winAmong(1, cutOff(3))
		leader.propose("0123456789")
		_, _, refusal := leader.tryPropose("!")
		tc.check(refusal.Code == raft.TooMuchUncommitted, "restarted is %v: got %v", restarted, refusal)
		tc.run(4 * heartbeat)
		leader.propose("!")
	}
}
