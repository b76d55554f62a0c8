package history

import (
	"log/slog"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/raft"
)

// powerFailures is how many seeds a test tries, since each seed loses other sectors.
const powerFailures = 50

// restartOn kills the process that uses a disk, and returns the keeper of the next process.
func restartOn(t *testing.T, disk *memfs.Disk) *Keeper {
	t.Helper()
	disk.Kill()
	directory, err := datadir.Open(environment.Environment{FileSystem: disk.Mount()}, "/data")
	mustSucceed(t, err)
	k := NewKeeper(directory, time.Second, problems.New(slog.New(slog.DiscardHandler)))
	k.open(raft.Identity{Cluster: 7}, &raft.Configuration{}, false)
	return k
}

// failSyncs makes the syncs of the history and of one other file fail.
func failSyncs(disk *memfs.Disk, other string) {
	disk.SetFailure(func(o memfs.Operation) error {
		if name := filepath.Base(o.Path); o.Kind == memfs.Sync && (name == datadir.History || name == other) {
			return syscall.EIO
		}
		return nil
	})
}

func TestAHistorySurvivesUnsyncedWritesOfTwoProcesses(t *testing.T) {
	const newFile = datadir.History + environment.PartSuffix
	for _, syncsAtStartup := range []bool{true, false} {
		for seed := range uint64(powerFailures) {
			disk := memfs.New(seed)
			k := restartOn(t, disk)
			k.SetDisputed(1)
			failSyncs(disk, newFile)
			k.SetDisputed(2)
			if syncsAtStartup {
				disk.SetFailure(nil)
			}
			k = restartOn(t, disk)
			failSyncs(disk, newFile)
			k.SetDisputed(3)
			disk.PowerCut()
			if got := restartOn(t, disk).Disputed(); got == 0 {
				t.Fatalf("seed %d, syncs at startup %t: got write %d, want 1, 2 or 3", seed, syncsAtStartup, got)
			}
		}
	}
}

func TestAWriteIsDurableAfterARenameThatWasNotSynced(t *testing.T) {
	for seed := range uint64(powerFailures) {
		disk := memfs.New(seed)
		k := restartOn(t, disk)
		k.SetDisputed(1)
		failSyncs(disk, "data")
		k.SetDisputed(2)
		disk.SetFailure(nil)
		k.SetDisputed(3)
		disk.PowerCut()
		if got := restartOn(t, disk).Disputed(); got != 3 {
			t.Fatalf("seed %d: got write %d, want 3", seed, got)
		}
	}
}

func TestAHistoryIsWrittenAfterARestartOnAFullDisk(t *testing.T) {
	disk := memfs.New(1)
	restartOn(t, disk).SetDisputed(1)
	disk.SetFree(0)
	restartOn(t, disk).SetDisputed(2)
	disk.PowerCut()
	if got := restartOn(t, disk).Disputed(); got != 2 {
		t.Errorf("got write %d, want 2", got)
	}
}
