package service

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

func putKeys(t *testing.T, s *Service, keys ...string) {
	t.Helper()
	for _, key := range keys {
		if _, err := s.cluster.host.Put(t.Context(), &api.PutRequest{Key: key}); err != nil {
			t.Fatal(err)
		}
	}
}

// watchedKeys returns the keys of the changes after a revision up to the present one, or the reason of a refusal.
func watchedKeys(t *testing.T, s *Service, prefix string, after uint64) (keys []string, reason string) {
	t.Helper()
	present := s.cluster.host.machine.view().Revision()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	err := s.cluster.host.watch(ctx, &api.WatchRequest{Prefix: prefix, After: &after}, false, func(r *api.WatchResponse) error {
		for _, event := range r.GetEvents() {
			keys = append(keys, event.GetItem().GetKey())
		}
		if r.GetRevision() >= present {
			cancel()
		}
		return nil
	})
	if ctx.Err() == nil {
		reason, _ = errorinfo.Reason(err)
	}
	return keys, reason
}

// restartAfterSnapshot returns the service after a restart that replays no entry.
func restartAfterSnapshot(c *VirtualCluster, s *Service, whileStopped func(file string)) *Service {
	c.Helper()
	_, err := s.cluster.Snapshot(c.Ctx, nil)
	if err == nil { // the log is cut a moment later
		_, err = s.cluster.pollStatus(c.Ctx, func(status *server.Status) (bool, error) { return status.First > status.Snapshot, nil })
	}
	if err := errors.Join(err, s.Close(context.Background())); err != nil {
		c.Fatal(err)
	}
	whileStopped(memcluster.Path(datadir.Events))
	return startSingleLeader(c, Config{Events: s.cluster.config.Events}, nil)
}

func TestAServiceWithANegativeNumberOfEventsClosesDespiteSavedOnes(t *testing.T) {
	t.Parallel()
	WithServices(t, 1, nil, func(c *VirtualCluster) {
		s := startSingleLeader(c, Config{}, nil)
		putKeys(c.T, s, "a", "b")
		s = restartAfterSnapshot(c, s, func(string) { s.cluster.config.Events = -1 })
		if err := s.Close(c.Ctx); err != nil {
			c.Error(err)
		}
	})
}

func TestAWatchResumesAfterRestarts(t *testing.T) {
	t.Parallel()
	WithServices(t, 1, nil, func(c *VirtualCluster) {
		s := startSingleLeader(c, Config{Events: 4}, nil)
		putKeys(c.T, s, "a", "b", "c")
		s = restartAfterSnapshot(c, s, func(string) {})
		putKeys(c.T, s, "d", "e")
		s = restartAfterSnapshot(c, s, func(string) {})
		putKeys(c.T, s, "f")
		if keys, reason := watchedKeys(c.T, s, "", 1); !slices.Equal(keys, []string{"b", "c", "d", "e", "f"}) {
			c.Errorf("%q, %s", keys, reason)
		}
		if keys, reason := watchedKeys(c.T, s, "", 0); reason != protocol.Forgotten {
			c.Errorf("before the saved changes: %q, %s", keys, reason)
		}
	})
}

func TestSavedEventsThatDoNotFitAreNotServed(t *testing.T) {
	t.Parallel()
	WithServices(t, 1, nil, func(c *VirtualCluster) {
		s := startSingleLeader(c, Config{}, nil)
		putKeys(c.T, s, "a", "b")
		var older []byte
		s = restartAfterSnapshot(c, s, func(file string) { older, _ = c.ReadFile(1, file) })
		putKeys(c.T, s, "c")
		damaged := slices.Clone(older)
		damaged[len(damaged)/2]++
		for name, content := range map[string][]byte{"older": older, "damaged": damaged, "empty": nil} {
			s = restartAfterSnapshot(c, s, func(file string) { c.WriteFile(1, file, content) })
			if keys, reason := watchedKeys(c.T, s, "", 1); len(keys) > 0 || reason != protocol.Forgotten {
				c.Errorf("with the %s file: %q, %s", name, keys, reason)
			}
		}
	})
}

func TestSavedEventsOfAnAbandonedHistoryAreNotServed(t *testing.T) {
	t.Parallel()
	WithServices(t, 1, nil, func(c *VirtualCluster) {
		s := startSingleLeader(c, Config{}, nil)
		putKeys(c.T, s, "abandoned")
		var abandoned []byte
		restartAfterSnapshot(c, s, func(file string) { abandoned, _ = c.ReadFile(1, file) })
		c.Kill(1)
		c.Disk(1).Wipe()
		s = startSingleLeader(c, Config{}, nil) // the same cluster, after its disks were put back
		putKeys(c.T, s, "real")
		s = restartAfterSnapshot(c, s, func(file string) { c.WriteFile(1, file, abandoned) })
		if keys, reason := watchedKeys(c.T, s, "", 0); len(abandoned) == 0 || reason != protocol.Forgotten {
			c.Errorf("%q, %s", keys, reason)
		}
	})
}

func TestAWatcherCatchesUpWithoutWaitingForFurtherChanges(t *testing.T) {
	t.Parallel()
	WithServices(t, 1, nil, func(c *VirtualCluster) {
		s := startSingleLeader(c, Config{}, nil)
		var writers sync.WaitGroup
		for range 2*watchBatchEvents + 1 {
			writers.Go(func() { _, _ = s.cluster.host.Put(c.Ctx, &api.PutRequest{Key: "other"}) })
		}
		writers.Wait()
		putKeys(c.T, s, "mine")
		w, responses := watcher{host: s.cluster.host, prefix: "mine"}, make(chan *api.WatchResponse, 2)
		ctx, cancel := context.WithTimeout(c.Ctx, time.Minute)
		writers.Go(func() { _ = w.run(ctx, responses, nil); close(responses) })
		for response := range responses {
			if len(response.GetEvents()) > 0 {
				cancel()
			}
		}
		if cancel(); w.matched == 0 {
			c.Errorf("the watcher waits at revision %d", w.after)
		}
	})
}

func TestAWatcherOfAQuietPrefixResumesAfterItsLastChange(t *testing.T) {
	t.Parallel()
	WithServices(t, 1, nil, func(c *VirtualCluster) {
		s := startSingleLeader(c, Config{Events: 4}, nil)
		putKeys(c.T, s, "quiet")
		for i := range 3 {
			putKeys(c.T, s, fmt.Sprint("loud", i), "loud", "loud")
			if keys, reason := watchedKeys(c.T, s, "quiet", 1); len(keys) > 0 || reason != "" {
				c.Fatalf("%q, %s", keys, reason)
			}
		}
		putKeys(c.T, s, "quiet again")
		if keys, reason := watchedKeys(c.T, s, "quiet", 1); !slices.Equal(keys, []string{"quiet again"}) {
			c.Errorf("%q, %s", keys, reason)
		}
		for prefix, after := range map[string]uint64{"quiet": 0, "loud": 1} {
			if keys, reason := watchedKeys(c.T, s, prefix, after); reason != protocol.Forgotten {
				c.Errorf("%s after %d: %q, %s", prefix, after, keys, reason)
			}
		}
	})
}

// savedRevisions returns a saved history of a cluster, with the revisions from first to last.
func savedRevisions(cluster, first, last uint64) *savedWatchHistory {
	saved := &savedWatchHistory{cluster: cluster}
	for revision := first; revision <= last; revision++ {
		saved.events = append(saved.events, kv.Event{Item: kv.Item{Key: "saved", Revision: revision}})
	}
	return saved
}

// storeAtRevision returns a store of cluster 7 that remembers some of its changes.
func storeAtRevision(revision, remembered int) *host {
	k := unreplicatedStore(remembered)
	for range revision {
		k.storeDirectly("key", nil)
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
		{savedRevisions(7, 3, 6), 2, 9, "[3 4 5 6 7 8]"},
		{savedRevisions(7, 3, 8), 4, 3, "[5 6 7]"},
		{savedRevisions(7, 3, 6), 2, 2, "[3 4]"},
		{savedRevisions(7, 3, 6), 7, 9, "[8]"},
		{savedRevisions(7, 3, 6), 1, 9, "those after 2"},
		{savedRevisions(7, 6, 6), 5, 9, "[6 7 8]"},
		{savedRevisions(7, 3, 5), 2, 9, "those after 6"},
		{savedRevisions(7, 8, 8), 2, 9, "those after 6"},
		{savedRevisions(9, 3, 6), 2, 9, "those after 6"},
	} {
		k.savedHistory.Store(c.saved)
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
		k.savedHistory.Store(savedRevisions(7, 3, last))
		if k.dropSavedEvents(2); (k.savedHistory.Load() != nil) != kept {
			t.Errorf("of the events up to %d remain %v", last, k.savedHistory.Load())
		}
	}
}

func TestTheFileOfEventsHoldsTheLatestChangesThatAreRemembered(t *testing.T) {
	unknown := storeAtRevision(2, 4)
	unknown.clusterID.Store(0)
	for name, c := range map[string]struct {
		store       *host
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
		if err := c.store.saveEvents(directoryAt(directory), c.remembered); err != nil {
			t.Fatal(err)
		}
		files, _ := os.ReadDir(directory)
		switch saved := loadEvents(directoryAt(directory)); {
		case saved == nil && c.first == 0 && len(files) == 0:
		case saved == nil:
			t.Errorf("%s: nothing is loaded from the files %v", name, files)
		case saved.cluster != 7 || !slices.Equal(revisionsOfEvents(saved.events), revisionsOfEvents(savedRevisions(7, c.first, c.last).events)):
			t.Errorf("%s: got the revisions %v of cluster %d", name, revisionsOfEvents(saved.events), saved.cluster)
		}
	}
}

func TestTheFileOfEventsIsVoidOnceAnotherFileOfTheDirectoryChanges(t *testing.T) {
	directory := t.TempDir()
	if err := errors.Join(storeAtRevision(1, 1).saveEvents(directoryAt(directory), 1), os.Mkdir(filepath.Join(directory, "folder"), 0o700)); err != nil {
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
	k, directory := unreplicatedStore(1), t.TempDir()
	k.storeDirectly("\xff", nil)
	err := k.saveEvents(directoryAt(directory), 1)
	if files, _ := os.ReadDir(directory); err == nil || len(files) > 0 {
		t.Errorf("got %v and the files %v", err, files)
	}
}

func TestOnlyTheLatestEventsAreSavedIfAllWouldExceedTheLimit(t *testing.T) {
	for bytesMax, want := range map[int]int{10: 2, 11: 3, 100: 4} { // each has 5 bytes
		if latest := latestEvents(savedRevisions(7, 1, 4).events, bytesMax); len(latest) != want || latest[want-1].GetItem().GetRevision() != 4 {
			t.Errorf("%d bytes: got %v", bytesMax, latest)
		}
	}
}

func directoryAt(path string) *datadir.Directory { return datadir.At(environment.Environment{}, path) }
