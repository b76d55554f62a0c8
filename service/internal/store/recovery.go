package store

import (
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A stoppingMachine ignores the commands after an entry.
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

// MachineUpTo returns an empty machine for a recovery, which applies no command after an entry, and a view of its keys.
func MachineUpTo(last raft.Index) (_ *hosting.Descriptor, view func() kv.View) {
	m := stoppingMachine{newMachine(1, sessionsMax), last}
	described := m.Descriptor
	described.Machine = m
	return &described, m.store.View
}
