package osfile_test

import (
	"testing"

	"github.com/driftless-raft/driftless/internal/datadir/osfile"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/wal"
)

func TestOfTwoLogsInOneDirectoryOnlyTheLastMakesAWriteDurable(t *testing.T) {
	directory, err := osfile.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = directory.Close() })
	var logs [2]*wal.Log
	for i := range logs {
		if logs[i], _, err = wal.Open(wal.Options{}, directory, directory); err != nil {
			t.Fatal(err)
		}
		directory.Perform(logs[i])
	}
	for i, log := range logs {
		if refusal := new(raft.Driver).Join(log, &raft.Identity{Cluster: 1, Self: raft.Member{ID: raft.ID(i + 1)}}); refusal.Code != raft.OK {
			t.Fatal(refusal)
		}
		log.Flush()
		directory.Perform(log)
		if durable, code := log.Durable(); (durable == 1) != (i == 1) || (code == raft.OK) != (i == 1) {
			t.Errorf("log %d: write %d is durable, %v", i, durable, code)
		}
	}
}
