package hosting

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// Sessions are a table of sessions around a program's machine.
type Sessions interface {
	// Unwrap returns the part of a command for the inner machine, or nil, and the cluster version that the command
	// needs. Any goroutine may call it.
	Unwrap(command []byte) (inner []byte, clusterVersion uint32)
	// Fresh returns how many of the first commands are certain to reach the inner machine if they are applied next.
	Fresh(commands [][]byte) int

	// AppendSessions appends the table, and LoadSessions replaces it. Nil ends all sessions.
	AppendSessions(to []byte) []byte
	LoadSessions(table []byte) statemachine.Damage
	// AppendChange appends what a command has just done to the table, and ReplayChanges does the same again.
	AppendChange(to []byte, index raft.Index, command, response []byte) []byte
	ReplayChanges(changes []byte) statemachine.Damage
}

// NoSessions pass each command on as it is.
type NoSessions struct{}

// Unwrap implements [Sessions].
func (NoSessions) Unwrap(command []byte) ([]byte, uint32) { return command, 0 }

// Fresh implements [Sessions].
func (NoSessions) Fresh(commands [][]byte) int { return len(commands) }

// AppendSessions implements [Sessions].
func (NoSessions) AppendSessions(to []byte) []byte { return to }

// AppendChange implements [Sessions].
func (NoSessions) AppendChange(to []byte, _ raft.Index, _, _ []byte) []byte { return to }

// ReplayChanges implements [Sessions].
func (n NoSessions) ReplayChanges(changes []byte) statemachine.Damage { return n.LoadSessions(changes) }

// LoadSessions implements [Sessions].
func (NoSessions) LoadSessions(table []byte) statemachine.Damage {
	if len(table) > 0 {
		return statemachine.WrongFormat
	}
	return statemachine.Intact
}
