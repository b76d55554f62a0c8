package machine

import (
	"slices"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A RecordingMachine is the state machine of a scenario or a custom workload on one server, with
// all that it has applied.
type RecordingMachine struct {
	Machine statemachine.Machine
	Entries []contract.Applied
}

// Apply takes the next committed entry.
func (m *RecordingMachine) Apply(e *raft.Entry) {
	a := contract.Applied{Index: uint64(e.Index)}
	if e.Kind == raft.Command {
		a.Command = slices.Clone(e.Data)
		a.Response = slices.Clone(m.Machine.Apply(e.Index, e.Data))
	}
	m.Entries = append(m.Entries, a)
}

// Save appends the state to a snapshot.
func (m *RecordingMachine) Save(state []byte) []byte {
	size := len(state)
	state = slices.Grow(state, m.Machine.SnapshotBytes())
	return state[:size+m.Machine.Save(state[size:cap(state)])]
}

// Load replaces the state by a snapshot's, which stands behind that of the server's
// own machine.
func (m *RecordingMachine) Load(state []byte) statemachine.Damage {
	m.Entries = m.Entries[:0]
	return m.Machine.Load(state[snapshotBytes(state):])
}

// At is what was applied at an index, or nil.
func (m *RecordingMachine) At(index raft.Index) *contract.Applied {
	if len(m.Entries) == 0 || uint64(index) < m.Entries[0].Index {
		return nil
	}
	if i := uint64(index) - m.Entries[0].Index; i < uint64(len(m.Entries)) {
		return &m.Entries[i]
	}
	return nil
}
