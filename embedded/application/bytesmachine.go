package application

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A BytesMachine is a simple state machine whose state is a byte slice of fixed length. It responds to every command
// and query with the whole state. Its snapshots are [statemachine.FrameBytes] longer than the state.
type BytesMachine struct {
	// State is the replicated state. It must have the same length and initial contents on all boards.
	State []byte
	// Update applies a command to State. It must be deterministic: the new state may depend only on the old state and
	// the command. It must accept any bytes as a command, and must neither modify nor keep them, because they belong to
	// the log.
	Update func(command []byte)
}

var bytesFormat = statemachine.Format{Name: [4]byte{'b', 'y', 't', 'e'}, Version: 1}

// Apply implements [statemachine.Machine].
func (b *BytesMachine) Apply(_ raft.Index, command []byte) []byte {
	b.Update(command)
	return b.State
}

// Query implements [statemachine.Machine].
func (b *BytesMachine) Query([]byte) []byte { return b.State }

// SnapshotBytes implements [statemachine.Machine].
func (b *BytesMachine) SnapshotBytes() int { return statemachine.FrameBytes + len(b.State) }

// Save implements [statemachine.Machine].
func (b *BytesMachine) Save(into []byte) int {
	if len(into) < b.SnapshotBytes() {
		return 0
	}
	return bytesFormat.Seal(into, copy(bytesFormat.Frame(into, len(b.State)), b.State))
}

// Load implements [statemachine.Machine].
func (b *BytesMachine) Load(from []byte) statemachine.Damage {
	body, damage := bytesFormat.Open(from)
	switch {
	case damage != statemachine.Intact:
		return damage
	case len(body) != len(b.State):
		return statemachine.WrongShape
	}
	copy(b.State, body)
	return statemachine.Intact
}
