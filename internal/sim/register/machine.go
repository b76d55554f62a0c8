// Package register is a state machine with sixteen 64-bit registers. It is small enough for a board, yet rich enough
// to distinguish a correct cluster from an incorrect one. The conformance suite runs it on every implementation,
// usually wrapped in a [github.com/driftless-raft/driftless/statemachine/session.Machine].
//
//	n := register.PutAdd(buffer[:], 3, 5)  // a command: add 5 to register 3
//	n = register.PutRead(buffer[:], 3)     // a query: read register 3
//	outcome, value := register.ParseResponse(response)
//
// The package never allocates, so it can be linked without a heap.
package register

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// Registers is the number of registers. They are numbered from 0, and each initially holds 0.
const Registers = 16

// Machine is the state machine that holds the registers. It implements [statemachine.Machine]. The zero value is ready
// to use, with 0 in every register.
//
// A Machine is not safe for concurrent use. Its responses and query results share one buffer, so each is valid only
// until the next call.
type Machine struct {
	values [Registers]uint64
	answer [ResponseBytes]byte
}

// Apply executes a command from [PutWrite], [PutAdd] or [PutCompareAndSwap], and returns a response for
// [ParseResponse]. An invalid command changes nothing, and has the outcome [Malformed].
func (m *Machine) Apply(_ raft.Index, command []byte) []byte {
	c, ok := ParseCommand(command)
	if !ok {
		return m.respond(Malformed, 0)
	}
	value := &m.values[c.Register]
	switch c.Kind {
	case Write:
		*value = c.Value
	case Add:
		*value += c.Value
	case CompareAndSwap:
		if *value != c.Expected {
			return m.respond(Mismatch, *value)
		}
		*value = c.Value
	}
	return m.respond(Done, *value)
}

// Query executes a query from [PutRead], and returns a result for [ParseResponse]. Any other query has the outcome
// [Malformed].
func (m *Machine) Query(question []byte) []byte {
	if len(question) != questionBytes || question[0] != read || question[1] >= Registers {
		return m.respond(Malformed, 0)
	}
	return m.respond(Done, m.values[question[1]])
}

func (m *Machine) respond(o Outcome, value uint64) []byte {
	m.answer[0] = byte(o)
	binary.LittleEndian.PutUint64(m.answer[1:], value)
	return m.answer[:]
}

// The body of a snapshot is the sixteen values, little endian.
var format = statemachine.Format{Name: [4]byte{'r', 'e', 'g', 's'}, Version: 1}

const bodyBytes = 8 * Registers

// SnapshotBytes returns the length of a snapshot, which is the same for every state.
func (*Machine) SnapshotBytes() int { return statemachine.FrameBytes + bodyBytes }

// Save writes a snapshot to into and returns its length, or 0 if into is too short.
func (m *Machine) Save(into []byte) int {
	body := format.Frame(into, bodyBytes)
	if body == nil {
		return 0
	}
	for i, value := range m.values {
		binary.LittleEndian.PutUint64(body[8*i:], value)
	}
	return format.Seal(into, bodyBytes)
}

// Load replaces all registers with a snapshot from [Machine.Save]. If the snapshot is invalid, Load changes nothing and
// returns the reason.
func (m *Machine) Load(from []byte) statemachine.Damage {
	body, damage := format.Open(from)
	switch {
	case damage != statemachine.Intact:
		return damage
	case len(body) != bodyBytes:
		return statemachine.Truncated
	}
	for i := range m.values {
		m.values[i] = binary.LittleEndian.Uint64(body[8*i:])
	}
	return statemachine.Intact
}
