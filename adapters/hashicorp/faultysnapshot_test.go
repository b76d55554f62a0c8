package hashicorp_test

import (
	"io"
	"log/slog"
	"testing"

	hraft "github.com/hashicorp/raft"

	"github.com/driftless-raft/driftless/adapters/hashicorp"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

// A lateFSM has a snapshot of its own only after its first command, since hashicorp/raft never asks earlier.
type lateFSM struct {
	hraft.MockFSM
	whileEmpty func() hraft.FSMSnapshot
}

func (f *lateFSM) Snapshot() (hraft.FSMSnapshot, error) {
	if len(f.Logs()) == 0 {
		return f.whileEmpty(), nil
	}
	return f.MockFSM.Snapshot()
}

func TestABackupSucceedsAlthoughTheEmptyFSMHadNoSnapshot(t *testing.T) {
	for name, whileEmpty := range map[string]func() hraft.FSMSnapshot{
		"a panic":       func() hraft.FSMSnapshot { panic("empty") },
		"nil":           func() hraft.FSMSnapshot { return nil },
		"a nil pointer": func() hraft.FSMSnapshot { return (*callRecorder)(nil) },
	} {
		for _, background := range []bool{false, true} {
			s := startWithOneCommand(t, hashicorp.Config{
				FSM: &lateFSM{whileEmpty: whileEmpty}, BackgroundPersist: background, Logger: slog.New(slog.DiscardHandler),
			})
			err := s.Backup(t.Context(), io.Discard)
			if err != nil {
				t.Errorf("%s, background %t: got %v, want a backup", name, background, err)
			}
		}
	}
}

func startWithOneCommand(t *testing.T, config hashicorp.Config) *server.Server {
	t.Helper()
	succeed := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s, err := server.New(&server.Config{Directory: t.TempDir()}, hashicorp.New(config))
	succeed(err)
	t.Cleanup(func() { succeed(s.Close(t.Context())) })
	self := raft.Member{ID: 1, Incarnation: 1}
	initial := raft.Configuration{Members: [raft.MaxMembers]raft.Member{self}, Voters: 1}
	succeed(s.Bootstrap(t.Context(), &raft.Identity{Cluster: 7, Self: self}, &initial))
	_, err = s.Applied(t.Context(), 0)
	succeed(err)
	_, err = s.Propose(t.Context(), []byte("first"))
	succeed(err)
	return s
}

// An emptySnapshot works as a nil pointer.
type emptySnapshot struct{}

func (*emptySnapshot) Persist(hraft.SnapshotSink) error { return nil }
func (*emptySnapshot) Release()                         {}

func TestANilPointerWhoseMethodsWorkIsASnapshot(t *testing.T) {
	fsm := &lateFSM{whileEmpty: func() hraft.FSMSnapshot { return (*emptySnapshot)(nil) }}
	m := hashicorp.New(hashicorp.Config{FSM: fsm})
	got, want := m.Save(make([]byte, m.SnapshotBytes())), m.SnapshotBytes()
	if got != want {
		t.Errorf("got %d bytes, want %d", got, want)
	}
}
