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
func (b *RecordingMachine) Apply(e *raft.Entry) {
	a := contract.Applied{Index: uint64(e.Index)}
	if e.Kind == raft.Command {
		a.Command = slices.Clone(e.Data)
		a.Response = slices.Clone(b.Machine.Apply(e.Index, e.Data))
	}
	b.Entries = append(b.Entries, a)
}

// Save appends the state to a snapshot.
func (b *RecordingMachine) Save(state []byte) []byte {
	size := len(state)
	state = slices.Grow(state, b.Machine.SnapshotBytes())
	return state[:size+b.Machine.Save(state[size:cap(state)])]
}

// Load replaces the state by a snapshot's, which stands behind that of the server's
// own machine.
func (b *RecordingMachine) Load(state []byte) statemachine.Damage {
	b.Entries = b.Entries[:0]
	return b.Machine.Load(state[snapshotBytes(state):])
}

// At is what was applied at an index, or nil.
func (b *RecordingMachine) At(index raft.Index) *contract.Applied {
	if len(b.Entries) == 0 || uint64(index) < b.Entries[0].Index {
		return nil
	}
	if i := uint64(index) - b.Entries[0].Index; i < uint64(len(b.Entries)) {
		return &b.Entries[i]
	}
	return nil
}
