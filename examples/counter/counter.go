package main

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A counter is the replicated state machine: any command adds one.
type counter struct {
	value  uint64
	result [8]byte // Query reuses this buffer, because a result needs to be valid only until the next call.
}

// Apply implements [statemachine.Machine].
func (c *counter) Apply(raft.Index, []byte) []byte {
	c.value++
	return c.Query(nil)
}

// Query implements [statemachine.Machine]. The result of every query is the counter's value.
func (c *counter) Query([]byte) []byte {
	binary.LittleEndian.PutUint64(c.result[:], c.value)
	return c.result[:]
}

// format gives each snapshot a header and a checksum, so that Load rejects damaged or foreign data.
var format = statemachine.Format{Name: [4]byte{'c', 'o', 'u', 'n'}, Version: 1}

// SnapshotBytes implements [statemachine.Machine].
func (*counter) SnapshotBytes() int { return statemachine.FrameBytes + 8 }

// Save implements [statemachine.Machine].
func (c *counter) Save(into []byte) int {
	body := format.Frame(into, 8)
	if body == nil {
		return 0
	}
	binary.LittleEndian.PutUint64(body, c.value)
	return format.Seal(into, 8)
}

// Load implements [statemachine.Machine].
func (c *counter) Load(from []byte) statemachine.Damage {
	body, damage := format.Open(from)
	switch {
	case damage != statemachine.Intact:
		return damage
	case len(body) != 8:
		return statemachine.Truncated
	}
	c.value = binary.LittleEndian.Uint64(body)
	return statemachine.Intact
}
