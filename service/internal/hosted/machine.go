package hosted

import (
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// A Machine is a state machine with a table of sessions around it: the key-value store, or a program's own.
type Machine interface {
	statemachine.Machine
	// Described returns what the server is told about the machine.
	Described() *hosting.Descriptor
	// IsDropped reports whether a command of a session got the response of another one.
	IsDropped(command []byte) bool
}

// The first byte of a command says whether the rest is for the machine itself, or for the table of sessions around it.
const (
	DirectCommand  = 1
	SessionCommand = 2
)

// HeaderBytes is the length of a command without its key and value.
const HeaderBytes = 1 + session.HeaderBytes + 16

// A SessionMachine is what all hosted machines have in common. Commands reach the inner machine directly or in a session.
// A snapshot holds both.
type SessionMachine struct {
	session.Machine
	Inner      statemachine.Machine
	reused     reusedNumbers
	Descriptor hosting.Descriptor
}

// Described implements [Machine].
func (m *SessionMachine) Described() *hosting.Descriptor { return &m.Descriptor }

// IsDropped implements [Machine].
func (m *SessionMachine) IsDropped(command []byte) bool { return m.reused.isDropped(command) }

// Dispatch applies a command. The inner machine gets the given bytes of it, which may be a copy.
func (m *SessionMachine) Dispatch(index raft.Index, command, given []byte) (response []byte) {
	switch {
	case len(command) > 0 && command[0] == DirectCommand:
		response = m.Inner.Apply(index, given[1:])
	case len(command) > 0 && command[0] == SessionCommand:
		response = m.Apply(index, given[1:])
	}
	m.reused.observe(&m.Machine, command, response, hashesOf)
	return response
}

// Unwrap implements [hosting.Sessions].
func (*SessionMachine) Unwrap(command []byte) (inner []byte, release uint32) {
	switch {
	case len(command) > 0 && command[0] == DirectCommand:
		inner = command[1:]
	case len(command) > 0 && command[0] == SessionCommand:
		_, _, inner, _ = session.ParseCommand(command[1:])
	}
	return inner, 0
}

// Fresh implements [hosting.Sessions].
func (m *SessionMachine) Fresh(commands [][]byte) int {
	batch := hosting.SessionBatch{Table: &m.Machine}
	for i, command := range commands {
		if inner, _ := m.Unwrap(command); inner == nil {
			return i
		}
		if command[0] == SessionCommand {
			if _, isFresh := batch.Add(command[1:]); !isFresh {
				return i
			}
		}
	}
	return len(commands)
}
