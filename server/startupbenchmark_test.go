package server

import (
	"testing"

	"github.com/driftless-raft/driftless/internal/datadir/osfile"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/wal"
)

// BenchmarkRecovery starts a server with a log of a million entries of 128 bytes.
func BenchmarkRecovery(b *testing.B) {
	path := b.TempDir()
	writeLog(b, path, 1_000_000)
	for b.Loop() {
		s, err := New(&Config{Directory: path, JournalBytes: -1}, new(idleMachine))
		if err != nil {
			b.Fatal(err)
		}
		b.StopTimer()
		s.cancel()
		if err := s.Wait(); err != nil {
			b.Fatal(err)
		}
		b.StartTimer()
	}
}

// writeLog writes a log of committed entries.
func writeLog(b *testing.B, path string, entries int) {
	b.Helper()
	directory, err := osfile.Open(path)
	if err != nil {
		b.Fatal(err)
	}
	log, _, err := wal.Open(wal.Options{}, directory, directory)
	if err != nil {
		b.Fatal(err)
	}
	number := uint64(0)
	write := func(w raft.Write) {
		number++
		w.Number = number
		log.Write(&w)
	}
	initial := raft.Configuration{Voters: 1, Members: [raft.MaxMembers]raft.Member{{ID: 1, Incarnation: 1}}}
	write(raft.Write{Kind: raft.WriteIdentity, Identity: raft.Identity{Cluster: 7, Self: initial.Members[0]}, Snapshot: &raft.Snapshot{Configuration: initial}})
	batch := make([]raft.Entry, 100)
	data := make([]byte, 128)
	data[0] = applier.ProgramCommand
	for index := 1; index <= entries; index += len(batch) {
		for i := range batch {
			batch[i] = raft.Entry{Index: raft.Index(index + i), Term: 1, Data: data}
		}
		write(raft.Write{Kind: raft.WriteEntries, Entries: batch})
		log.Flush()
		directory.Perform(log)
	}
	write(raft.Write{Kind: raft.WriteHardState, HardState: raft.HardState{Term: 1, Commit: raft.Index(entries)}})
	log.Flush()
	directory.Perform(log)
	if err := directory.Close(); err != nil {
		b.Fatal(err)
	}
}

// An idleMachine has no state.
type idleMachine struct{ applied int }

func (m *idleMachine) Apply(raft.Index, []byte) []byte { m.applied++; return nil }
func (*idleMachine) Query([]byte) []byte               { return nil }
func (*idleMachine) SnapshotBytes() int                { return 0 }
func (*idleMachine) Save([]byte) int                   { return 0 }
func (*idleMachine) Load([]byte) statemachine.Damage   { return statemachine.Intact }
