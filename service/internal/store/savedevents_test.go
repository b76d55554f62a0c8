package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/service/internal/samples"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// SavedRevisions returns a saved history of a cluster, with the revisions from first to last.
func SavedRevisions(cluster, first, last uint64) *savedWatchHistory {
	saved := &savedWatchHistory{cluster: cluster}
	for revision := first; revision <= last; revision++ {
		saved.events = append(saved.events, kv.Event{Item: kv.Item{Key: "saved", Revision: revision}})
	}
	return saved
}

// storeAtRevision returns a store of cluster 7 that remembers some of its changes.
func storeAtRevision(revision, remembered int) *Store {
	k := &Store{machine: newMachine(remembered, 2), cluster: func() uint64 { return 7 }}
	for range revision {
		k.machine.Apply(1, samples.DirectPut("key"))
	}
	return k
}

func revisionsOfEvents(events []kv.Event) (revisions []uint64) {
	for i := range events {
		revisions = append(revisions, events[i].Revision)
	}
	return revisions
}

func TestSavedEventsAreServedOnlyIfTheyReachThoseOfTheStore(t *testing.T) {
	k := storeAtRevision(8, 2) // it has those after 6
	for _, c := range []struct {
		saved *savedWatchHistory
		after uint64
		limit int
		want  string
	}{
		{nil, 5, 9, "those after 6"},
		{SavedRevisions(7, 3, 6), 2, 9, "[3 4 5 6 7 8]"},
		{SavedRevisions(7, 3, 8), 4, 3, "[5 6 7]"},
		{SavedRevisions(7, 3, 6), 2, 2, "[3 4]"},
		{SavedRevisions(7, 3, 6), 7, 9, "[8]"},
		{SavedRevisions(7, 3, 6), 1, 9, "those after 2"},
		{SavedRevisions(7, 6, 6), 5, 9, "[6 7 8]"},
		{SavedRevisions(7, 3, 5), 2, 9, "those after 6"},
		{SavedRevisions(7, 8, 8), 2, 9, "those after 6"},
		{SavedRevisions(9, 3, 6), 2, 9, "those after 6"},
	} {
		k.machine.savedHistory.Store(c.saved)
		events, err := k.events(nil, c.after, c.limit)
		got := fmt.Sprint(revisionsOfEvents(events))
		if forgotten, is := errors.AsType[*kv.CompactedError](err); is {
			got = fmt.Sprint("those after ", forgotten.Oldest)
		}
		if got != c.want {
			t.Errorf("%d after %d with %v: got %s, want %s", c.limit, c.after, c.saved, got, c.want)
		}
	}
}

func TestSavedEventsAreFreedOnceTheStoreRemembersAsManyNewerOnes(t *testing.T) {
	k := storeAtRevision(8, 2)
	k.dropSavedEvents(2) // there are none
	for last, kept := range map[uint64]bool{5: false, 6: true, 8: true} {
		k.machine.savedHistory.Store(SavedRevisions(7, 3, last))
		if k.dropSavedEvents(2); (k.machine.savedHistory.Load() != nil) != kept {
			t.Errorf("of the events up to %d remain %v", last, k.machine.savedHistory.Load())
		}
	}
}

func TestTheFileOfEventsHoldsTheLatestChangesThatAreRemembered(t *testing.T) {
	unknown := storeAtRevision(2, 4)
	unknown.cluster = func() uint64 { return 0 }
	for name, c := range map[string]struct {
		store       *Store
		remembered  int
		first, last uint64 // 0: there is no file
	}{
		"all":                   {storeAtRevision(3, 4), 4, 1, 3},
		"the latest":            {storeAtRevision(6, 9), 4, 3, 6},
		"after a snapshot":      {storeAtRevision(6, 2), 4, 5, 6},
		"none":                  {storeAtRevision(0, 4), 4, 0, 0},
		"of an unknown cluster": {unknown, 4, 0, 0},
	} {
		directory := t.TempDir()
		if err := c.store.SaveEvents(directoryAt(directory), c.remembered); err != nil {
			t.Fatal(err)
		}
		files, _ := os.ReadDir(directory)
		switch saved := loadEvents(directoryAt(directory)); {
		case saved == nil && c.first == 0 && len(files) == 0:
		case saved == nil:
			t.Errorf("%s: nothing is loaded from the files %v", name, files)
		case saved.cluster != 7 || !slices.Equal(revisionsOfEvents(saved.events), revisionsOfEvents(SavedRevisions(7, c.first, c.last).events)):
			t.Errorf("%s: got the revisions %v of cluster %d", name, revisionsOfEvents(saved.events), saved.cluster)
		}
	}
}

func TestTheFileOfEventsIsVoidOnceAnotherFileOfTheDirectoryChanges(t *testing.T) {
	directory := t.TempDir()
	if err := errors.Join(storeAtRevision(1, 1).SaveEvents(directoryAt(directory), 1),
		os.Mkdir(filepath.Join(directory, "folder"), 0o700)); err != nil {
		t.Fatal(err)
	}
	if loadEvents(directoryAt(directory)) == nil {
		t.Error("a new folder made the file void")
	}
	if err := os.WriteFile(filepath.Join(directory, "segment"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if saved := loadEvents(directoryAt(directory)); saved != nil {
		t.Errorf("got %v", saved)
	}
}

func TestAFileOfEventsWithAValidChecksumMustHoldConsecutiveChanges(t *testing.T) {
	for _, c := range []struct {
		revisions []uint64
		garbage   string
		valid     bool
	}{{[]uint64{4, 5}, "", true}, {[]uint64{4, 5}, "\xff", false}, {[]uint64{4, 6}, "", false}, {[]uint64{0, 1}, "", false}, {nil, "", false}} {
		message := &api.WatchResponse{Cluster: 7}
		for _, revision := range c.revisions {
			message.Events = append(message.Events, &api.Event{Item: &api.Item{Revision: revision}})
		}
		content, _ := proto.Marshal(message)
		content = append(content, c.garbage...)
		if saved := decodeEvents(binary.LittleEndian.AppendUint32(content, crc32.ChecksumIEEE(content)), 0); (saved != nil) != c.valid {
			t.Errorf("%v and %q: got %v", c.revisions, c.garbage, saved)
		}
	}
}

func TestEventsThatCantBeEncodedAreReportedAndNotSaved(t *testing.T) {
	k, directory := storeAtRevision(0, 1), t.TempDir()
	k.machine.Apply(1, samples.DirectPut("\xff"))
	err := k.SaveEvents(directoryAt(directory), 1)
	if files, _ := os.ReadDir(directory); err == nil || len(files) > 0 {
		t.Errorf("got %v and the files %v", err, files)
	}
}

func TestOnlyTheLatestEventsAreSavedIfAllWouldExceedTheLimit(t *testing.T) {
	for bytesMax, want := range map[int]int{10: 2, 11: 3, 100: 4} { // each has 5 bytes
		if latest := latestEvents(SavedRevisions(7, 1, 4).events, bytesMax); len(latest) != want ||
			latest[want-1].GetItem().GetRevision() != 4 {
			t.Errorf("%d bytes: got %v", bytesMax, latest)
		}
	}
}

func directoryAt(path string) *datadir.Directory { return datadir.At(environment.Environment{}, path) }
