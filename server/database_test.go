package server

import (
	"bytes"
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	counting "github.com/driftless-raft/driftless/internal/harness/ledger"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
	"github.com/driftless-raft/driftless/storage/wal"
)

// newDirectory returns the settings of a server with an empty directory.
func newDirectory() *Config {
	return inMemory(&Config{JournalBytes: -1, Storage: wal.Options{SegmentBytes: builtSegmentBytes}})
}

// serveAlone starts a server on a directory, and creates a cluster of it by a function, unless that is nil.
func serveAlone(t *testing.T, directory *Config, m statemachine.Machine, create func(*Server) error) *Server {
	t.Helper()
	s, err := New(directory, m)
	mustSucceed(t, err)
	t.Cleanup(func() { _ = s.Close(context.Background()) })
	if create != nil {
		mustSucceed(t, create(s))
	}
	time.Sleep(5 * time.Second)
	synctest.Wait() // Unlike a sleep, this orders what the server has done before what the test does next.
	return s
}

func bootstrapAlone(s *Server) error {
	return s.Bootstrap(context.Background(), &identityOfServer1, membersOf("v"))
}

func committingEach(l *counting.Ledger) statemachine.Machine {
	return statemachine.Declared{Machine: statemachine.Adapt(l), CommitEachCommand: true}
}

// directoryWithConflicts returns one whose commands count 3 if each has its own transaction, and otherwise less.
func directoryWithConflicts(t *testing.T) *Config {
	t.Helper()
	directory := newDirectory()
	s := serveAlone(t, directory, committingEach(new(counting.Ledger)), bootstrapAlone)
	for _, command := range slices.Repeat([]string{"add", counting.Conflict}, 3) {
		_, err := s.Propose(t.Context(), []byte(command))
		mustSucceed(t, err)
	}
	mustSucceed(t, s.Close(t.Context()))
	return directory
}

func TestEachCommandHasItsOwnTransactionWhereverItIsApplied(t *testing.T) {
	restore := func(t *testing.T, from *Config, l *counting.Ledger) (directory *Config) {
		var backup bytes.Buffer
		_, err := from.Recover(0, &backup)
		mustSucceed(t, err)
		directory = newDirectory()
		serveAlone(t, directory, committingEach(l), func(s *Server) error {
			return s.Restore(t.Context(), &backup, 100, &identityOfServer1, membersOf("v"))
		})
		return directory
	}
	for name, apply := range map[string]func(t *testing.T, from *Config, l *counting.Ledger){
		"a start": func(t *testing.T, from *Config, l *counting.Ledger) { serveAlone(t, from, committingEach(l), nil) },
		"ReadForRecovery": func(t *testing.T, from *Config, l *counting.Ledger) {
			_, err := from.ReadForRecovery(committingEach(l), nil)
			mustSucceed(t, err)
		},
		"a restore": func(t *testing.T, from *Config, l *counting.Ledger) { restore(t, from, l) },
		"a restore that fails half way": func(t *testing.T, from *Config, l *counting.Ledger) {
			l.BeforeCommit = func(count int) error { return map[int]error{3: fixtures.ErrInjected}[count] }
			directory := restore(t, from, l)
			l.BeforeCommit = nil
			mustSucceed(t, l.Close())
			serveAlone(t, directory, committingEach(l), nil)
		},
	} {
		fixtures.RunInVirtualTime(t, func(t *testing.T) {
			l := new(counting.Ledger)
			if apply(t, directoryWithConflicts(t), l); l.Count() != 3 {
				t.Errorf("%s: got %d, want 3", name, l.Count())
			}
		})
	}
}

func TestAProgramsOwnSessionsAreStoredWithItsDatabase(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		directory, l := newDirectory(), new(counting.Ledger)
		inSessions := func() *session.Machine {
			m := new(session.Machine)
			m.Format(&session.Memory{Slots: make([]session.TableEntry, 4), Responses: make([]byte, 64)}, statemachine.Adapt(l))
			return m
		}
		s, command := serveAlone(t, directory, inSessions(), bootstrapAlone), make([]byte, session.HeaderBytes)
		opened, err := s.Propose(t.Context(), command[:session.PutOpen(command)])
		mustSucceed(t, err)
		_, id, _ := session.ParseResponse(opened)
		for _, sequence := range []uint64{1, 1, 2, 2} {
			_, err := s.Propose(t.Context(), command[:session.PutCommand(command, id, sequence, 0)])
			mustSucceed(t, err, s.Close(t.Context()))
			s = serveAlone(t, directory, inSessions(), nil)
		}
		if l.Count() != 2 {
			t.Errorf("got %d commands, want 2", l.Count())
		}
	})
}

// Each status makes a stale read without a function, which should not cost a transaction.
func TestAReadWithoutAFunctionCommitsTheDatabaseUnlessItIsStale(t *testing.T) {
	for mode, want := range map[raft.ReadMode]int{raft.Linearizable: 1, raft.Stale: 0} {
		fixtures.RunInVirtualTime(t, func(t *testing.T) {
			l := new(counting.Ledger)
			s := serveAlone(t, newDirectory(), statemachine.Adapt(l), bootstrapAlone)
			_, err := s.Propose(t.Context(), []byte("add"))
			mustSucceed(t, err)
			mustSucceed(t, s.Read(t.Context(), mode, nil))
			if got := l.Count(); got != want {
				t.Errorf("in mode %v: got %d commands in the database, want %d", mode, got, want)
			}
		})
	}
}
