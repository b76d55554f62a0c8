package session

import (
	"slices"

	"github.com/driftless-raft/driftless/statemachine"
)

// frozenTable is a table with the state of the machine in it.
type frozenTable struct {
	table   Machine
	wrapped statemachine.State
}

// Freeze implements [statemachine.Freezer].
func (m *Machine) Freeze() statemachine.State {
	f := &frozenTable{table: *m, wrapped: statemachine.Freeze(m.wrapped)}
	f.table.slots, f.table.responses = slices.Clone(m.slots), slices.Clone(m.responses[:m.count*m.cell]) // open sessions have the first cells
	return f
}

// SnapshotBytes implements [statemachine.State].
func (f *frozenTable) SnapshotBytes() int { return f.table.bytesWith(f.wrapped) }

// Save implements [statemachine.State].
func (f *frozenTable) Save(into []byte) int { return f.table.saveWith(f.wrapped, into) }
