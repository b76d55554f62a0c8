package session

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// The methods in this file are for callers that store the session table separately from the wrapped state machine's
// state.

// AppendTable appends an encoding of the session table to the slice to, and returns the extended slice. The encoding
// has neither a checksum nor the wrapped state machine's state. It is for callers that store the sessions separately,
// and load them with [Machine.LoadTable].
func (m *Machine) AppendTable(to []byte) []byte {
	start := len(to)
	to = append(to, make([]byte, m.tableBytes())...)
	m.putTable(to[start:])
	return to
}

// LoadTable replaces the sessions with a table from [Machine.AppendTable], and adopts the table's capacity and response
// size. A nil table ends all sessions. LoadTable does not call the wrapped state machine.
//
// If the table is invalid or needs more [Memory] than m has, LoadTable changes nothing and returns the reason.
func (m *Machine) LoadTable(table []byte) statemachine.Damage {
	if table == nil {
		m.count = 0
		table = m.AppendTable(nil)
	}
	_, damage := m.checkTable(table)
	if damage == statemachine.Intact {
		m.loadTable(table)
	}
	return damage
}

// Replay repeats the effect that an earlier call of [Machine.Apply] had on the session table, given that call's
// arguments and its response. Use it to bring a table from [Machine.LoadTable] up to date. Replay does not call the
// wrapped state machine, so the first [HeaderBytes] bytes of the command are enough.
func (m *Machine) Replay(index raft.Index, command, response []byte) {
	status, _, answer := ParseResponse(response)
	if status == TooLong {
		answer = make([]byte, m.cell)
	}
	wrapped := m.wrapped
	m.wrapped = replayed{response: answer}
	m.Apply(index, command)
	m.wrapped = wrapped
}

// replayed takes the place of the wrapped state machine during Replay, and returns the recorded response.
type replayed struct {
	statemachine.Machine
	response []byte
}

// Apply implements [statemachine.Machine].
func (r replayed) Apply(raft.Index, []byte) []byte { return r.response }

// Sequence returns the sequence number of the last command that the session with the given ID has executed, and reports
// whether the session is open. The number is 0 before the first command, and for a session that is not open.
func (m *Machine) Sequence(id uint64) (uint64, bool) {
	at, open := m.find(id)
	if !open {
		return 0, false
	}
	return m.slots[at].sequence, true
}
