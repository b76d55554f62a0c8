package hosted

import (
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// A Machine is a state machine with a table of sessions around it: the key-value store, or a [Custom].
type Machine interface {
	statemachine.Machine
	// Described returns the descriptor from which the server learns what the state machine can do.
	Described() *hosting.Descriptor
	// IsDropped reports whether a session command was recently dropped because a different command had used its
	// sequence number, in which case it got that other command's response. The command must begin with
	// [SessionCommand]. Any goroutine may call IsDropped.
	IsDropped(command []byte) bool
}

// The first byte of a command says whether the rest goes directly to the inner state machine, or to the table of
// sessions around it.
const (
	DirectCommand  = 1
	SessionCommand = 2
)

// HeaderBytes is the room that a command needs besides its key and value: the first byte, the session's header, and 16
// bytes for the key-value store's own header.
const HeaderBytes = 1 + session.HeaderBytes + 16

// A SessionMachine is the part that all hosted state machines have in common. Commands reach the inner state machine
// directly or through the embedded table of sessions, and a snapshot holds both the table and the inner state. Like any
// state machine, it is used by one goroutine at a time, except for the methods Described, IsDropped and Unwrap.
type SessionMachine struct {
	session.Machine
	// Inner is the state machine to which direct commands are applied.
	Inner  statemachine.Machine
	reused reusedNumbers
	// Descriptor is filled in by the type that embeds the SessionMachine.
	Descriptor hosting.Descriptor
}

// Described implements [Machine].
func (m *SessionMachine) Described() *hosting.Descriptor { return &m.Descriptor }

// IsDropped implements [Machine].
func (m *SessionMachine) IsDropped(command []byte) bool { return m.reused.isDropped(command) }

// Dispatch applies a command by the route that its first byte chooses, and returns the response. It ignores a command
// with any other first byte. The argument given has the same bytes as command, and is what the inner state machine
// sees. Pass a copy if that state machine might modify the bytes.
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

// Unwrap implements [hosting.Sessions]. It returns the part of a command that is meant for the inner state machine, or
// nil. The feature level that it returns is always 0.
func (*SessionMachine) Unwrap(command []byte) (inner []byte, release uint32) {
	switch {
	case len(command) > 0 && command[0] == DirectCommand:
		inner = command[1:]
	case len(command) > 0 && command[0] == SessionCommand:
		_, _, inner, _ = session.ParseCommand(command[1:])
	}
	return inner, 0
}

// Fresh implements [hosting.Sessions]. It returns how many of the first commands are certain to reach the inner state
// machine if they are applied next.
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
