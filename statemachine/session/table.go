package session

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// These methods are for a program that stores the table apart from the wrapped machine's state.

// AppendTable appends the sessions, without the wrapped machine.
func (m *Machine) AppendTable(to []byte) []byte {
	start := len(to)
	to = append(to, make([]byte, m.tableBytes())...)
	m.putTable(to[start:])
	return to
}

// LoadTable replaces the sessions by those that AppendTable has written. Nil ends all sessions.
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

// Replay changes the table as an earlier Apply has done that returned the given response. It does not call the wrapped
// machine, and needs only the header of the command.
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

type replayed struct {
	statemachine.Machine
	response []byte
}

// Apply implements [statemachine.Machine].
func (r replayed) Apply(raft.Index, []byte) []byte { return r.response }

// Sequence returns the number of a session's last command, and whether the session is open.
func (m *Machine) Sequence(id uint64) (uint64, bool) {
	at, open := m.find(id)
	if !open {
		return 0, false
	}
	return m.slots[at].sequence, true
}
