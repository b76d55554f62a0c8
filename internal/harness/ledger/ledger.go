// Package ledger is a small state machine with transactions, for testing code that drives a [statemachine.Durable].
package ledger

import (
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A Ledger counts commands. Like a real database, it shows only what is committed.
type Ledger struct {
	// BeforeCommit, unless nil, gets the count that is about to be committed, and may fail the commit.
	BeforeCommit func(count int) error

	pending int
	mutex   sync.Mutex
	count   int
	records map[string][]byte
}

// Conflict is a command that undoes its whole transaction, as INSERT OR ROLLBACK does in SQLite.
const Conflict = "conflict"

var _ statemachine.Durable = (*Ledger)(nil)

// Apply implements [statemachine.Streaming].
func (l *Ledger) Apply(_ raft.Index, command []byte) []byte {
	if l.pending++; string(command) == Conflict {
		l.pending = 0
	}
	return nil
}

// Count returns the committed count. Any goroutine may call it.
func (l *Ledger) Count() int {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.count
}

// Query implements [statemachine.Streaming].
func (l *Ledger) Query([]byte) []byte { return fmt.Append(nil, l.Count()) }

// Commit implements [statemachine.Durable].
func (l *Ledger) Commit(key string, record []byte) error {
	if l.BeforeCommit != nil {
		if err := l.BeforeCommit(l.count + l.pending); err != nil {
			return err
		}
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.records == nil {
		l.records = map[string][]byte{}
	}
	l.count, l.pending, l.records[key] = l.count+l.pending, 0, record
	return nil
}

// Record implements [statemachine.Durable].
func (l *Ledger) Record(key string) ([]byte, error) { return slices.Clone(l.records[key]), nil }

// Snapshot implements [statemachine.Streaming].
func (l *Ledger) Snapshot() (write func(io.Writer) error, release func(), err error) {
	state := l.Query(nil)
	return func(to io.Writer) error { _, err := to.Write(state); return err }, nil, nil
}

// Restore implements [statemachine.Streaming].
func (l *Ledger) Restore(from io.Reader) error {
	var count int
	if _, err := fmt.Fscan(from, &count); err != nil {
		return err
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.count, l.records = count, nil
	return nil
}

// Close drops what is not committed. The ledger can then be used again, as after a restart.
func (l *Ledger) Close() error {
	l.pending = 0
	return nil
}
