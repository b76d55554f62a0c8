// Package hashicorp runs a hashicorp/raft state machine (FSM) on a Driftless server, so that you can migrate an
// application without rewriting its FSM.
//
//	s, err := server.New(&server.Config{Directory: "data"}, hashicorp.New(hashicorp.Config{FSM: fsm}))
//
// See docs/embed/hashicorp.md for the differences between the two libraries, and for how to migrate existing state.
//
// Stable: programs that use this package keep working in every later release.
package hashicorp

import (
	"bytes"
	"cmp"
	"log/slog"
	"sync/atomic"

	hraft "github.com/hashicorp/raft"

	"github.com/driftless-raft/driftless/adapters/internal/fsmcall"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A Config holds an FSM and what the server needs beside it. All but FSM are optional.
type Config struct {
	// FSM gets each command as a LogCommand with Term 1 and without AppendedAt. It may keep the
	// data. A BatchingFSM gets the commands that are committed together. A panic ends the process, as in hashicorp/raft.
	// It may have the methods of [statemachine.Durable] and [statemachine.Versioned].
	FSM hraft.FSM
	// Encode turns what Apply returned into the client's response, the same on every server. By
	// default nil is empty, bytes and strings stay as they are, an error is its text, and any other
	// value is JSON, which omits unexported fields. If that would omit an error or the whole response, or
	// change a string that is not UTF-8, the response is a sentence that says so.
	Encode func(response any) []byte
	// Query answers a client's question from the FSM. By default every answer is empty.
	Query func(question []byte) []byte
	// IndexOffset is added to each Log.Index. Only a cluster that was moved with release 0.7.0 needs it, and must keep it
	// on all servers: a snapshot with another one is refused. If it is above 0, the status shows the first snapshot.
	// A cluster that begins with a backup has high indexes anyway: see package backup.
	IndexOffset uint64
	// Logger receives the errors of Snapshot, Persist and Restore. By default it is [slog.Default].
	Logger *slog.Logger
	// BackgroundPersist has Persist run beside Apply, as hashicorp/raft does, and stream to the disk. Set it unless
	// Persist reads state that Apply changes. It takes effect once the upgrade to release 0.8.0 or later is final.
	BackgroundPersist bool
}

// New returns the state machine for package server or service. Each start of a server needs a new FSM:
// one that has served before gets its commands a second time, and nothing notices that.
//
// Commands wait while Persist runs, unless Config.BackgroundPersist is set. If Persist fails, the server keeps its log
// and tries again later.
//
// An FSM can't tell the size of its state, so the machine's SnapshotBytes is that of the last
// snapshot. Save it through [statemachine.Freeze], as servers do. A machine that wraps it must
// be a [statemachine.Freezer] too. It hides Config.IndexOffset from the server, which then neither
// compares it nor takes the first snapshot unasked. Package service hides nothing.
func New(c Config) statemachine.Machine {
	if c.Encode == nil {
		c.Encode = encode
	}
	c.Logger = cmp.Or(c.Logger, slog.Default())
	return &machine{config: c}
}

type machine struct {
	config Config
	// lastBytes is the length of what the FSM last persisted or restored.
	lastBytes int
	// persisting is set while a snapshot persists in the background, because hashicorp/raft has only one snapshot open.
	persisting atomic.Bool

	expected  []*hraft.Log // the next calls of Apply, until the first of them
	responses []any        // for the others
}

func (m *machine) logOf(index raft.Index, command []byte) *hraft.Log {
	return &hraft.Log{Index: m.config.IndexOffset + uint64(index), Term: fsmcall.Term, Data: bytes.Clone(command)}
}

// ExpectBatch is called by a server with the commands of the next calls of Apply.
func (m *machine) ExpectBatch(indexes []raft.Index, commands [][]byte) {
	if _, batches := m.config.FSM.(hraft.BatchingFSM); batches {
		for i, index := range indexes {
			m.expected = append(m.expected, m.logOf(index, commands[i]))
		}
	}
}

// Apply implements [statemachine.Machine].
func (m *machine) Apply(index raft.Index, command []byte) []byte {
	if len(m.responses) == 0 {
		if m.expected == nil {
			m.expected = []*hraft.Log{m.logOf(index, command)}
		}
		m.responses = fsmcall.Apply(m.config.FSM, m.expected)
		if len(m.responses) != len(m.expected) {
			panic("ApplyBatch must return one response for each entry") // as in hashicorp/raft
		}
	}
	response := m.responses[0]
	m.expected, m.responses = nil, m.responses[1:]
	return m.config.Encode(response)
}

// Digest implements [statemachine.Digester], so that servers compare their offsets. It does not cover the FSM.
func (m *machine) Digest() uint64 { return m.config.IndexOffset }

// StartsFromImport has the status show the first snapshot, for which the manual of 0.7.0 tells programs to wait.
func (m *machine) StartsFromImport() bool { return m.config.IndexOffset > 0 }

// AdaptedFSM lets a server find the methods of [statemachine.Durable] and [statemachine.Versioned] at the FSM.
func (m *machine) AdaptedFSM() any { return m.config.FSM }

// Query implements [statemachine.Machine].
func (m *machine) Query(question []byte) []byte {
	if m.config.Query == nil {
		return nil
	}
	return m.config.Query(question)
}
