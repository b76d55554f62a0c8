package raft_test

import (
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// damagedCluster returns three servers with committed commands. Server 3 has restarted after a crash, and its entry 3
// is damaged.
func damagedCluster(t *testing.T) (*testCluster, *server) {
	t.Helper()
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	for _, command := range []string{"a", "b", "c"} {
		leader.propose(command)
	}
	tc.run(3 * heartbeat)
	s := tc.server(3)
	s.crash()
	s.damaged = 3
	tc.start(s)
	return tc, s
}

// §3.5: entries with the same index and term are the same entry, so any peer can supply the data.
func TestADamagedEntryIsFetchedFromAPeerAndOnlyThenApplied(t *testing.T) {
	tc, s := damagedCluster(t)
	applied := false
	for range 20 {
		tc.runWhere(heartbeat, func(p *packet) bool { return p.Kind != raft.FetchEntryReply })
		applied = applied || s.applied >= 3
	}
	tc.check(!applied && s.applied == 2, "server 3 should apply up to the damaged entry and no further: %d", s.applied)
	tc.check(s.node().Commit() == 4, "it should follow all the same")
	tc.server(1).propose("d")
	tc.run(3 * timeout)
	tc.check(s.repaired == "b", "the entry was repaired with %q", s.repaired)
	tc.check(slices.Equal(s.machine, []string{"a", "b", "c", "d"}), "it applied %q", s.machine)
}

// In a large cluster, a repair would take too long if the only peer that has the entry were rarely asked.
func TestEveryPeerIsEquallyLikelyToBeAskedForADamagedEntry(t *testing.T) {
	tc := newTestCluster(t, 5)
	tc.elect(1).propose("a")
	tc.run(3 * heartbeat)
	s := tc.server(5)
	s.crash()
	s.damaged = 2
	tc.start(s)
	var asked []raft.ID
	tc.sent = func(p *packet) {
		if p.Kind == raft.FetchEntry {
			asked = append(asked, p.To.ID)
		}
	}
	for len(asked) < 8 { // The last four draws have consecutive jitter, so they must reach all four peers.
		s.jitter++
		tc.runWhere(heartbeat, func(p *packet) bool { return p.Kind != raft.FetchEntryReply })
	}
	for id := raft.ID(1); id <= 4; id++ {
		tc.check(slices.Contains(asked[4:], id), "server %d was not asked in four draws of %v", id, asked)
	}
}

func TestADamagedEntryIsFetchedWithoutALeader(t *testing.T) {
	tc, s := damagedCluster(t)
	tc.server(1).crash()
	var asked []raft.ID
	tc.sent = func(p *packet) {
		if p.Kind == raft.FetchEntry {
			asked = append(asked, p.To.ID)
		}
	}
	for range 40 { // The test controls the random choice of the peer.
		s.jitter = (s.jitter + 1) % 2
		tc.runWhere(timeout/2, func(p *packet) bool {
			return p.Kind == raft.FetchEntry || p.Kind == raft.FetchEntryReply
		})
	}
	tc.check(slices.Contains(asked, 1) && slices.Contains(asked, 2), "it should ask all others: %v", asked)
	tc.check(s.damaged == 0 && s.repaired == "b", "server 2 has the entry")
}

// An entry with the same index but another term is a different entry.
func TestAnEntryOfAnotherTermIsNeitherSentNorAcceptedAsARepair(t *testing.T) {
	tc, s := damagedCluster(t)
	tc.inFlight = nil
	tc.server(2).receive(raft.Message{Kind: raft.FetchEntry, From: memberOf(3), Term: 1, Index: 3, LogTerm: 2})
	tc.server(2).expectNone(raft.FetchEntryReply)
	p := &packet{
		Message: raft.Message{Kind: raft.FetchEntryReply, Cluster: clusterID, From: memberOf(2), To: memberOf(3), Term: 2, Index: 3, LogTerm: 2, Bytes: 1},
		entries: commands(3, 2, "x"),
	}
	tc.deliverTo(s, p)
	tc.check(s.damaged == 3 && s.node().Role() != raft.Stopped, "the entry should still be damaged")
}

// The leader's snapshot replaces an entry that no server has any more. The rest of the log must stay, because the later
// entries may have been acknowledged.
func TestASnapshotRepairsADamagedEntryThatThePeersHaveCompacted(t *testing.T) {
	tc, s := damagedCluster(t)
	for _, id := range []raft.ID{1, 2} {
		tc.server(id).snapshotAt(4)
	}
	tc.server(1).propose("d")
	tc.run(0)
	last := s.node().Last()
	shortest := last
	tc.changed = func(changed *server) {
		if changed == s {
			shortest = min(shortest, s.node().Last())
		}
	}
	tc.run(6 * timeout)
	tc.check(s.damaged == 0, "the snapshot should replace the damaged entry")
	tc.check(last == 5 && shortest == last, "the log should not have become shorter than %d: %d", last, shortest)
	tc.check(slices.Equal(s.machine, []string{"a,b,c", "d"}), "it applied %q", s.machine)
	s.restart()
	tc.run(3 * heartbeat)
	tc.check(slices.Equal(s.machine, []string{"a,b,c", "d"}), "after a restart it applied %q", s.machine)
	tc.server(1).propose("e")
	tc.run(3 * heartbeat)
	tc.check(slices.Equal(s.machine, []string{"a,b,c", "d", "e"}), "later it applied %q", s.machine)
}

func TestALeaderThatCannotRepairADamagedEntryTransfersLeadership(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.propose("a")
	tc.run(heartbeat)
	leader.damaged = 2
	tc.runWhere(2*timeout, func(p *packet) bool { return p.Kind != raft.FetchEntryReply })
	tc.check(leader.node().Role() != raft.Leader, "server 1 should have handed over")
}

// A peer may have been built with larger capacities, which is no reason to stop.
func TestAnAppendOfMoreEntriesThanABatchIsRefusedAndDoesNotStopTheNode(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(2)
	refusal := s.receive(raft.Message{Kind: raft.Append, From: memberOf(1), Term: 1, Last: raft.MaxBatch + 1, EntryTerm: 1})
	tc.check(refusal.Code == raft.TooLarge, "got %v", refusal)
	tc.check(s.node().Role() == raft.Follower && s.node().Term() == 0, "it should go on as if nothing had come")
}

// §5, §3.5: terms never decrease along a log, so a snapshot beyond the commit index cannot have a lower term than the
// committed entries.
func TestASnapshotOfAnEarlierTermThanWhatIsCommittedStopsTheNode(t *testing.T) {
	tc, leader := withLaggingFollower(t)
	chunk := *tc.take(kind(raft.SnapshotChunk, 3))[0]
	s := tc.server(2)
	leader.propose("x")
	tc.deliverWhere(cutOff(3))
	described := *chunk.snapshot
	described.Index, described.Term = s.node().Commit()+5, 0
	chunk.To, chunk.Index, chunk.LogTerm, chunk.snapshot = s.member, described.Index, 0, &described
	refusal := tc.deliverTo(s, &chunk)
	tc.check(refusal.Code == raft.Diverged, "got %v", refusal)
}

// A copy of an entry counts towards a quorum only if its data can be read.
func TestADamagedEntryDoesNotCountForACommitUntilItIsRepaired(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	tc.server(2).crash()
	s := tc.server(3)
	leader.propose("a")
	leader.propose("b")
	tc.deliver(kind(raft.Append, 3))
	tc.inFlight = nil // The acknowledgements are lost.
	s.crash()
	s.damaged = 2
	tc.start(s)
	tc.runWhere(3*heartbeat, func(p *packet) bool { return p.Kind != raft.FetchEntryReply && cutOff(2)(p) })
	tc.check(leader.node().Commit() == 1, "entry 2 is on server 1 only, and must not be committed")
	s.jitter = 0 // With this jitter, the server asks server 1.
	tc.runWhere(6*heartbeat, cutOff(2))
	tc.check(s.damaged == 0 && leader.node().Commit() == 3, "after the repair, both entries should be committed")
}

func TestADamagedEntryThatTheServersOwnSnapshotCoversIsCompacted(t *testing.T) {
	tc, s := damagedCluster(t)
	for _, id := range []raft.ID{1, 2} {
		tc.server(id).snapshotAt(4)
	}
	s.damaged = 0
	tc.run(heartbeat)
	var taken raft.Snapshot
	s.TakeSnapshot(4, []byte("a,b,c"), &taken)
	if refusal := s.driver.Compact(&taken, 2); refusal.Code != raft.OK {
		t.Fatal(refusal)
	}
	s.crash()
	s.damaged = 4
	tc.start(s)
	chunks := 0
	tc.sent = func(p *packet) {
		if p.Kind == raft.SnapshotChunk {
			chunks++
		}
	}
	tc.run(5 * timeout)
	tc.check(s.damaged == 0 && chunks == 0, "its own snapshot stands for entry 4; %d chunks were sent", chunks)
}

// An entry that the leader sends again is not written again, although its stored data may have been lost meanwhile.
func TestARepeatedAppendIsNotAcknowledgedBeyondADamagedEntry(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.propose("a")
	leader.propose("b")
	again := tc.take(kind(raft.Append, 3))
	s := tc.server(3)
	for _, p := range again {
		tc.deliverTo(s, p)
	}
	tc.take(kind(raft.AppendReply, 1)) // The acknowledgements are lost.
	s.damaged = 2
	for _, p := range again {
		tc.deliverTo(s, p)
	}
	for _, p := range tc.take(kind(raft.AppendReply, 1)) {
		tc.check(!p.Reject && p.Index <= 1, "server 3 acknowledges entry %d, although entry 2 is damaged", p.Index)
	}
	s.damaged = 0
	for _, p := range again {
		tc.deliverTo(s, p)
	}
	tc.deliver(kind(raft.AppendReply, 1))
	tc.check(leader.node().Match(2) == 3, "after the repair, it should: %d", leader.node().Match(2))
}

func TestALeaderDoesNotCountItsOwnDamagedEntryForACommit(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.propose("a")
	tc.deliver(kind(raft.Append, 2))
	leader.damaged = 2
	tc.deliver(kind(raft.AppendReply, 1))
	tc.check(leader.node().Commit() == 1, "entry 2 is on server 2 only, and must not be committed")
	tc.runWhere(timeout/2, cutOff(3))
	tc.check(leader.damaged == 0 && leader.node().Commit() >= 2, "with the entry fetched from server 2 it should be: %d", leader.node().Commit())
}

// A leader that can't read an entry, of which no other server has a copy, would block the cluster for ever.
func TestALeaderWithADamagedEntryStepsDownIfItsTransferFails(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	tc.run(heartbeat)
	leader.propose("a")
	tc.inFlight = nil // No other server gets the entry.
	leader.damaged = leader.node().Last()
	tc.run(6 * timeout)
	tc.check(leader.node().Role() == raft.Follower, "server 1 should have stepped down")
	for _, id := range []raft.ID{2, 3} {
		if s := tc.server(id); s.node().Role() == raft.Leader {
			tc.check(s.node().Commit() > 1, "the next leader should commit its no-op")
			return
		}
	}
	tc.check(false, "another server should lead")
}

// Fetching the entry takes one round trip, whereas an election takes longer.
func TestALeaderWithADamagedEntryStaysLeaderIfAPeerHasTheEntry(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.propose("a")
	tc.run(3 * heartbeat)
	term := leader.node().Term()
	leader.damaged = 2
	tc.run(3 * timeout)
	tc.check(leader.damaged == 0 && leader.repaired == "a", "server 2 or 3 has the entry")
	tc.check(leader.node().Role() == raft.Leader && leader.node().Term() == term, "server 1 should go on leading")
}

// Server 3 is dead. Server 1 has the longest log, with a damaged entry that server 2 has compacted. Only a leader sends
// snapshots, and only server 1 can win.
func TestTheServerWithTheLongestLogLeadsDespiteADamagedEntryThatItsPeersHaveCompacted(t *testing.T) {
	t.Run("known at the start", func(t *testing.T) { testDamagedEntryCompactedElsewhere(t, false) })
	t.Run("found while it asks for pre-votes", func(t *testing.T) { testDamagedEntryCompactedElsewhere(t, true) })
}

func testDamagedEntryCompactedElsewhere(t *testing.T, late bool) {
	t.Helper()
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	for range 10 {
		leader.propose("x")
		tc.run(heartbeat)
	}
	tc.run(3 * heartbeat)
	tc.server(3).crash()
	two := tc.server(2)
	two.snapshotAt(two.applied)
	leader.propose("tail")
	tc.inFlight = nil
	leader.crash()
	if !late {
		leader.damaged = 5
	}
	tc.start(leader)
	if late {
		tc.runWhere(2*timeout, cutOff(1))
		tc.check(leader.node().Role() == raft.PreCandidate, "server 1 should ask for pre-votes")
		leader.damaged = 5
	}
	tc.run(20 * timeout)
	tc.check(leader.damaged == 0, "server 2's snapshot should replace the damaged entry")
	tc.check(two.node().Role() == raft.Leader && two.node().Commit() == two.node().Last(), "server 2 should lead")
	tc.check(two.node().Term() <= 4, "the term should not grow without end: %d", two.node().Term())
}

// Server 3 is dead, so every commit needs server 2, which has an old damaged entry that the leader has compacted.
// Server 2 replaces the entry with a snapshot of its own, so the leader need not send a snapshot.
func TestAServerReplacesADamagedEntryThatItHasAppliedWithItsOwnSnapshot(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	for range 10 {
		leader.propose("x")
		tc.run(heartbeat)
	}
	tc.run(2 * heartbeat)
	tc.server(3).crash()
	leader.snapshotAt(leader.applied)
	two := tc.server(2)
	two.damaged = 5
	sent := 0
	tc.sent = func(p *packet) {
		if p.Kind == raft.SnapshotChunk {
			sent++
		}
	}
	tc.run(2 * heartbeat)
	tc.check(two.driver.WantsSnapshot(), "server 2 should want a snapshot")
	two.snapshotAt(two.applied)
	tc.run(2 * heartbeat)
	index, term := leader.propose("after")
	tc.run(heartbeat)
	tc.check(leader.node().Fate(index, term) == raft.Committed, "server 2 should acknowledge again")
	tc.check(two.damaged == 0 && sent == 0, "%d chunks were sent, damaged is %d", sent, two.damaged)
}

func TestAServerAcknowledgesTheEntriesBeforeADamagedEntryAndDoesNotCampaign(t *testing.T) {
	s := inRole(t, raft.Follower)
	s.receiveAppend(2, 5, 0, 0, 0, commands(1, 5, "a", "b", "c")...)
	s.tc.inFlight, s.damaged = nil, 3
	for _, k := range []raft.MessageKind{raft.Heartbeat, raft.TimeoutNow} {
		s.receive(raft.Message{Kind: k, From: memberOf(2), Term: 5})
	}
	reply := s.reply(raft.HeartbeatReply)
	s.tc.check(reply.Index == 2 && s.node().Role() == raft.Follower, "it vouches for %d entries", reply.Index)
}
