package service

import (
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// A hostedMachine is a state machine with a table of sessions around it: the key-value store, or a program's own.
type hostedMachine interface {
	statemachine.Machine
	// described returns what the server is told about the machine.
	described() *hosting.Descriptor
	// isDropped reports whether a command of a session got the response of another one.
	isDropped(command []byte) bool

	// view returns the machine's keys, and storedBytes what counts towards the quota. A program's own machine has
	// neither. Any goroutine may call them.
	view() kv.View
	storedBytes() int64
}

// The first byte of a command says whether the rest is for the machine itself, or for the table of sessions around it.
const (
	directCommand  = 1
	sessionCommand = 2
)

// A sessionMachine is what all hosted machines have in common. Commands reach the inner machine directly or in a session.
// A snapshot holds both.
type sessionMachine struct {
	session.Machine
	inner      statemachine.Machine
	reused     reusedNumbers
	descriptor hosting.Descriptor
}

func (m *sessionMachine) described() *hosting.Descriptor { return &m.descriptor }

func (m *sessionMachine) isDropped(command []byte) bool { return m.reused.isDropped(command) }

func (h *host) kind() hosting.Kind { return h.machine.described().Kind }

// apply applies a command. The inner machine gets the given bytes of it, which may be a copy.
func (m *sessionMachine) apply(index raft.Index, command, given []byte) (response []byte) {
	switch {
	case len(command) > 0 && command[0] == directCommand:
		response = m.inner.Apply(index, given[1:])
	case len(command) > 0 && command[0] == sessionCommand:
		response = m.Apply(index, given[1:])
	}
	m.reused.observe(&m.Machine, command, response, hashesOf)
	return response
}

// Unwrap implements [hosting.Sessions].
func (*sessionMachine) Unwrap(command []byte) (inner []byte, release uint32) {
	switch {
	case len(command) > 0 && command[0] == directCommand:
		inner = command[1:]
	case len(command) > 0 && command[0] == sessionCommand:
		_, _, inner, _ = session.ParseCommand(command[1:])
	}
	return inner, 0
}

// Fresh implements [hosting.Sessions].
func (m *sessionMachine) Fresh(commands [][]byte) int {
	batch := hosting.SessionBatch{Table: &m.Machine}
	for i, command := range commands {
		if inner, _ := m.Unwrap(command); inner == nil {
			return i
		}
		if command[0] == sessionCommand {
			if _, isFresh := batch.Add(command[1:]); !isFresh {
				return i
			}
		}
	}
	return len(commands)
}
