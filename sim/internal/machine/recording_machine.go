package machine

import (
	"slices"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A RecordingMachine wraps the state machine of a scenario or a custom workload on one server, and records the entries
// that the state machine has applied.
type RecordingMachine struct {
	Machine statemachine.Machine
	Entries []contract.Applied
}

// Apply applies and records the next committed entry.
func (m *RecordingMachine) Apply(e *raft.Entry) {
	applied := contract.Applied{Index: uint64(e.Index)}
	if e.Kind == raft.Command {
		applied.Command = slices.Clone(e.Data)
		applied.Response = slices.Clone(m.Machine.Apply(e.Index, e.Data))
	}
	m.Entries = append(m.Entries, applied)
}

// Save appends the state to a snapshot.
func (m *RecordingMachine) Save(state []byte) []byte {
	size := len(state)
	state = slices.Grow(state, m.Machine.SnapshotBytes())
	return state[:size+m.Machine.Save(state[size:cap(state)])]
}

// Load restores the state from a snapshot, and forgets the recorded entries. The snapshot begins with the state of the
// server's [Machine], which Load skips.
func (m *RecordingMachine) Load(state []byte) statemachine.Damage {
	m.Entries = m.Entries[:0]
	return m.Machine.Load(state[snapshotBytes(state):])
}

// At returns the record of the entry at an index, or nil if there is no such record.
func (m *RecordingMachine) At(index raft.Index) *contract.Applied {
	if len(m.Entries) == 0 || uint64(index) < m.Entries[0].Index {
		return nil
	}
	if i := uint64(index) - m.Entries[0].Index; i < uint64(len(m.Entries)) {
		return &m.Entries[i]
	}
	return nil
}
