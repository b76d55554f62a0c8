package raft_test

import (
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// An inconsistentStore is a store that misreports its contents.
type inconsistentStore struct {
	raft.Storage
	stored        func(*raft.Stored)
	header        func(index raft.Index, term *raft.Term, kind *raft.EntryKind, ok *bool)
	configuration func(*raft.Configuration) bool
	failure       raft.Code
}

func (l *inconsistentStore) Stored(into *raft.Stored) {
	l.Storage.Stored(into)
	if l.stored != nil {
		l.stored(into)
	}
}

func (l *inconsistentStore) Header(index raft.Index) (raft.Term, raft.EntryKind, uint32, bool) {
	term, kind, bytes, ok := l.Storage.Header(index)
	if l.header != nil {
		l.header(index, &term, &kind, &ok)
	}
	return term, kind, bytes, ok
}

func (l *inconsistentStore) Configuration(index raft.Index, into *raft.Configuration) bool {
	if l.configuration != nil {
		return l.configuration(into)
	}
	return l.Storage.Configuration(index, into)
}

func (l *inconsistentStore) Durable() (uint64, raft.Code) {
	number, code := l.Storage.Durable()
	if l.failure != raft.OK {
		code = l.failure
	}
	return number, code
}

// §3.8: a node must not start from stored data that contradicts itself.
func TestAStorageThatContradictsItselfIsRefusedWithTheContradiction(t *testing.T) {
	for _, c := range []struct {
		name string
		liar inconsistentStore
		want raft.Refusal
	}{
		{"a store without an identity", inconsistentStore{stored: func(s *raft.Stored) { *s = raft.Stored{} }}, raft.Refusal{Code: raft.EmptyStore}},
		{"a commit index above the last entry", inconsistentStore{stored: func(s *raft.Stored) { s.HardState.Commit = 4 }}, raft.Refusal{Code: raft.CommitBeyondLog, Index: 3}},
		{"a first entry that is missing", inconsistentStore{header: func(i raft.Index, _ *raft.Term, _ *raft.EntryKind, ok *bool) { *ok = *ok && i != 1 }}, raft.Refusal{Code: raft.LogGap, Index: 1}},
		{"an entry in the middle that is missing", inconsistentStore{header: func(i raft.Index, _ *raft.Term, _ *raft.EntryKind, ok *bool) { *ok = *ok && i != 2 }}, raft.Refusal{Code: raft.LogGap, Index: 2}},
		{"a last entry that is missing", inconsistentStore{stored: func(s *raft.Stored) { s.Last = 4 }}, raft.Refusal{Code: raft.LogGap, Index: 4}},
		{"a log that begins above the snapshot", inconsistentStore{stored: func(s *raft.Stored) { s.Base = 2 }}, raft.Refusal{Code: raft.LogGap, Index: 3}},
		{"a log that ends below the snapshot", inconsistentStore{stored: func(s *raft.Stored) { s.Snapshot.Index = 9 }}, raft.Refusal{Code: raft.LogGap, Index: 1}},
		{"a configuration that is missing", inconsistentStore{header: func(i raft.Index, _ *raft.Term, kind *raft.EntryKind, _ *bool) {
			if i == 3 {
				*kind = raft.ConfigurationChange
			}
		}}, raft.Refusal{Code: raft.LogGap, Index: 3, Term: 2}},
		{"an empty configuration", inconsistentStore{
			header: func(i raft.Index, _ *raft.Term, kind *raft.EntryKind, _ *bool) {
				if i == 3 {
					*kind = raft.ConfigurationChange
				}
			},
			configuration: func(c *raft.Configuration) bool { *c = raft.Configuration{}; return true },
		}, raft.Refusal{Code: raft.BadConfiguration, Index: 3, Term: 2}},
		{"a configuration above its snapshot", inconsistentStore{stored: func(s *raft.Stored) { s.Snapshot.ConfigurationIndex = 2 }}, raft.Refusal{Code: raft.BadConfiguration, Index: 2}},
		{"a snapshot's configuration without voters", inconsistentStore{stored: func(s *raft.Stored) {
			s.Snapshot.Configuration.Learners, s.Snapshot.Configuration.Voters = s.Snapshot.Configuration.Voters, 0
		}}, raft.Refusal{Code: raft.BadConfiguration}},
		{"a term below the last entry's", inconsistentStore{stored: func(s *raft.Stored) { s.HardState.Term = 1 }}, raft.Refusal{Code: raft.TermBelowLog, Index: 3, Term: 2}},
		{"a term that falls along the log", inconsistentStore{header: func(i raft.Index, term *raft.Term, _ *raft.EntryKind, _ *bool) {
			if i == 1 {
				*term = 2
			}
		}}, raft.Refusal{Code: raft.TermsOutOfOrder, Index: 2, Term: 1}},
		{"an entry of no term", inconsistentStore{header: func(i raft.Index, term *raft.Term, _ *raft.EntryKind, _ *bool) {
			if i == 1 {
				*term = 0
			}
		}}, raft.Refusal{Code: raft.TermsOutOfOrder, Index: 1}},
		{"a snapshot of another term than its entry", inconsistentStore{stored: func(s *raft.Stored) { s.Snapshot.Index, s.Snapshot.Term = 2, 2 }}, raft.Refusal{Code: raft.TermsOutOfOrder, Index: 2, Term: 1}},
		{"a snapshot of a later term than the log's base", inconsistentStore{stored: func(s *raft.Stored) {
			s.Base, s.BaseTerm, s.Snapshot.Index, s.Snapshot.Term = 2, 1, 2, 2
		}}, raft.Refusal{Code: raft.TermsOutOfOrder, Index: 2, Term: 1}},
		{"more runs of terms than fit", inconsistentStore{
			stored: func(s *raft.Stored) { s.Last, s.HardState.Term = raft.MaxTermRuns+1, raft.MaxTermRuns+1 },
			header: func(i raft.Index, term *raft.Term, kind *raft.EntryKind, ok *bool) {
				*term, *kind, *ok = raft.Term(i), raft.Command, true
			},
		}, raft.Refusal{Code: raft.TooManyTermRuns, Index: raft.MaxTermRuns + 1, Term: raft.MaxTermRuns + 1}},
		{"a failed storage", inconsistentStore{failure: raft.StorageFailed}, raft.Refusal{Code: raft.StorageFailed}},
		{"no contradiction", inconsistentStore{}, raft.Refusal{}},
	} {
		t.Run(c.name, func(t *testing.T) {
			onBothStores(t, func(t *testing.T, fresh func(uint32) syncStore) {
				s := newStoreServer(emptyTestCluster(t), fresh(64), 1, 3)
				s.receive(raft.Message{Kind: raft.Append, From: memberOf(2), Term: 1}, commands(1, 1, "a", "b")...)
				s.receive(raft.Message{Kind: raft.Append, From: memberOf(2), Term: 2, Index: 2, LogTerm: 1}, commands(3, 2, "c")...)
				c.liar.Storage = s.syncStore
				if got := new(raft.Driver).Start(&s.tc.settings, s, &c.liar, s); got != c.want {
					t.Errorf("got %+v (%v), want %+v", got, got.Code, c.want)
				}
			})
		})
	}
}

func TestAnEmptyStoreIsNotStarted(t *testing.T) {
	onBothStores(t, func(t *testing.T, fresh func(uint32) syncStore) {
		s := &storeServer{syncStore: fresh(64), tc: emptyTestCluster(t)}
		if refusal := s.driver.Start(&s.tc.settings, s, s, s); refusal != (raft.Refusal{Code: raft.EmptyStore}) {
			t.Errorf("got %+v", refusal)
		}
	})
}

func TestASettingOutOfItsRangeIsRefused(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*raft.Settings)
		want   raft.Code
	}{
		{"as they are", func(*raft.Settings) {}, raft.OK},
		{"no heartbeat", func(s *raft.Settings) { s.Heartbeat = 0 }, raft.BadSettings},
		{"a heartbeat of a third of the election timeout", func(s *raft.Settings) { s.Heartbeat = s.ElectionTimeout / 3 }, raft.OK},
		{"a heartbeat of more than that", func(s *raft.Settings) { s.Heartbeat = s.ElectionTimeout/3 + 1 }, raft.BadSettings},
		{"an election timeout of weeks", func(s *raft.Settings) { s.ElectionTimeout = 1<<50 + 1 }, raft.BadSettings},
		{"messages of nothing", func(s *raft.Settings) { s.MaxMessageBytes = 0 }, raft.BadSettings},
		{"less in flight than one message", func(s *raft.Settings) { s.MaxInflightBytes = s.MaxMessageBytes - 1 }, raft.BadSettings},
		{"less uncommitted than one message", func(s *raft.Settings) { s.MaxUncommittedBytes = s.MaxMessageBytes - 1 }, raft.BadSettings},
		{"too much uncommitted to be counted", func(s *raft.Settings) { s.MaxUncommittedBytes = 1 << 31 }, raft.BadSettings},
		{"chunks of nothing", func(s *raft.Settings) { s.ChunkBytes = 0 }, raft.BadSettings},
		{"no reserve", func(s *raft.Settings) { s.Reserve = 0 }, raft.BadSettings},
		{"a reserve of nearly all runs", func(s *raft.Settings) { s.Reserve = raft.MaxTermRuns - 1 }, raft.OK},
		{"a reserve of all runs", func(s *raft.Settings) { s.Reserve = raft.MaxTermRuns }, raft.BadSettings},
		{"a clock that errs by all", func(s *raft.Settings) { s.MaxClockErrorPPM = 1_000_000 }, raft.BadSettings},
		{"a clock that errs by nearly all", func(s *raft.Settings) { s.MaxClockErrorPPM = 999_999 }, raft.OK},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newStoreServer(emptyTestCluster(t), newQueue(64), 1, 3)
			settings := s.tc.settings
			c.change(&settings)
			if refusal := new(raft.Driver).Start(&settings, s, s, s); refusal != (raft.Refusal{Code: c.want}) {
				t.Errorf("got %+v, want %v", refusal, c.want)
			}
		})
	}
}

// §6.4.1
func TestAClockThatIgnoresSuspendedTimeIsRefusedOnlyWithLeases(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(1)
	s.clockStops = true
	settings := tc.settings
	tc.check(new(raft.Driver).Start(&settings, s, s, s).Code == raft.OK, "without leases it should do")
	settings.LeaseReads = true
	refusal := new(raft.Driver).Start(&settings, s, s, s)
	tc.check(refusal == raft.Refusal{Code: raft.ClockUnfit}, "got %+v", refusal)
}

func TestAnInitializedStoreIsNotInitializedAgain(t *testing.T) {
	onBothStores(t, func(t *testing.T, fresh func(uint32) syncStore) {
		initial := configurationOf(3)
		other := raft.Identity{Cluster: 5, Self: memberOf(2)}
		for _, joined := range []bool{false, true} {
			storage := fresh(64)
			identity := raft.Identity{Cluster: clusterID, Self: memberOf(1)}
			if joined {
				new(raft.Driver).Join(storage, &identity)
			} else {
				new(raft.Driver).Bootstrap(storage, &identity, &initial)
			}
			var before, after raft.Stored
			storage.Stored(&before)
			want := raft.Refusal{Code: raft.NotEmpty, Node: 1}
			for _, id := range []raft.Identity{identity, other} {
				if refusal := new(raft.Driver).Bootstrap(storage, &id, &initial); refusal != want {
					t.Errorf("bootstrap: got %+v, want %+v", refusal, want)
				}
				if refusal := new(raft.Driver).Join(storage, &id); refusal != want {
					t.Errorf("join: got %+v, want %+v", refusal, want)
				}
			}
			storage.Stored(&after)
			if before != after {
				t.Errorf("the store was %+v and is %+v", before, after)
			}
		}
	})
}

func TestARefusedBootstrapOrJoinLeavesARunningNodeAsItWas(t *testing.T) {
	onBothStores(t, func(t *testing.T, fresh func(uint32) syncStore) {
		s, alone := newStoreServer(emptyTestCluster(t), fresh(64), 1, 3), configurationOf(1)
		before, identity := *s.node(), raft.Identity{Cluster: clusterID, Self: s.member}
		if refusal := s.driver.Bootstrap(s, &identity, &alone); refusal.Code != raft.NotEmpty || *s.node() != before {
			t.Errorf("bootstrap: got %+v, and the node is unchanged: %t", refusal, *s.node() == before)
		}
		if refusal := s.driver.Join(s, &identity); refusal.Code != raft.NotEmpty || *s.node() != before {
			t.Errorf("join: got %+v, and the node is unchanged: %t", refusal, *s.node() == before)
		}
	})
}

func TestNoStoreIsInitializedOrStartedForAMemberWithoutAnID(t *testing.T) {
	tc, store, nameless := newTestCluster(t, 1), newQueue(8), raft.Identity{Cluster: clusterID}
	twice := membersOf([]raft.ID{1, 1})
	got := new(raft.Driver).Bootstrap(store, &raft.Identity{Self: memberOf(1)}, &twice)
	tc.check(got.Code == raft.BadConfiguration, "a bootstrap with a member twice: %v", got)
	got = new(raft.Driver).Join(store, &nameless)
	tc.check(got.Code == raft.BadConfiguration, "a join: %v", got)
	store.Write(&raft.Write{Number: 1, Kind: raft.WriteIdentity, Identity: nameless, Snapshot: &raft.Snapshot{}})
	got = new(raft.Driver).Start(&tc.settings, tc.server(1), store, tc.server(1))
	tc.check(got.Code == raft.EmptyStore, "a start: %v", got)
}

// A countingClock returns 1 as its first jitter, then 2, and so on.
type countingClock struct {
	*server
	draws raft.Duration
}

func (c *countingClock) Jitter(raft.Duration) raft.Duration {
	c.draws++
	return c.draws
}

func TestEachElectionTimeoutHasItsOwnJitterAndAnOffsetFromThe33rdOn(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(2)
	s.driver.Start(&tc.settings, &countingClock{server: s}, s, s)
	for draw := raft.Instant(1); draw <= 33; draw++ {
		jitter := s.driver.Deadline() - tc.now - timeout
		tc.check((jitter == draw) == (draw <= 32), "timeout %d has the jitter %d", draw, jitter)
		tc.now = s.driver.Deadline()
		s.driver.Wake()
	}
}
