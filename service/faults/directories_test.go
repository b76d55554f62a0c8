//go:build linux

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
	"github.com/driftless-raft/driftless/storage/wal"
)

func TestAServerWithoutItsLogRefusesToStart(t *testing.T) {
	heavy(t)
	try(t, nil, func(t *trial) {
		victim := t.at(2)
		t.follows()
		t.must(victim.Kill())
		segments, err := filepath.Glob(filepath.Join(victim.Directory, "log-*"))
		t.must(err)
		aside := t.TempDir()
		for _, name := range segments {
			t.must(os.Rename(name, filepath.Join(aside, filepath.Base(name))))
		}
		if err := victim.start(t.Context()); err == nil || !strings.Contains(err.Error(), "re-admit") {
			t.Errorf("it was started: %v", err)
		}
		t.must(victim.Kill())
		t.awaitProgress("a log has vanished")
		for _, name := range segments {
			t.must(os.Rename(filepath.Join(aside, filepath.Base(name)), name))
		}
		marker := filepath.Join(victim.Directory, wal.File{Kind: wal.IdentityFile}.String())
		t.must(os.Remove(marker)) // which is written again
		t.must(victim.start(t.Context()))
		t.follows()
		if _, err := os.Stat(marker); err != nil {
			t.Error(err)
		}
	})
}

func TestServersWithSwappedDirectoriesDoNoHarm(t *testing.T) {
	heavy(t)
	try(t, nil, func(t *trial) {
		t.follows()
		one, other := t.at(2), t.at(3)
		swap := func() {
			t.must(one.Kill())
			t.must(other.Kill())
			one.Directory, other.Directory = other.Directory, one.Directory
			t.must(one.start(t.Context()))
			t.must(other.start(t.Context()))
		}
		swap()
		t.must(proccluster.Sleep(t.Context(), 6*t.timeout))
		swap()
		t.awaitProgress("the directories were put back")
		t.follows()
	})
}
