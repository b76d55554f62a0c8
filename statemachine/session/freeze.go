package session

import (
	"slices"

	"github.com/driftless-raft/driftless/statemachine"
)

// A frozenTable is a copy of the session table, together with the wrapped state machine's state at the same moment.
type frozenTable struct {
	table   Machine
	wrapped statemachine.State
}

// Freeze captures the sessions and the wrapped state machine's state, so that another goroutine can save them while
// further commands are applied. It copies the session table, and calls [statemachine.Freeze] for the wrapped state
// machine.
func (m *Machine) Freeze() statemachine.State {
	f := &frozenTable{table: *m, wrapped: statemachine.Freeze(m.wrapped)}
	// The open sessions occupy the first cells, so the other cells need not be copied.
	f.table.slots, f.table.responses = slices.Clone(m.slots), slices.Clone(m.responses[:m.count*m.cell])
	return f
}

// SnapshotBytes implements [statemachine.State].
func (f *frozenTable) SnapshotBytes() int { return f.table.bytesWith(f.wrapped) }

// Save implements [statemachine.State].
func (f *frozenTable) Save(into []byte) int { return f.table.saveWith(f.wrapped, into) }
