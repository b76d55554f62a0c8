package store

import (
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// MachineForRecovery returns an empty state machine for disaster recovery. The function view returns the keys that the
// machine has so far, and must not be called while a command is being applied.
func MachineForRecovery() (_ *hosting.Descriptor, view func() kv.View) {
	m := newMachine(1, sessionsMax)
	return &m.Descriptor, m.store.View
}
