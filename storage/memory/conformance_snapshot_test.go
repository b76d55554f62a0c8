package memory_test

import (
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/memory"
)

func TestASnapshotLeavesTheLogAsItIs(t *testing.T) {
	onEach(t, func(s *testStore) {
		s.append(1, "a", "b", "c")
		taken := s.snapshot(2, "state")
		stored := s.stored()
		equal(s, "snapshot", stored.Snapshot, taken)
		equal(s, "base", stored.Base, 0)
		same(s, "entries", s.texts(1, 3), []string{"a", "b", "c"})
		equal(s, "bytes", string(s.SnapshotBytes()), "state")
	})
}

func TestASnapshotPutAsideIsNotYetTheStores(t *testing.T) {
	onEach(t, func(s *testStore) {
		s.append(1, "a", "b")
		s.snapshot(1, "one")
		var taken raft.Snapshot
		equal(s, "taken", s.TakeSnapshot(2, []byte("two"), &taken), true)
		equal(s, "index", taken.Index, 2)
		equal(s, "size", taken.Size, 3)
		equal(s, "bytes", string(s.SnapshotBytes()), "one")
		equal(s, "chunk", string(s.Chunk(0, 10)), "one")
		s.snapshot(2, "two again")
		equal(s, "bytes", string(s.SnapshotBytes()), "two again")
	})
}

func TestAChunkIsAtMostAsLongAsAskedAndEndsWithTheSnapshot(t *testing.T) {
	onEach(t, func(s *testStore) {
		s.append(1, "a")
		s.snapshot(1, "abcdef")
		equal(s, "at the start", string(s.Chunk(0, 4)), "abcd")
		equal(s, "at the end", string(s.Chunk(4, 4)), "ef")
		equal(s, "after the end", string(s.Chunk(6, 4)), "")
		equal(s, "far after the end", string(s.Chunk(1<<63, unlimited)), "")
	})
}

func TestACompactionRemovesTheEntriesUpToItsIndex(t *testing.T) {
	onEach(t, func(s *testStore) {
		s.append(1, "a")
		s.append(2, "b", "c")
		s.configure(2, members(3))
		s.snapshot(4, "state")
		s.compact(2)
		stored := s.stored()
		equal(s, "base", stored.Base, 2)
		equal(s, "base term", stored.BaseTerm, 2)
		equal(s, "last", stored.Last, 4)
		_, _, _, ok := s.Header(2)
		equal(s, "a header at the base", ok, false)
		equal(s, "entries from the base", s.Entries(2, 4, unlimited, make([]raft.Entry, 5)), 0)
		equal(s, "entries from after it", s.Entries(3, 4, unlimited, make([]raft.Entry, 5)), 2)
		s.compact(4)
		equal(s, "a configuration compacted", s.Configuration(4, new(raft.Configuration)), false)
		equal(s, "base at the last", s.stored().Base, 4)
		equal(s, "room of an empty log", s.Room(), raft.Room{Entries: entriesMax, Bytes: bytesMax})
		s.append(3, "d")
		same(s, "entries", s.texts(5, 5), []string{"d"})
	})
}

func TestAReceivedSnapshotLiesApartUntilItIsInstalled(t *testing.T) {
	onEach(t, func(s *testStore) {
		s.append(1, "a", "b")
		own := s.snapshot(1, "own")
		received := leaderSnapshot(9, 4, "received")
		s.stage(received, 0, "recei")
		s.stage(received, 5, "ved")
		equal(s, "snapshot before", s.stored().Snapshot, own)
		equal(s, "bytes before", string(s.SnapshotBytes()), "own")
		equal(s, "intact", s.Intact(&received), true)
		s.do(raft.Write{Kind: raft.WriteInstall, Snapshot: &received})
		stored := s.stored()
		equal(s, "snapshot after", stored.Snapshot, received)
		equal(s, "bytes after", string(s.SnapshotBytes()), "received")
		equal(s, "still lying apart", s.Intact(&received) || s.Intact(&own), false)
		equal(s, "base", stored.Base, 9)
		equal(s, "base term", stored.BaseTerm, 4)
		equal(s, "last", stored.Last, 9)
		_, _, _, ok := s.Header(1)
		equal(s, "the old log", ok, false)
		s.append(5, "c")
		same(s, "the new log", s.texts(10, 10), []string{"c"})
	})
}

func TestAReceivedSnapshotIsIntactOnlyIfAllOfItIsThereAndRight(t *testing.T) {
	onEach(t, func(s *testStore) {
		received := leaderSnapshot(9, 4, "received")
		equal(s, "nothing", s.Intact(&received), false)
		s.stage(received, 0, "recei")
		equal(s, "a part", s.Intact(&received), false)
		s.stage(received, 6, "ed")
		equal(s, "a gap", s.Intact(&received), false)
		s.stage(received, 0, "receives")
		equal(s, "another byte", s.Intact(&received), false)
		s.stage(received, 0, "received!")
		equal(s, "a byte too many", s.Intact(&received), false)
		s.stage(received, 0, "received")
		equal(s, "all of it", s.Intact(&received), true)
		other := received
		other.Index++
		equal(s, "another snapshot", s.Intact(&other), false)
		other = received
		other.Digest++
		equal(s, "another digest", s.Intact(&other), false)
	})
}

func TestOffsetZeroStartsAnew(t *testing.T) {
	onEach(t, func(s *testStore) {
		s.stage(leaderSnapshot(5, 1, "an older one"), 0, "an ol")
		newer := leaderSnapshot(9, 2, "newer")
		s.stage(newer, 0, "new")
		s.stage(newer, 3, "er")
		equal(s, "intact", s.Intact(&newer), true)
	})
}

func TestAnEmptySnapshotCanBeTakenAndReceived(t *testing.T) {
	onEach(t, func(s *testStore) {
		s.append(1, "a")
		taken := s.snapshot(1, "")
		equal(s, "size", taken.Size, 0)
		received := leaderSnapshot(9, 2, "")
		s.stage(received, 0, "")
		equal(s, "intact", s.Intact(&received), true)
		s.do(raft.Write{Kind: raft.WriteInstall, Snapshot: &received})
		equal(s, "last", s.stored().Last, 9)
	})
}

func TestACrashForgetsASnapshotBeingReceived(t *testing.T) {
	onEach(t, func(s *testStore) {
		received := leaderSnapshot(9, 4, "received")
		s.stage(received, 0, "received")
		s.Crash()
		equal(s, "intact", s.Intact(&received), false)
		s.stage(received, 4, "ived")
		equal(s, "intact after another piece", s.Intact(&received), false)
	})
}

func TestTheNextSnapshotThatArrivesLeavesThePresentOneAsItIs(t *testing.T) {
	for _, kind := range []raft.WriteKind{raft.WriteInstall, raft.WriteInstallKeepLog} {
		onEach(t, func(s *testStore) {
			s.append(1, "a", "b")
			present := leaderSnapshot(2, 1, "present")
			s.stage(present, 0, "present")
			s.do(raft.Write{Kind: kind, Snapshot: &present})
			s.stage(leaderSnapshot(9, 1, "next one"), 0, "next")
			equal(s, "the snapshot", string(s.SnapshotBytes()), "present")
			equal(s, "its index", s.stored().Snapshot.Index, 2)
		})
	}
}

func TestAReceivedSnapshotIsIntactOnlyAsWhatWasAnnounced(t *testing.T) {
	onEach(t, func(s *testStore) {
		sent := leaderSnapshot(9, 2, "state")
		for name, change := range map[string]func(*raft.Snapshot){
			"index":  func(other *raft.Snapshot) { other.Index++ },
			"digest": func(other *raft.Snapshot) { other.Digest++ },
			"size":   func(other *raft.Snapshot) { other.Size++ },
		} {
			announced := sent
			change(&announced)
			s.stage(announced, 0, "state")
			equal(s, "intact, with another "+name+" announced", s.Intact(&sent), false)
			equal(s, "intact as announced, with another "+name, s.Intact(&announced), name == "index")
		}
	})
}

func TestASnapshotThatWasStagedOrReplacedLeavesNoTrace(t *testing.T) {
	onEach(t, func(s *testStore) {
		var before []raft.Snapshot
		for index := range raft.Index(3) {
			sent := leaderSnapshot(9+index, 2, "state")
			if q, is := s.store.(*memory.Queue); is {
				q.CrashKeeping(s.stored().Written) // so that it uses replaced buffers again
			}
			s.stage(sent, 0, "state")
			s.do(raft.Write{Kind: raft.WriteInstall, Snapshot: &sent})
			before = append(before, sent)
		}
		for _, old := range before {
			equal(s, "an installed snapshot is still being received", s.Intact(&old), false)
		}
		s.stage(leaderSnapshot(20, 3, "state"), 0, "st")
		var taken raft.Snapshot
		s.TakeSnapshot(11, []byte("state"), &taken)
		equal(s, "the snapshot that is taken", taken, raft.Snapshot{Index: 11, Digest: before[0].Digest, Size: 5})
	})
}
