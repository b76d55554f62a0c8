package application

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// BytesMachine is a state machine whose state has a fixed length. It responds to every command and
// query with the state. Its snapshots take [statemachine.FrameBytes] more than that.
type BytesMachine struct {
	State []byte
	// Update changes State by a command, and by nothing else. The command may be any bytes.
	// It is the log's: neither change it nor keep it.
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
