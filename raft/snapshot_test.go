package raft_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// snapshotAt takes a snapshot of what the server has applied at an index and
// drops the log up to it.
func (s *server) snapshotAt(index raft.Index) {
	s.tc.t.Helper()
	if refusal := s.trySnapshot(index); refusal.Code != raft.OK {
		s.tc.t.Fatalf("server %d refuses a snapshot at %d: %v", s.member.ID, index, refusal)
	}
}

func (s *server) trySnapshot(index raft.Index) raft.Refusal {
	var taken raft.Snapshot
	s.TakeSnapshot(index, []byte(strings.Join(s.machine, ",")), &taken)
	refusal := s.driver.Compact(&taken, index)
	s.applyCommitted()
	return refusal
}

// withLaggingFollower returns a test cluster in which server 3 needs the leader's snapshot, and the first chunk is in
// flight.
func withLaggingFollower(t *testing.T) (*testCluster, *server) {
	t.Helper()
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	for i := range 6 {
		leader.propose(fmt.Sprint("c", i))
		tc.deliverWhere(cutOff(3))
	}
	leader.snapshotAt(leader.node().Commit())
	for len(tc.take(func(p *packet) bool { return false })) == 0 {
		tc.advance(heartbeat)
		for range 4 {
			tc.deliver(func(p *packet) bool { return p.Kind != raft.SnapshotChunk })
		}
		if slices.ContainsFunc(tc.inFlight, kind(raft.SnapshotChunk, 3)) {
			return tc, leader
		}
		if tc.now > 100_000*millisecond {
			t.Fatalf("no chunk is sent: %s", tc.describe())
		}
	}
	return tc, leader
}

// §5
func TestAFollowerThatLacksCompactedEntriesIsSentTheSnapshot(t *testing.T) {
	tc, leader := withLaggingFollower(t)
	tc.run(2 * heartbeat)
	s := tc.server(3)
	leader.propose("after")
	tc.run(2 * heartbeat)
	want := []string{"c0,c1,c2,c3,c4,c5", "after"}
	tc.check(slices.Equal(s.machine, want), "server 3 has %q, want %q", s.machine, want)
	s.restart()
	tc.check(s.node().Commit() >= 7, "it should remember the snapshot")
}

// §5, Figure 5.3
func TestALateOrMixedUpChunkIsHarmless(t *testing.T) {
	tc, leader := withLaggingFollower(t)
	s := tc.server(3)
	var seen []*packet
	tc.sent = func(p *packet) {
		if p.Kind == raft.SnapshotChunk {
			seen = append(seen, p)
		}
	}
	firstChunk := tc.take(kind(raft.SnapshotChunk, 3))[0]
	mixed := *firstChunk
	other := *firstChunk.snapshot
	other.Digest++
	mixed.snapshot = &other
	tc.deliverPacket(firstChunk)
	tc.deliverPacket(&mixed) // A chunk of another snapshot restarts the transfer.
	tc.deliverPacket(firstChunk)
	tc.deliverPacket(firstChunk)
	for range 6 { // Deliver every chunk twice, and the first chunk once more.
		for _, p := range tc.take(kind(raft.SnapshotChunk, 3)) {
			tc.deliverPacket(p)
			tc.deliverPacket(p)
			tc.deliverPacket(firstChunk)
		}
		tc.deliver(func(p *packet) bool { return p.Kind != raft.SnapshotChunk })
	}
	tc.run(3 * timeout / 2)
	tc.check(len(s.machine) > 0 && s.machine[0] == "c0,c1,c2,c3,c4,c5", "server 3 has %q", s.machine)
	for _, p := range seen { // Deliver the chunks again after the transfer has ended.
		tc.deliverPacket(p)
	}
	tc.check(s.node().Stopped() == raft.OK && s.node().Commit() >= leader.node().Commit()-1, "late chunks should change nothing")
}

// §5: a damaged snapshot is asked for again.
func TestADamagedSnapshotIsSentAgain(t *testing.T) {
	tc, _ := withLaggingFollower(t)
	p := tc.take(kind(raft.SnapshotChunk, 3))[0]
	p.chunk[0] ^= 1
	tc.deliverPacket(p)
	tc.run(timeout)
	s := tc.server(3)
	tc.check(len(s.machine) == 1 && s.machine[0] == "c0,c1,c2,c3,c4,c5", "server 3 has %q", s.machine)
}

// §5: "If instead the follower receives a snapshot that describes a prefix of its
// log, the entries following the snapshot are still valid and must be retained."
func TestAFollowerWhoseLogHoldsTheSnapshotsLastEntryKeepsWhatFollows(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	s.receiveAppend(1, 1, 0, 0, 0, commands(1, 1, "a", "b", "c")...)
	s.reply(raft.AppendReply)
	snapshot := raft.Snapshot{Index: 2, Term: 1, Size: 1, Configuration: configurationOf(3)}
	tc.deliverPacket(&packet{
		Message:  raft.Message{Kind: raft.SnapshotChunk, Cluster: clusterID, From: memberOf(1), To: s.member, Term: 1, Index: 2, LogTerm: 1, Bytes: 1},
		snapshot: &snapshot, chunk: []byte{1},
	})
	tc.check(s.reply(raft.AppendReply).Index == 2, "it should acknowledge the snapshot")
	tc.check(s.node().Last() == 3 && s.node().Commit() == 2, "and keep entry 3")
}

// §5.1
func TestTheLogIsCompactedOnlyWhenTheSnapshotIsDurable(t *testing.T) {
	tc := newTestCluster(t, 1)
	s := tc.server(1)
	tc.run(timeout)
	s.propose("x")
	s.slow = true
	s.snapshotAt(s.node().Commit())
	_, _, _, held := s.Header(1)
	tc.check(held, "the log should still be there")
	refusal := s.trySnapshotAgain()
	tc.check(refusal.Code == raft.SnapshotOutOfRange || refusal.Code == raft.SnapshotPending, "got %v", refusal)
	s.persist()
	_, _, _, held = s.Header(1)
	tc.check(!held, "now it should be gone")
}

func (s *server) trySnapshotAgain() raft.Refusal {
	return s.driver.Compact(&raft.Snapshot{Index: s.node().Commit()}, s.node().Commit())
}

func TestASnapshotOutOfRangeIsRefused(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.propose("x")
	for _, index := range []raft.Index{0, leader.node().Commit() + 1, 1000} {
		refusal := leader.driver.Compact(&raft.Snapshot{Index: index}, index)
		tc.check(refusal.Code == raft.SnapshotOutOfRange, "at %d: got %v", index, refusal)
	}
}

func TestTheSnapshotThatIsBeingSentIsKept(t *testing.T) {
	tc, leader := withLaggingFollower(t)
	leader.propose("x")
	tc.deliverWhere(cutOff(3))
	leader.receive(raft.Message{Kind: raft.HeartbeatReply, From: memberOf(3), Term: 1})
	refusal := leader.trySnapshot(leader.node().Commit())
	tc.check(refusal.Code == raft.SnapshotPinned && refusal.Node == 3, "got %v", refusal)
	tc.runWhere(timeout+heartbeat, cutOff(3))
	refusal = leader.trySnapshot(leader.node().Commit())
	tc.check(refusal.Code == raft.OK, "once the peer has been silent: got %v", refusal)
}

// §5: acknowledged entries must stay. The snapshot's last entry is not in the log when the transfer begins, but has
// arrived by the time the snapshot is checked.
func TestEntriesThatArriveWhileASnapshotIsCheckedStay(t *testing.T) {
	tc := newTestCluster(t, 3)
	follower := tc.server(3).bare()
	snapshot := raft.Snapshot{Index: 2, Term: 1, Size: 1, Digest: 7, Configuration: configurationOf(3)}
	follower.receive(raft.Message{Kind: raft.SnapshotChunk, From: memberOf(1), Term: 1, Index: 2, LogTerm: 1, Bytes: 1}, snapshot)
	tc.check(follower.out.Check, "the snapshot is complete and should be checked")
	follower.receive(raft.Message{Kind: raft.Append, From: memberOf(1), Term: 1, Last: 3, EntryTerm: 1, Bytes: 3})
	acknowledged := follower.sent(raft.AppendReply)
	tc.check(len(acknowledged) == 1 && acknowledged[0].Index == 3, "entry 3 should be acknowledged")
	follower.step(raft.Input{Kind: raft.SnapshotChecked, Intact: true, Snapshot: snapshot})
	tc.check(follower.Last() == 3 && follower.out.SaveSnapshot != raft.WriteInstall, "and stay in the log, which ends at %d", follower.Last())
	tc.check(follower.Commit() == 2, "the snapshot tells that entry 2 is committed")
}

// When a leader can accept no more proposals, making room matters more than finishing the transfer of the old snapshot.
func TestTheSnapshotThatIsBeingSentCanBeReplacedWhenTheLogHasNoRoomForEntries(t *testing.T) {
	tc, leader := withLaggingFollower(t)
	leader.propose("x")
	tc.deliverWhere(cutOff(3))
	leader.receive(raft.Message{Kind: raft.HeartbeatReply, From: memberOf(3), Term: 1})
	index := leader.node().Commit()
	refusal := leader.trySnapshot(index)
	tc.check(refusal.Code == raft.SnapshotPinned, "while there is room: got %v", refusal)
	leader.full = true
	refusal = leader.trySnapshot(index)
	tc.check(refusal.Code == raft.OK, "without room: got %v", refusal)
	leader.full = false
	tc.run(timeout)
	tc.check(tc.server(3).applied == index, "server 3 should be sent the newer snapshot instead")
}

// A leader that has run out of bytes can accept no more proposals either, even if more entries would fit.
func TestTheSnapshotThatIsBeingSentCanBeReplacedWhenTheLogHasNoRoomForBytes(t *testing.T) {
	tc, leader := withLaggingFollower(t)
	leader.propose("x")
	tc.deliverWhere(cutOff(3))
	leader.receive(raft.Message{Kind: raft.HeartbeatReply, From: memberOf(3), Term: 1})
	leader.fewBytes = true
	refusal := leader.trySnapshot(leader.node().Commit())
	tc.check(refusal.Code == raft.OK, "with room for entries, but not for their bytes: got %v", refusal)
}

// A follower must keep getting heartbeats while it receives a snapshot, or it would start an election.
func TestHeartbeatsDoNotQueueBehindChunks(t *testing.T) {
	tc, _ := withLaggingFollower(t)
	tc.inFlight = nil
	heartbeats := 0
	for range 20 { // every chunk is lost
		tc.advance(heartbeat)
		heartbeats += len(tc.take(kind(raft.Heartbeat, 3)))
		tc.deliver(cutOff(3))
		tc.deliver(cutOff(3))
		tc.take(kind(raft.SnapshotChunk))
	}
	tc.check(heartbeats == 20, "%d heartbeats were sent in 20 intervals", heartbeats)
}

// §5, §4.1: a snapshot must name the configuration at its index. A joining server that receives the log from the first
// entry on knows no configuration until it reaches a configuration entry. If the server later led and sent a snapshot
// without a configuration, the receiver would stop.
func TestAJoinerTakesNoSnapshotBeforeItKnowsAConfiguration(t *testing.T) {
	tc := newTestCluster(t, 3, func(l *testCluster) { l.settings.MaxMessageBytes, l.settings.MaxInflightBytes = 10, 10 })
	leader := tc.elect(1)
	for range 6 {
		leader.propose("0123456789")
		tc.run(heartbeat)
	}
	joiner := tc.join(4)
	added := leader.change(membersOf([]raft.ID{1, 2, 3}, 4))
	for end := tc.now + timeout; joiner.applied < 3 && tc.now < end; {
		tc.runWhere(millisecond, func(p *packet) bool { return p.To.ID != 4 || p.Kind != raft.Append || p.Last < 4 || p.Index > 4 })
	}
	refusal := joiner.trySnapshot(joiner.applied)
	tc.check(refusal.Code == raft.SnapshotOutOfRange && joiner.applied < added, "at %d: got %v", joiner.applied, refusal)
	tc.run(timeout)
	joiner.snapshotAt(joiner.applied)

	leader.change(membersOf([]raft.ID{1, 2, 3, 4}))
	tc.run(timeout)
	leader.driver.Transfer(memberOf(4))
	tc.run(timeout)
	fifth := tc.join(5)
	joiner.change(membersOf([]raft.ID{1, 2, 3, 4}, 5))
	tc.run(10 * timeout)
	tc.check(fifth.node().Stopped() == raft.OK && fifth.applied == joiner.applied, "the joiner's snapshot should bring server 5 up to date")
}

// A read error on the leader's disk must not make a follower stop.
func TestAChunkThatCannotBeReadIsNotSent(t *testing.T) {
	tc, leader := withLaggingFollower(t)
	tc.inFlight = nil
	leader.corruptSnapshot = true
	tc.run(5 * heartbeat)
	s := tc.server(3)
	tc.check(s.node().Stopped() == raft.OK && s.applied < 7, "server 3 should wait")
	leader.corruptSnapshot = false
	tc.run(5 * heartbeat)
	tc.check(s.applied == 7, "and be sent the snapshot when it can be read")
}

func TestASnapshotOfAnEmptyStateReachesAServerThatLacksItsEntries(t *testing.T) {
	for name, receiver := range map[string]func(tc *testCluster, leader *server) *server{
		"a new learner": func(tc *testCluster, leader *server) *server {
			tc.addLearners(leader, 4)
			return tc.server(4)
		},
		"its only chunk is lost at first": func(tc *testCluster, _ *server) *server {
			tc.start(tc.server(3))
			lost := 0
			tc.runWhere(5*heartbeat, func(p *packet) bool {
				if p.Kind == raft.SnapshotChunk {
					lost++
				}
				return p.Kind != raft.SnapshotChunk
			})
			tc.check(lost > 0, "no chunk was sent")
			return tc.server(3)
		},
		"the leader has loaded it at a restart": func(tc *testCluster, leader *server) *server {
			leader.restart()
			tc.start(tc.server(3))
			tc.elect(1)
			return tc.server(3)
		},
	} {
		t.Run(name, func(t *testing.T) {
			tc, leader := withSixEntries(t, 3)
			tc.crash(3)
			tc.checkWritable(cutOff())
			var empty raft.Snapshot
			leader.TakeSnapshot(leader.applied, nil, &empty)
			refusal := leader.driver.Compact(&empty, leader.applied)
			tc.check(refusal.Code == raft.OK, "got %v", refusal)
			s := receiver(tc, leader)
			tc.run(timeout)
			s.restart()
			tc.checkWritable(cutOff())
			tc.check(slices.Equal(s.machine, []string{"", "w"}), "it has applied %q", s.machine)
		})
	}
}
