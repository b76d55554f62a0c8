package store

import (
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A stoppingMachine ignores all commands after the entry at index last.
type stoppingMachine struct {
	*Machine
	last raft.Index
}

// Apply implements [statemachine.Machine].
func (m stoppingMachine) Apply(index raft.Index, command []byte) []byte {
	if index > m.last {
		return nil
	}
	return m.Machine.Apply(index, command)
}

// MachineUpTo returns an empty state machine for disaster recovery, which ignores all commands after the entry at index
// last. That lets a recovery leave out the end of a log. The function view returns the keys that the machine has so
// far, and must not be called while a command is being applied.
func MachineUpTo(last raft.Index) (_ *hosting.Descriptor, view func() kv.View) {
	m := stoppingMachine{newMachine(1, sessionsMax), last}
	described := m.Descriptor
	described.Machine = m
	return &described, m.store.View
}
