package raft_test

import (
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// withSixEntries returns a cluster whose servers have all applied server 1's no-op and five commands.
func withSixEntries(t *testing.T, voters int) (*testCluster, *server) {
	t.Helper()
	tc := newTestCluster(t, voters)
	leader := tc.elect(1)
	for _, command := range []string{"a", "b", "c", "d", "e"} {
		leader.propose(command)
	}
	tc.run(2 * heartbeat)
	tc.checkAllHaveApplied(6)
	return tc, leader
}

// takeWantedSnapshots takes a snapshot on each server whose driver asks for one.
func (tc *testCluster) takeWantedSnapshots() {
	for _, s := range tc.servers {
		if !s.down && s.driver.WantsSnapshot() {
			s.snapshotAt(s.applied)
		}
	}
}

// Exactly a quorum is alive, so the server with the longest log must win or vote.
func TestAQuorumRecoversWhenItsLongestLogHasAnOldDamagedEntry(t *testing.T) {
	for _, c := range []struct {
		name            string
		voters          int
		dead, compacted []raft.ID
		longest         raft.ID
		damaged         raft.Index
	}{
		{"both peers of five have compacted it", 5, []raft.ID{4, 5}, []raft.ID{2, 3}, 1, 3},
		{"a follower lacks the last entry of its peer's snapshot", 3, []raft.ID{1}, []raft.ID{2}, 3, 6},
		{"the only other voter has compacted the no-op", 2, nil, []raft.ID{2}, 1, 1},
		{"both peers of five have it", 5, []raft.ID{4, 5}, nil, 1, 3},
		{"a follower lacks the last entry of its peer's log", 3, []raft.ID{1}, nil, 3, 6},
		{"the only other voter has the no-op", 2, nil, nil, 1, 1},
		{"one peer of four has it and one has compacted it", 4, []raft.ID{4}, []raft.ID{2}, 1, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			for seed := range uint64(10) {
				tc, leader := withSixEntries(t, c.voters)
				for _, id := range c.compacted {
					tc.server(id).snapshotAt(6)
				}
				leader.propose("last")
				tc.deliverWhere(kind(raft.Append, c.longest))
				s := tc.server(c.longest)
				tc.crash(c.dead...)
				s.damaged = c.damaged
				s.restart()
				tc.runWithJitter(30*timeout, seeded(seed), cutOff())
				next := tc.checkWritable(cutOff())
				tc.check(s.damaged == 0 && s.applied == next.applied, "seed %d: entry %d is damaged, %d are applied", seed, s.damaged, s.applied)
				tc.check(slices.Contains(s.machine, "last") && next.node().Term() <= 4, "seed %d: it has applied %q", seed, s.machine)
			}
		})
	}
}

// A dead server may have acknowledged the entry, so the others must wait for it.
func TestADamagedEntryThatNoLivePeerHasIsKeptUntilTheDeadServersReturn(t *testing.T) {
	for _, c := range []struct {
		name            string
		voters          int
		dead            []raft.ID
		holder          raft.ID
		stored, restart bool // stored: the dead servers have the entry; restart: the server with the damaged entry restarts
	}{
		{"two of five are dead", 5, []raft.ID{4, 5}, 1, false, true},
		{"the leader finds the damage while it runs", 3, []raft.ID{3}, 1, false, false},
		{"the dead follower has acknowledged it", 3, []raft.ID{3}, 1, true, true},
		{"the dead leader has committed it", 3, []raft.ID{1}, 2, true, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			tc, leader := withSixEntries(t, c.voters)
			s, random := tc.server(c.holder), seeded(1)
			index, term := leader.propose("last")
			tc.deliverWhere(func(p *packet) bool {
				return c.stored && (p.To == s.member || slices.Contains(c.dead, p.To.ID))
			})
			tc.check((leader.node().Fate(index, term) == raft.Committed) == c.stored, "the commit index is not as planned")
			tc.crash(c.dead...)
			if s.damaged = index; c.restart {
				s.restart()
			}
			tc.runWithJitter(50*timeout, random, cutOff())
			tc.check(tc.currentLeader() == nil, "no server should lead")
			tc.check(s.node().Last() == index && s.node().Term() == term, "the entry and the term should stay")
			for _, id := range c.dead {
				tc.start(tc.server(id))
			}
			tc.runWithJitter(20*timeout, random, cutOff())
			tc.checkAllHaveApplied(tc.checkWritable(cutOff()).applied)
			tc.check(slices.Contains(s.machine, "last") == c.stored, "it has applied %q", s.machine)
		})
	}
}

// No chunk is delivered, as if the leader's snapshot were very large.
func TestAnAppliedEntryThatIsDamagedCostsNoWritesAndNoSnapshotTransfer(t *testing.T) {
	for _, c := range []struct {
		name            string
		voters          int
		dead, compacted []raft.ID
		damaged         []raft.Index // the index of the damaged entry on each server
	}{
		{"on one follower of a quorum of five", 5, []raft.ID{4, 5}, []raft.ID{1, 2}, []raft.Index{0, 0, 3}},
		{"on both followers at different indexes", 3, nil, []raft.ID{1}, []raft.Index{0, 2, 4}},
		{"the last entry of the only follower", 2, nil, []raft.ID{1}, []raft.Index{0, 6}},
		{"on all three servers", 3, nil, nil, []raft.Index{4, 4, 4}},
		{"on all live servers of five", 5, []raft.ID{4, 5}, nil, []raft.Index{2, 2, 2}},
		{"the last entry of both voters", 2, nil, nil, []raft.Index{6, 6}},
		{"on the leader after its followers have compacted it", 3, nil, []raft.ID{2, 3}, []raft.Index{3}},
	} {
		t.Run(c.name, func(t *testing.T) {
			tc, leader := withSixEntries(t, c.voters)
			tc.crash(c.dead...)
			for _, id := range c.compacted {
				tc.server(id).snapshotAt(6)
			}
			for i, index := range c.damaged {
				tc.servers[i].damaged = index
			}
			noChunks := func(p *packet) bool { return p.Kind != raft.SnapshotChunk }
			tc.runWhere(heartbeat, noChunks)
			tc.takeWantedSnapshots()
			for range 20 {
				tc.check(tc.checkWritable(noChunks) == leader && leader.node().Term() == 1, "there was an election")
			}
			for _, s := range tc.servers {
				tc.check(s.down || s.damaged == 0 && s.applied == leader.applied, "server %d has not recovered", s.member.ID)
			}
		})
	}
}

func TestALeaderFetchesDamagedEntriesWithoutAnElection(t *testing.T) {
	for _, c := range []struct {
		name    string
		voters  int
		damaged []raft.Index // the entries that are damaged, one after the other
	}{
		{"its no-op among seven voters", 7, []raft.Index{1}},
		{"its last entry from the only follower", 2, []raft.Index{6}},
		{"four entries in turn", 5, []raft.Index{5, 2, 7, 5}},
	} {
		t.Run(c.name, func(t *testing.T) {
			tc, leader := withSixEntries(t, c.voters)
			random := seeded(1)
			for _, index := range c.damaged {
				leader.damaged = index
				tc.runWithJitter(2*timeout, random, cutOff())
				tc.check(leader.damaged == 0, "entry %d is still damaged", index)
				tc.check(tc.checkWritable(cutOff()) == leader && leader.node().Term() == 1, "entry %d has cost an election", index)
			}
		})
	}
}
