package service

import (
	"bytes"
	"context"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/storage/wal"
)

// startRestored returns a single server that has begun with a backup of some keys, and remembers three changes.
func startRestored(t *testing.T, keys ...string) *Service {
	t.Helper()
	store, backup, directory := kv.New(1), new(bytes.Buffer), t.TempDir()
	for _, key := range keys {
		put, _ := kv.Put(key, nil)
		store.Apply(1, put)
	}
	if _, err := store.View().WriteTo(backup); err != nil {
		t.Fatal(err)
	}
	s, err := New(&Config{Server: server.Config{Directory: directory, Storage: wal.Options{SegmentBytes: 1 << 22}}})
	if err != nil {
		t.Fatal(err)
	}
	restoreAlone(t, s, backup.Bytes())
	if err := s.Close(context.Background()); err != nil {
		t.Fatal(err)
	}
	return startSingleLeader(t, directory, Config{Events: 3}, nil)
}

func TestAWatchAfterZeroGetsTheRestoredKeysAndThenTheChanges(t *testing.T) {
	t.Parallel()
	for _, restored := range [][]string{{"a", "b"}, nil} {
		s := startRestored(t, restored...)
		putKeys(t, s, "a")
		want := slices.Concat(restored, []string{"a"})
		if got, reason := watchedKeys(t, s, "", 0); !slices.Equal(got, want) {
			t.Errorf("got %q and %q, want %q", got, reason, want)
		}
	}
}

func TestAWatchAfterZeroGetsTheRestoredKeysDespiteASnapshotAndARestart(t *testing.T) {
	t.Parallel()
	s := startRestored(t, "a", "b")
	putKeys(t, s, "c")
	s = restartAfterSnapshot(t, s, func(string) {})
	if got, reason := watchedKeys(t, s, "", 0); !slices.Equal(got, []string{"a", "b", "c"}) {
		t.Errorf("got %q and %q, want a, b and c", got, reason)
	}
}

func TestARestoredClusterRefusesAWatchAfterARevisionOfTheLostOne(t *testing.T) {
	t.Parallel()
	if got, reason := watchedKeys(t, startRestored(t, "a", "b"), "", 1); reason != protocol.Forgotten {
		t.Errorf("got %q and %q, want FORGOTTEN", got, reason)
	}
}
