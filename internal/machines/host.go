package machines

import (
	"io"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A Host has a table of sessions around an inner machine.
type Host interface {
	Inner() statemachine.Machine
	// LoadInner is [Load] of the inner machine. If the state is a backup, first is the index at which the new cluster
	// begins, and otherwise 0.
	LoadInner(from io.Reader, first raft.Index) (statemachine.Damage, error)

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

// HostOf returns a machine if it is a host, and otherwise a host without sessions around it.
func HostOf(m statemachine.Machine) Host {
	if host, is := m.(Host); is {
		return host
	}
	return bare{m}
}

type bare struct{ machine statemachine.Machine }

// Inner implements [Host].
func (b bare) Inner() statemachine.Machine { return b.machine }

// LoadInner implements [Host].
func (b bare) LoadInner(from io.Reader, _ raft.Index) (statemachine.Damage, error) {
	return Load(b.machine, from)
}

// Unwrap implements [Host].
func (bare) Unwrap(command []byte) ([]byte, uint32) { return command, 0 }

// Fresh implements [Host].
func (bare) Fresh(commands [][]byte) int { return len(commands) }

// AppendSessions implements [Host].
func (bare) AppendSessions(to []byte) []byte { return to }

// AppendChange implements [Host].
func (bare) AppendChange(to []byte, _ raft.Index, _, _ []byte) []byte { return to }

// ReplayChanges implements [Host].
func (b bare) ReplayChanges(changes []byte) statemachine.Damage { return b.LoadSessions(changes) }

// LoadSessions implements [Host].
func (bare) LoadSessions(table []byte) statemachine.Damage {
	if len(table) > 0 {
		return statemachine.WrongFormat
	}
	return statemachine.Intact
}
