package raft_test

import (
	"reflect"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// persistentState is what a server must not forget (§3.8).
type persistentState struct {
	self, vote         raft.Member
	term               raft.Term
	last, durable      raft.Index
	configuration      raft.Configuration
	configurationIndex raft.Index
	stored             raft.Stored
	log                []raft.Entry
}

func (s *storeServer) persistentState() persistentState {
	n := s.node()
	configuration, index := n.Configuration()
	r := persistentState{
		self: n.Self(), vote: n.Vote(), term: n.Term(), last: n.Last(), durable: n.Durable(),
		configuration: *configuration, configurationIndex: index,
	}
	s.Stored(&r.stored)
	for i := r.stored.Base + 1; i <= r.stored.Last; i++ {
		var into [1]raft.Entry
		if s.Entries(i, i, 1<<20, into[:]) != 1 {
			s.tc.t.Fatalf("entry %d is missing", i)
		}
		e := into[0]
		e.Data = append([]byte{}, e.Data...)
		if e.Configuration != nil {
			c := *e.Configuration
			e.Configuration = &c
		}
		r.log = append(r.log, e)
	}
	return r
}

// §3.8
func TestANodeRebuiltFromItsStorageContinuesExactly(t *testing.T) {
	onBothStores(t, func(t *testing.T, fresh func(uint32) syncStore) {
		tc := emptyTestCluster(t)
		s := newStoreServer(tc, fresh(64), 1, 3)
		check := func(stage string) {
			t.Helper()
			before, commit := s.persistentState(), s.node().Commit()
			s.Crash()
			s.start()
			if after := s.persistentState(); !reflect.DeepEqual(before, after) {
				t.Errorf("%s: before %+v, after %+v", stage, before, after)
			}
			if s.node().Role() != raft.Follower || s.node().Leader() != (raft.Member{}) {
				t.Errorf("%s: a node should start as a follower without a leader", stage)
			}
			if got := s.node().Commit(); got > commit || got < before.stored.Snapshot.Index || got < before.stored.HardState.Commit {
				t.Errorf("%s: commit %d after %d", stage, got, commit)
			}
		}
		check("founded")
		s.receive(raft.Message{Kind: raft.Append, From: memberOf(2), Term: 1}, commands(1, 1, "a", "b", "c")...)
		check("with a log")
		s.receive(raft.Message{Kind: raft.Append, From: memberOf(3), Term: 4, Index: 2, LogTerm: 1, Commit: 1}, commands(3, 4, "d")...)
		check("with an entry replaced")
		tc.now += 2 * timeout
		s.receive(raft.Message{Kind: raft.Vote, From: memberOf(2), Term: 6, Index: 9, LogTerm: 5})
		check("with a vote")
		if s.node().Vote() != memberOf(2) || s.node().Term() != 6 {
			t.Errorf("vote %v in term %d", s.node().Vote(), s.node().Term())
		}
		joint := membersOf([]raft.ID{1, 2, 4})
		joint.Outgoing = 3
		s.receive(raft.Message{Kind: raft.Append, From: memberOf(2), Term: 6, Index: 3, LogTerm: 4, Commit: 4},
			raft.Entry{Index: 4, Term: 6, Kind: raft.ConfigurationChange, Configuration: &joint})
		check("with a committed configuration")
		next := membersOf([]raft.ID{1, 2, 4})
		s.receive(raft.Message{Kind: raft.Append, From: memberOf(2), Term: 6, Index: 4, LogTerm: 6, Commit: 4},
			raft.Entry{Index: 5, Term: 6, Kind: raft.ConfigurationChange, Configuration: &next})
		check("with an uncommitted configuration")
		if c, index := s.node().Configuration(); *c != next || index != 5 {
			t.Errorf("the configuration is %v of entry %d", c, index)
		}
		s.receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(2), Term: 6, Commit: 4})
		s.snapshot(3)
		check("with a snapshot and a shorter log")
		s.receive(raft.Message{Kind: raft.Append, From: memberOf(4), Term: 7, Index: 4, LogTerm: 6, Commit: 4}, commands(5, 7, "e")...)
		check("with the configuration removed")
		if c, index := s.node().Configuration(); *c != joint || index != 4 {
			t.Errorf("the configuration is %v of entry %d", c, index)
		}
	})
}

// §4.1
func TestAVoteForANonMemberSurvivesARestartOnEitherStore(t *testing.T) {
	onBothStores(t, func(t *testing.T, fresh func(uint32) syncStore) {
		tc := emptyTestCluster(t)
		s := newStoreServer(tc, fresh(64), 3, 3)
		tc.now += timeout
		stranger := raft.Member{ID: 99, Incarnation: 7}
		s.receive(raft.Message{Kind: raft.Vote, From: stranger, Term: 5})
		s.Crash()
		s.start()
		if s.node().Vote() != stranger || s.node().Term() != 5 {
			t.Fatalf("the vote is %v in term %d", s.node().Vote(), s.node().Term())
		}
		tc.now += timeout
		tc.inFlight = nil
		s.receive(raft.Message{Kind: raft.Vote, From: memberOf(2), Term: 5})
		if len(tc.inFlight) != 1 || !tc.inFlight[0].Reject {
			t.Errorf("no other candidate should get the vote: %v", tc.inFlight)
		}
	})
}

// §3.8: a server that has forgotten its vote must not vote again.
func TestAServerWhoseStoreWasWipedDoesNotVote(t *testing.T) {
	tc := newTestCluster(t, 3)
	tc.elect(1)
	tc.server(2).crash()
	s := tc.server(3)
	s.crash()
	s.Wipe()
	refusal := s.driver.Start(&tc.settings, s, s, s)
	tc.check(refusal.Code == raft.EmptyStore, "got %v", refusal)
	s.member.Incarnation = 2
	refusal = new(raft.Driver).Join(s, &raft.Identity{Cluster: clusterID, Self: s.member})
	tc.check(refusal.Code == raft.OK, "got %v", refusal)
	tc.start(s)
	tc.run(2 * timeout)
	m := raft.Message{Kind: raft.Vote, From: memberOf(1), To: memberOf(3), Term: 9, Index: 9, LogTerm: 8}
	refusal = s.receive(m)
	tc.check(refusal.Code == raft.WrongMember, "got %v", refusal)
	s.expectNone(raft.VoteReply)
	tc.run(5 * timeout)
	tc.check(tc.server(1).node().Role() != raft.Leader, "server 1 should find no quorum")
	tc.check(s.node().Term() == 0 && s.node().Role() == raft.Follower, "server 3 should neither vote nor campaign")
}

// A running node drops committed term runs, and a restart must be able to drop them too. Otherwise no server could
// start after MaxTermRuns elections without a snapshot.
func TestManyElectionsDoNotPreventARestart(t *testing.T) {
	tc := newTestCluster(t, 3, func(l *testCluster) { l.entries = 1024 })
	tc.elect(1)
	for i := range raft.MaxTermRuns + 1 {
		from, to := tc.server(raft.ID(1+i%2)), memberOf(raft.ID(2-i%2))
		refusal := from.driver.Transfer(to)
		tc.check(refusal.Code == raft.OK, "transfer %d: %v", i, refusal)
		tc.run(3 * heartbeat)
	}
	for _, s := range tc.servers {
		tc.check(s.driver.WantsSnapshot(), "server %d should want a snapshot", s.member.ID)
		s.restart()
	}
	tc.elect(1)
}

// A crashingStore is a store that loses power just before a chosen write.
type crashingStore struct {
	syncStore
	writes int // the number of writes that still succeed
}

// A powerCut is the value with which a crashingStore panics.
type powerCut struct{}

func (f *crashingStore) Write(w *raft.Write) {
	if f.writes == 0 {
		panic(powerCut{})
	}
	f.writes--
	f.syncStore.Write(w)
}

// runUntilPowerCut runs a function until the power fails, and reports whether it did.
func (f *crashingStore) runUntilPowerCut(life func()) (failed bool) {
	defer func() {
		if r := recover(); r != nil {
			if _, ok := r.(powerCut); !ok {
				panic(r)
			}
			failed = true
		}
	}()
	life()
	return false
}

// §3.8: after a crash between any two writes, the server must be able to start, and must still have everything that it
// has acknowledged.
func TestACrashBeforeAnyWriteLosesNothingThatWasAcknowledged(t *testing.T) {
	onBothStores(t, func(t *testing.T, fresh func(uint32) syncStore) {
		failures := 0
		for writes := 1; writes < 100; writes++ { // The first write stores the identity.
			tc := emptyTestCluster(t)
			store := &crashingStore{syncStore: fresh(64), writes: 1}
			s := newStoreServer(tc, store, 1, 3)
			store.writes = writes - 1
			failed := store.runUntilPowerCut(func() { s.writeEveryKind() })
			store.writes = 1 << 30
			told := tc.inFlight
			s.Crash()
			s.start()
			s.checkSentIsDurable(told)
			if !failed {
				break
			}
			failures++
		}
		if failures < 12 {
			t.Errorf("only %d writes were tried", failures)
		}
	})
}

// writeEveryKind makes the server issue every kind of write.
func (s *storeServer) writeEveryKind() {
	s.receive(raft.Message{Kind: raft.Append, From: memberOf(2), Term: 1, Probe: true}, commands(1, 1, "a", "b", "c")...)
	s.receive(raft.Message{Kind: raft.Append, From: memberOf(3), Term: 4, Index: 2, LogTerm: 1, Commit: 1}, commands(3, 4, "d")...)
	s.tc.now += 2 * timeout
	s.receive(raft.Message{Kind: raft.Vote, From: memberOf(2), Term: 6, Index: 9, LogTerm: 5})
	learner := membersOf([]raft.ID{1, 2, 3}, 4)
	s.receive(raft.Message{Kind: raft.Append, From: memberOf(2), Term: 6, Index: 3, LogTerm: 4, Commit: 3},
		raft.Entry{Index: 4, Term: 6, Kind: raft.ConfigurationChange, Configuration: &learner})
	s.snapshot(2)
	s.receive(raft.Message{Kind: raft.Append, From: memberOf(3), Term: 7, Index: 3, LogTerm: 4, Commit: 3}, commands(4, 7, "e")...)
	s.tc.now += 2 * timeout
	s.driver.Wake()
	s.receive(raft.Message{Kind: raft.PreVoteReply, From: memberOf(2), Term: 8})
	s.receive(raft.Message{Kind: raft.VoteReply, From: memberOf(2), Term: 8})
	s.receive(raft.Message{Kind: raft.AppendReply, From: memberOf(2), Term: 8, Index: 5})
	s.propose()
	s.receive(raft.Message{Kind: raft.AppendReply, From: memberOf(2), Term: 8, Index: 6})
	if s.node().Commit() != 6 {
		s.tc.t.Fatalf("its life did not go as it should: commit %d", s.node().Commit())
	}
}

// checkSentIsDurable fails the test if the server has forgotten something that its messages have promised.
func (s *storeServer) checkSentIsDurable(told []*packet) {
	s.tc.t.Helper()
	var stored raft.Stored
	s.Stored(&stored)
	for _, p := range told {
		switch {
		case p.Kind != raft.PreVote && p.Term > s.node().Term():
			s.tc.t.Errorf("it is in term %d, but has sent %s", s.node().Term(), p)
		case p.Kind == raft.VoteReply && !p.Reject && p.Term == s.node().Term() && s.node().Vote() != p.To:
			s.tc.t.Errorf("its vote is %v, but it has sent %s", s.node().Vote(), p)
		case p.Kind == raft.Vote && p.Term == s.node().Term() && s.node().Vote() != s.member:
			s.tc.t.Errorf("its vote is %v, but it has sent %s", s.node().Vote(), p)
		case p.Kind == raft.AppendReply && !p.Reject && p.Term == s.node().Term() && p.Index > s.node().Last():
			s.tc.t.Errorf("its log ends at %d, but it has sent %s", s.node().Last(), p)
		}
	}
	if stored.HardState.Commit > stored.Last || s.node().Durable() != s.node().Last() {
		s.tc.t.Errorf("the recorded commit index is %d, the durable log ends at %d of %d", stored.HardState.Commit, s.node().Durable(), stored.Last)
	}
}

// §3.8, §4: a server that has lost its disk is a new member. It counts for no quorum until it has been added as a
// learner, has caught up, and has been promoted.
func TestAServerThatLostItsDiskIsReadmittedAsAnotherMember(t *testing.T) {
	onBothStores(t, func(t *testing.T, fresh func(uint32) syncStore) {
		tc, servers := smallCluster(t, fresh)
		exchange(tc, servers, 2*timeout)
		leader, lost := leaderOf(t, servers), servers[2]
		index, _ := leader.propose()
		exchange(tc, servers, 3*heartbeat)
		lost.Wipe()
		lost.driver = raft.Driver{}
		if refusal := lost.driver.Start(&tc.settings, lost, lost, lost); refusal.Code != raft.EmptyStore {
			t.Fatalf("an empty store: got %v", refusal)
		}
		lost.member.Incarnation = 2
		if refusal := new(raft.Driver).Join(lost, &raft.Identity{Cluster: clusterID, Self: lost.member}); refusal.Code != raft.OK {
			t.Fatalf("join: got %v", refusal)
		}
		lost.start()
		exchange(tc, servers, 3*timeout)
		if lost.node().Term() != 0 || lost.node().Last() != 0 {
			t.Fatalf("before it is readmitted it should receive nothing: term %d, last %d", lost.node().Term(), lost.node().Last())
		}
		learner := membersOf([]raft.ID{1, 2}, 3)
		learner.Members[2] = lost.member
		voter := learner
		voter.Voters, voter.Learners = 0b111, 0
		if _, refusal := leader.driver.Change(&voter); refusal.Code != raft.NotCaughtUp {
			t.Fatalf("at once a voter: got %v", refusal)
		}
		for _, c := range []raft.Configuration{learner, voter} {
			if _, refusal := leader.driver.Change(&c); refusal.Code != raft.OK {
				t.Fatalf("the change to %b and %b: got %v", c.Voters, c.Learners, refusal)
			}
			exchange(tc, servers, timeout)
		}
		if lost.applied < index {
			t.Errorf("it has applied %d of %d", lost.applied, leader.applied)
		}
		for _, s := range servers[:2] { // From now on, the quorum needs the readmitted server.
			s.down = s != leader
		}
		index, _ = leader.propose()
		exchange(tc, servers, 3*heartbeat)
		if leader.node().Commit() < index {
			t.Errorf("with its acknowledgement %d of %d should be committed", leader.node().Commit(), index)
		}
	})
}
