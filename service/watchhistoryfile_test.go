package service

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/server"
)

func putKeys(t *testing.T, s *Service, keys ...string) {
	t.Helper()
	for _, key := range keys {
		if _, err := s.cluster.values.Put(t.Context(), &api.PutRequest{Key: key}); err != nil {
			t.Fatal(err)
		}
	}
}

// watchedKeys returns the keys of the changes after a revision up to the present one, or the reason of a refusal.
func watchedKeys(t *testing.T, s *Service, prefix string, after uint64) (keys []string, reason string) {
	t.Helper()
	present := s.cluster.values.machine.view().Revision()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	err := s.cluster.values.watch(ctx, &api.WatchRequest{Prefix: prefix, After: &after}, false, func(r *api.WatchResponse) error {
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
func restartAfterSnapshot(t *testing.T, s *Service, whileStopped func(file string)) *Service {
	t.Helper()
	_, err := s.cluster.Snapshot(t.Context(), nil)
	if err == nil { // the log is cut a moment later
		_, err = s.cluster.pollStatus(t.Context(), func(status *server.Status) (bool, error) { return status.First > status.Snapshot, nil })
	}
	if err := errors.Join(err, s.Close(context.Background())); err != nil {
		t.Fatal(err)
	}
	directory := s.cluster.config.Server.Directory
	whileStopped(filepath.Join(directory, eventsFile))
	return startAlone(t, directory, Config{Events: s.cluster.config.Events}, nil)
}

func TestAWatchResumesAfterRestarts(t *testing.T) {
	t.Parallel()
	s := startAlone(t, t.TempDir(), Config{Events: 4}, nil)
	putKeys(t, s, "a", "b", "c")
	s = restartAfterSnapshot(t, s, func(string) {})
	putKeys(t, s, "d", "e")
	s = restartAfterSnapshot(t, s, func(string) {})
	putKeys(t, s, "f")
	if keys, reason := watchedKeys(t, s, "", 1); !slices.Equal(keys, []string{"b", "c", "d", "e", "f"}) {
		t.Errorf("%q, %s", keys, reason)
	}
	if keys, reason := watchedKeys(t, s, "", 0); reason != protocol.Forgotten {
		t.Errorf("before the saved changes: %q, %s", keys, reason)
	}
}

func TestSavedEventsThatDoNotFitAreNotServed(t *testing.T) {
	t.Parallel()
	s := startAlone(t, t.TempDir(), Config{}, nil)
	putKeys(t, s, "a", "b")
	var older []byte
	s = restartAfterSnapshot(t, s, func(file string) { older, _ = os.ReadFile(file) })
	putKeys(t, s, "c")
	damaged := slices.Clone(older)
	damaged[len(damaged)/2]++
	for name, content := range map[string][]byte{"older": older, "damaged": damaged, "empty": nil} {
		s = restartAfterSnapshot(t, s, func(file string) { _ = os.WriteFile(file, content, 0o600) })
		if keys, reason := watchedKeys(t, s, "", 1); len(keys) > 0 || reason != protocol.Forgotten {
			t.Errorf("with the %s file: %q, %s", name, keys, reason)
		}
	}
}

func TestSavedEventsOfAnAbandonedHistoryAreNotServed(t *testing.T) {
	t.Parallel()
	s := startAlone(t, t.TempDir(), Config{}, nil)
	putKeys(t, s, "abandoned")
	var abandoned []byte
	restartAfterSnapshot(t, s, func(file string) { abandoned, _ = os.ReadFile(file) })
	s = startAlone(t, t.TempDir(), Config{}, nil) // the same cluster, after its disks were put back
	putKeys(t, s, "real")
	s = restartAfterSnapshot(t, s, func(file string) { _ = os.WriteFile(file, abandoned, 0o600) })
	if keys, reason := watchedKeys(t, s, "", 0); len(abandoned) == 0 || reason != protocol.Forgotten {
		t.Errorf("%q, %s", keys, reason)
	}
}

func TestAWatcherCatchesUpWithoutWaitingForFurtherChanges(t *testing.T) {
	t.Parallel()
	s := startAlone(t, t.TempDir(), Config{}, nil)
	var writers sync.WaitGroup
	for range 2*watchEvents + 1 {
		writers.Go(func() { _, _ = s.cluster.values.Put(t.Context(), &api.PutRequest{Key: "other"}) })
	}
	writers.Wait()
	putKeys(t, s, "mine")
	w, responses := watcher{keyValueServer: s.cluster.values, prefix: "mine"}, make(chan *api.WatchResponse, 2)
	w.keyValueServer = &keyValueServer{server: w.server, machine: w.machine, ended: closedChannel()} // so that the watcher ends once it waits
	if _ = w.run(t.Context(), responses, nil); w.matched == 0 {
		t.Errorf("the watcher waits at revision %d", w.after)
	}
}

func closedChannel() <-chan struct{} {
	closed := make(chan struct{})
	close(closed)
	return closed
}

func TestAWatcherOfAQuietPrefixResumesAfterItsLastChange(t *testing.T) {
	t.Parallel()
	s := startAlone(t, t.TempDir(), Config{Events: 4}, nil)
	putKeys(t, s, "quiet")
	for i := range 3 {
		putKeys(t, s, fmt.Sprint("loud", i), "loud", "loud")
		if keys, reason := watchedKeys(t, s, "quiet", 1); len(keys) > 0 || reason != "" {
			t.Fatalf("%q, %s", keys, reason)
		}
	}
	putKeys(t, s, "quiet again")
	if keys, reason := watchedKeys(t, s, "quiet", 1); !slices.Equal(keys, []string{"quiet again"}) {
		t.Errorf("%q, %s", keys, reason)
	}
	for prefix, after := range map[string]uint64{"quiet": 0, "loud": 1} {
		if keys, reason := watchedKeys(t, s, prefix, after); reason != protocol.Forgotten {
			t.Errorf("%s after %d: %q, %s", prefix, after, keys, reason)
		}
	}
}
