package raft_test

import (
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

const (
	smallLog     = 32 // the number of entries that fit into a small store
	smallReserve = 6
)

// smallCluster returns three servers with small stores.
func smallCluster(t *testing.T, fresh func(entries uint32) syncStore) (*testCluster, []*storeServer) {
	t.Helper()
	tc := emptyTestCluster(t)
	tc.settings.Reserve = smallReserve
	var servers []*storeServer
	for id := raft.ID(1); id <= 3; id++ {
		servers = append(servers, newStoreServer(tc, fresh(smallLog), id, 3))
	}
	return tc, servers
}

// exchange lets time pass and delivers every message between servers that are up.
func exchange(tc *testCluster, servers []*storeServer, d raft.Duration) {
	until := tc.now + raft.Instant(d)
	for ; tc.now < until; tc.now += millisecond {
		for _, s := range servers {
			if !s.down && s.driver.Deadline() <= tc.now {
				s.driver.Wake()
				s.applyCommitted()
			}
		}
		for rounds := 0; len(tc.inFlight) > 0; rounds++ {
			if rounds > 100_000 {
				tc.t.Fatalf("messages do not come to an end; the next is %s", tc.inFlight[0])
			}
			p := tc.inFlight[0]
			tc.inFlight = tc.inFlight[1:]
			for _, s := range servers {
				if s.member == p.To && !s.down {
					s.driver.Receive(&p.Message, &raft.Payload{Entries: p.entries, Snapshot: p.snapshot, Chunk: p.chunk})
					s.applyCommitted()
				}
			}
		}
	}
}

// leaderOf is the leader of the highest term among the servers that are up.
func leaderOf(t *testing.T, servers []*storeServer) *storeServer {
	t.Helper()
	var leader *storeServer
	for _, s := range servers {
		if !s.down && s.node().Role() == raft.Leader && (leader == nil || s.node().Term() > leader.node().Term()) {
			leader = s
		}
	}
	if leader == nil {
		t.Fatal("there is no leader")
	}
	return leader
}

func (s *storeServer) propose() (raft.Index, raft.Refusal) { return s.proposeMany(1) }

func (s *storeServer) proposeMany(count int) (raft.Index, raft.Refusal) {
	entries := make([]raft.Entry, count)
	for i := range entries {
		entries[i].Data = []byte("x")
	}
	index, _, refusal := s.driver.Propose(entries)
	s.applyCommitted()
	return index, refusal
}

// fill proposes commands until the log has no room, and returns how many were accepted.
func (s *storeServer) fill(between func()) int {
	s.tc.t.Helper()
	for taken := range smallLog + 1 {
		if _, refusal := s.propose(); refusal.Code == raft.NoRoom {
			return taken
		} else if refusal.Code != raft.OK {
			s.tc.t.Fatalf("proposal %d: %v", taken, refusal)
		}
		between()
	}
	s.tc.t.Fatal("the log took more than it has place for")
	return 0
}

func TestProposalsAreRefusedAtTheReserveAndNoOpsStillFit(t *testing.T) {
	onBothStores(t, func(t *testing.T, fresh func(uint32) syncStore) {
		tc, servers := smallCluster(t, fresh)
		exchange(tc, servers, 2*timeout)
		leader := leaderOf(t, servers)
		taken := leader.fill(func() { exchange(tc, servers, millisecond) })
		if want := smallLog - smallReserve - 1; taken != want { // The no-op takes one entry.
			t.Errorf("%d proposals were taken, want %d", taken, want)
		}
		if room := leader.Room(); room.Entries != smallReserve {
			t.Errorf("there is room for %d entries, want the reserve of %d", room.Entries, smallReserve)
		}
		if !leader.driver.WantsSnapshot() {
			t.Error("a snapshot should be wanted")
		}
		for i, to := range []raft.ID{2, 3, 1} {
			if refusal := leaderOf(t, servers).driver.Transfer(memberOf(to)); refusal.Code != raft.OK {
				t.Fatalf("transfer to %d: %v", to, refusal)
			}
			exchange(tc, servers, 3*heartbeat)
			leader = leaderOf(t, servers)
			want := raft.Index(smallLog - smallReserve + i + 1)
			if leader.member != memberOf(to) || leader.node().Last() != want || leader.node().Commit() != want {
				t.Fatalf("server %d leads and has committed %d of %d entries; want server %d with %d",
					leader.member.ID, leader.node().Commit(), leader.node().Last(), to, want)
			}
			if _, refusal := leader.propose(); refusal.Code != raft.NoRoom {
				t.Errorf("in the reserve: got %v", refusal)
			}
		}
	})
}

func TestAFullClusterIsWritableAgainWhenAQuorumIsBackAndASnapshotIsTaken(t *testing.T) {
	onBothStores(t, func(t *testing.T, fresh func(uint32) syncStore) {
		tc, servers := smallCluster(t, fresh)
		exchange(tc, servers, 2*timeout)
		leader := leaderOf(t, servers)
		for _, s := range servers {
			s.down = s != leader
		}
		commit := leader.node().Commit()
		for range 5 { // Together with the no-op, this fills all but the reserve.
			if _, refusal := leader.proposeMany((smallLog - smallReserve - 1) / 5); refusal.Code != raft.OK {
				t.Fatalf("the leader alone refuses: %v", refusal)
			}
		}
		if _, refusal := leader.propose(); refusal.Code != raft.NoRoom {
			t.Fatalf("at the reserve: got %v", refusal)
		}
		exchange(tc, servers, 3*timeout)
		if leader.node().Role() == raft.Leader || leader.node().Commit() != commit {
			t.Fatal("a leader alone should commit nothing and step down")
		}
		for _, s := range servers { // The servers take turns, so that the full log is in every quorum.
			if s.down {
				s.Crash()
				s.start()
				exchange(tc, servers, 4*timeout)
			}
		}
		if last := leader.node().Last(); last <= smallLog-smallReserve || leader.node().Commit() != last {
			t.Fatalf("a quorum should commit the full log: %d of %d", leader.node().Commit(), last)
		}
		for range 3 { // leaders come and go
			exchange(tc, servers, 4*timeout)
			leader = leaderOf(t, servers)
			if leader.node().Commit() != leader.node().Last() {
				t.Fatalf("the leader has committed %d of %d", leader.node().Commit(), leader.node().Last())
			}
			leader.Crash()
			leader.start()
		}
		exchange(tc, servers, 4*timeout)
		leader = leaderOf(t, servers)
		if _, refusal := leader.propose(); refusal.Code != raft.NoRoom {
			t.Fatalf("before the snapshot: got %v", refusal)
		}
		for _, s := range servers {
			s.snapshot(s.applied)
		}
		index, refusal := leader.propose()
		if refusal.Code != raft.OK {
			t.Fatalf("after the snapshot: got %v", refusal)
		}
		exchange(tc, servers, 3*heartbeat)
		for _, s := range servers {
			if s.applied < index {
				t.Errorf("server %d has applied %d, want %d", s.member.ID, s.applied, index)
			}
		}
	})
}

// A leader learns first what is committed, so it can compact before its followers can. The entries with which it has
// filled a follower's log must not keep that follower from leading once the leader is gone.
func TestAFollowerKeepsHalfTheReserveForNoOpsAndConfigurations(t *testing.T) {
	onBothStores(t, func(t *testing.T, fresh func(uint32) syncStore) {
		tc := emptyTestCluster(t)
		tc.settings.Reserve = smallReserve
		s := newStoreServer(tc, fresh(smallLog), 1, 3)
		for range smallLog {
			last := s.node().Last()
			tc.inFlight = nil
			s.receive(raft.Message{Kind: raft.Append, From: memberOf(2), Term: 1, Index: last, LogTerm: min(raft.Term(last), 1)}, commands(last+1, 1, "x")...)
		}
		if room := s.Room(); room.Entries != smallReserve/2 || !tc.inFlight[0].Full || tc.inFlight[0].Index != s.node().Last() {
			t.Fatalf("there is room for %d entries, want half the reserve, %d; the last answer is %s", room.Entries, smallReserve/2, tc.inFlight[0])
		}
		last := s.node().Last()
		s.receive(raft.Message{Kind: raft.Append, From: memberOf(3), Term: 2, Index: last, LogTerm: 1}, commands(last+1, 2, "", "x")...)
		if s.node().Last() != last {
			t.Error("a no-op with a command after it should not go into the reserve")
		}
		s.receive(raft.Message{Kind: raft.Append, From: memberOf(3), Term: 2, Index: last, LogTerm: 1}, commands(last+1, 2, "")...)
		members := membersOf([]raft.ID{1, 2, 3})
		change := raft.Entry{Index: last + 2, Term: 2, Kind: raft.ConfigurationChange, Configuration: &members}
		s.receive(raft.Message{Kind: raft.Append, From: memberOf(3), Term: 2, Index: last + 1, LogTerm: 2}, change)
		if s.node().Last() != last+2 {
			t.Errorf("the log ends with %d, want a no-op and a configuration after %d", s.node().Last(), last)
		}
		tc.now = s.driver.Deadline()
		s.driver.Wake()
		if s.node().Role() != raft.PreCandidate {
			t.Errorf("a server at its reserve is %s", s.node().Role())
		}
	})
}

func TestAServerWithoutRoomForANoOpDoesNotCampaignUntilASnapshotMakesRoom(t *testing.T) {
	onBothStores(t, func(t *testing.T, fresh func(uint32) syncStore) {
		tc := emptyTestCluster(t)
		s := newStoreServer(tc, fresh(smallLog), 1, 3)
		for i := range raft.Index(smallLog) {
			s.addRun(i+1, i)
		}
		tc.now = s.driver.Deadline()
		s.driver.Wake()
		if s.node().Role() != raft.Follower {
			t.Fatalf("a full server is %s", s.node().Role())
		}
		s.snapshot(s.applied)
		tc.now = s.driver.Deadline()
		s.driver.Wake()
		if s.node().Role() != raft.PreCandidate {
			t.Errorf("a server with room again is %s", s.node().Role())
		}
	})
}

// withRuns returns server 1 of three, whose log has one entry in each term from 1 to runs. The function commit chooses
// the commit index.
func withRuns(t *testing.T, fresh func(entries uint32) syncStore, runs int, commit func(last raft.Index) raft.Index) *storeServer {
	t.Helper()
	tc := emptyTestCluster(t)
	tc.settings.Reserve = 2
	s := newStoreServer(tc, fresh(2*raft.MaxTermRuns), 1, 3)
	for i := range raft.Index(runs) {
		s.addRun(i+1, commit(i+1))
	}
	return s
}

// addRun delivers the entry at an index to the server. The entry's term equals its index.
func (s *storeServer) addRun(index, commit raft.Index) {
	s.tc.t.Helper()
	s.tc.inFlight = nil
	m := raft.Message{Kind: raft.Append, From: memberOf(2), Term: raft.Term(index), Index: index - 1, LogTerm: raft.Term(index - 1), Commit: commit}
	s.receive(m, commands(index, raft.Term(index), "x")...)
}

func nothing(raft.Index) raft.Index           { return 0 }
func everything(last raft.Index) raft.Index   { return last }
func onlyTheFirst(last raft.Index) raft.Index { return min(last, 1) }

func TestAFullTableOfTermRunsForgetsCommittedRuns(t *testing.T) {
	onBothStores(t, func(t *testing.T, fresh func(uint32) syncStore) {
		s := withRuns(t, fresh, raft.MaxTermRuns, everything)
		if fate := s.node().Fate(1, 1); fate != raft.Committed {
			t.Errorf("of a full table the first run is %d, want it committed", fate)
		}
		for index := raft.Index(raft.MaxTermRuns + 1); index <= raft.MaxTermRuns+5; index++ {
			s.addRun(index, index)
			if s.node().Last() != index || s.node().Commit() != index {
				t.Fatalf("entry %d should be taken: last %d, commit %d", index, s.node().Last(), s.node().Commit())
			}
		}
		for index := raft.Index(1); index <= raft.MaxTermRuns+5; index++ {
			want := raft.Committed
			if index < 5 { // Entry 5 is the base, whose term is still known.
				want = raft.Unknown
			}
			if fate := s.node().Fate(index, raft.Term(index)); fate != want {
				t.Errorf("the fate of entry %d is %d, want %d", index, fate, want)
			}
		}
		s.tc.now = s.driver.Deadline()
		s.driver.Wake()
		if s.node().Role() != raft.PreCandidate {
			t.Errorf("at its deadline the server is %s", s.node().Role())
		}
	})
}

// This is a known limit: a log with MaxTermRuns uncommitted runs can take no further term.
func TestAFullTableOfUncommittedTermRunsTakesNoFurtherTerm(t *testing.T) {
	onBothStores(t, func(t *testing.T, fresh func(uint32) syncStore) {
		s := withRuns(t, fresh, raft.MaxTermRuns, nothing)
		for range 3 {
			s.tc.now = s.driver.Deadline()
			s.driver.Wake()
			if s.node().Role() != raft.Follower || s.node().Term() != raft.MaxTermRuns {
				t.Fatalf("the server is %s in term %d", s.node().Role(), s.node().Term())
			}
		}
		s.receive(raft.Message{Kind: raft.TimeoutNow, From: memberOf(2), Term: raft.MaxTermRuns})
		if s.node().Role() != raft.Follower {
			t.Errorf("asked to campaign the server is %s", s.node().Role())
		}
		s.addRun(raft.MaxTermRuns+1, 0)
		if s.node().Last() != raft.MaxTermRuns {
			t.Errorf("the log goes up to %d", s.node().Last())
		}
		if len(s.tc.inFlight) != 1 || !s.tc.inFlight[0].Full || s.tc.inFlight[0].Index != raft.MaxTermRuns {
			t.Errorf("the answer is %v", s.tc.inFlight)
		}
		// The leader's next message commits the existing entries, which makes room.
		s.addRun(raft.MaxTermRuns+1, raft.MaxTermRuns)
		s.receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(2), Term: raft.MaxTermRuns + 1, Commit: raft.MaxTermRuns})
		s.addRun(raft.MaxTermRuns+1, raft.MaxTermRuns)
		if s.node().Last() != raft.MaxTermRuns+1 {
			t.Errorf("once all is committed the log goes up to %d", s.node().Last())
		}
	})
}

func TestAFullTableOfTermRunsWhoseFirstIsCommittedTakesOneMore(t *testing.T) {
	onBothStores(t, func(t *testing.T, fresh func(uint32) syncStore) {
		s := withRuns(t, fresh, raft.MaxTermRuns, onlyTheFirst)
		s.addRun(raft.MaxTermRuns+1, 1)
		if s.node().Last() != raft.MaxTermRuns+1 {
			t.Errorf("the log goes up to %d", s.node().Last())
		}
		s.addRun(raft.MaxTermRuns+2, 1)
		if s.node().Last() != raft.MaxTermRuns+1 {
			t.Errorf("with none committed but the forgotten one the log goes up to %d", s.node().Last())
		}
	})
}

// The reserve applies to term runs as it does to entries. A board tracks fewer uncommitted batches than term runs, so
// it reaches the limit on batches first.
func TestALeaderRefusesProposalsAtTheReserveOfTermRunsAndIsStillElected(t *testing.T) {
	for _, c := range []struct {
		name string
		runs int // the number of runs before the leader's own run
		want raft.Code
	}{
		{"one more run is left than the reserve", raft.MaxTermRuns - 4, raft.OK},
		{"the reserve is left", raft.MaxTermRuns - 3, raft.OK},
		{"less than the reserve is left", raft.MaxTermRuns - 2, raft.NoRoom},
		{"nothing is left", raft.MaxTermRuns - 1, raft.TooMuchUncommitted},
	} {
		const board = 64
		if raft.MaxTermRuns == board {
			c.want = raft.TooMuchUncommitted
		}
		t.Run(c.name, func(t *testing.T) {
			onBothStores(t, func(t *testing.T, fresh func(uint32) syncStore) {
				s := withRuns(t, fresh, c.runs, nothing)
				term := raft.Term(c.runs + 1)
				s.tc.now = s.driver.Deadline()
				s.driver.Wake()
				s.receive(raft.Message{Kind: raft.PreVoteReply, From: memberOf(2), Term: term})
				s.receive(raft.Message{Kind: raft.VoteReply, From: memberOf(2), Term: term})
				if s.node().Role() == raft.Leader && c.runs == raft.MaxTermRuns-1 {
					if s.node().Last() != raft.Index(c.runs) {
						t.Errorf("its entry of the term should wait for a quorum, and the log goes up to %d", s.node().Last())
					}
					s.receive(raft.Message{Kind: raft.AppendReply, From: memberOf(2), Term: term, Index: raft.Index(c.runs), Round: 1})
				}
				if s.node().Role() != raft.Leader || s.node().Last() != raft.Index(term) {
					t.Fatalf("the server is %s and its log goes up to %d", s.node().Role(), s.node().Last())
				}
				if _, refusal := s.propose(); refusal.Code != c.want {
					t.Errorf("before anything is committed: got %v, want %v", refusal, c.want)
				}
				s.receive(raft.Message{Kind: raft.AppendReply, From: memberOf(2), Term: term, Index: raft.Index(term)})
				if s.node().Commit() != raft.Index(term) {
					t.Fatalf("the commit index is %d", s.node().Commit())
				}
				if _, refusal := s.propose(); refusal.Code != raft.OK {
					t.Errorf("once all is committed: got %v", refusal)
				}
			})
		})
	}
}

// A running node drops committed term runs, and a restart must be able to drop them too. So the commit index is stored
// first, even if the term and the vote need no write.
func TestARestartCanDropTheTermRunsThatTheRunningNodeDropped(t *testing.T) {
	onBothStores(t, func(t *testing.T, fresh func(uint32) syncStore) {
		s := withRuns(t, fresh, raft.MaxTermRuns, nothing)
		const last, term = raft.MaxTermRuns, raft.MaxTermRuns + 1
		s.receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(2), Term: term})
		s.receive(raft.Message{Kind: raft.Append, From: memberOf(2), Term: term, Index: last, LogTerm: last, Commit: last})
		s.addRun(last+1, last)
		if s.node().Last() != last+1 {
			t.Fatalf("the log goes up to %d", s.node().Last())
		}
		s.Crash()
		s.start()
		if s.node().Last() != last+1 || s.node().Commit() != last {
			t.Errorf("it starts with a log up to %d, committed up to %d", s.node().Last(), s.node().Commit())
		}
	})
}

// Server 1 is restarted again and again. Each time, server 2 votes for it, but stores none of its entries.
func TestLeadersThatComeAndGoWithoutACommitLeaveRoomForTheNextTerm(t *testing.T) {
	tc := newTestCluster(t, 3, func(tc *testCluster) { tc.entries = 4096 })
	tc.server(3).crash()
	one := tc.server(1)
	for range raft.MaxTermRuns + 20 {
		for passed := 0; one.node().Role() != raft.Leader; passed++ {
			if passed == 1000 {
				t.Fatalf("server 1 should be elected: %s", tc.describe())
			}
			tc.advance(millisecond)
			tc.deliverWhere(func(p *packet) bool {
				return p.Kind != raft.Append && p.From.ID != 3 && p.To.ID != 3 &&
					(p.From.ID == 1 || p.Kind != raft.PreVote && p.Kind != raft.Vote)
			})
		}
		one.restart()
	}
	tc.run(10 * timeout)
	leads := one.node().Role() == raft.Leader || tc.server(2).node().Role() == raft.Leader
	tc.check(leads && one.node().Commit() == one.node().Last(), "servers 1 and 2 should elect a leader and commit")
}

func TestALeaderStoresItsCommitIndexBeforeItDropsATermRun(t *testing.T) {
	const term, last = raft.MaxTermRuns, raft.MaxTermRuns + 1
	tc := newTestCluster(t, 3, func(tc *testCluster) { tc.entries = 2 * raft.MaxTermRuns })
	s := tc.server(1)
	s.receiveTerms(term, term)
	s.slow = true // The disk is slow, so that the campaign stores a lower commit index.
	s.receiveAppend(2, term, term, term, last, commands(last, term, "")...)
	s.receive(raft.Message{Kind: raft.TimeoutNow, From: memberOf(2), Term: term})
	s.persist()
	s.receive(raft.Message{Kind: raft.VoteReply, From: memberOf(2), Term: term + 1})
	var stored raft.Stored
	s.Stored(&stored)
	tc.check(s.node().Role() == raft.Leader && stored.HardState.Commit == last, "it has stored %+v", stored.HardState)
}

func TestMoreLeadersWithoutACommitThanTermRunsDoNotEndACluster(t *testing.T) {
	for _, c := range []struct {
		name    string
		voters  int
		leaders []raft.ID // the servers that take turns to lead
		end     func(*server)
	}{
		{"the leader steps down for lack of a quorum", 3, []raft.ID{1}, func(s *server) { s.tc.advance(timeout + heartbeat) }},
		{"two leaders of five restart in turns", 5, []raft.ID{1, 2}, (*server).restart},
		{"the leader of two voters takes a proposal before each restart", 2, []raft.ID{2}, func(s *server) {
			s.tryPropose("x")
			s.restart()
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			tc := newTestCluster(t, c.voters, func(tc *testCluster) { tc.entries = 4 * raft.MaxTermRuns })
			for range raft.MaxTermRuns + 5 {
				for _, id := range c.leaders {
					c.end(tc.winAmong(id, cutOff()))
					tc.inFlight = nil
				}
			}
			for _, s := range tc.servers {
				tc.check(s.node().Commit() == 0 && s.node().Term() > raft.MaxTermRuns, "many terms should have passed without a commit")
			}
			for _, s := range tc.servers[c.voters/2+1:] { // every election now needs the servers with many terms
				s.crash()
			}
			tc.run(10 * timeout)
			tc.checkWritable(cutOff())
		})
	}
}
