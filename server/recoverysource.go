package server

import (
	"io"
	"slices"

	"github.com/driftless-raft/driftless/internal/machines"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/wal"
	"github.com/driftless-raft/driftless/storage/wal/osfile"
)

// logHasMore reports whether a log is known to have commands after those of the newest undamaged snapshot. A log continues
// while a snapshot is written, and only a later batch names the snapshot's index. Without that batch, the digest tells.
func logHasMore(log *wal.Log, files *osfile.Reader, unused []wal.File) (more bool) {
	machine := &ignoringMachine{}
	newest, replayed := newReplicatedState(machine), newReplicatedState(machine)
	if !slices.Contains(unused, loadNewest(files, newest)) { // there is none, or the log continues it
		return true
	}
	machine.applying = func() { more = more || newest.hasDigest && replayed.digest.Commands == newest.digest.Commands }
	return new(RecoveredData).readLog(log, replayed, 0, func() {}) == nil && more
}

// An ignoringMachine accepts any command and any snapshot. It is never queried or saved.
type ignoringMachine struct {
	statemachine.Machine
	machines.Host
	applying func() // is called before a command enters the digest
}

// Apply implements [statemachine.Machine].
func (m *ignoringMachine) Apply(raft.Index, []byte) []byte {
	if m.applying != nil {
		m.applying()
	}
	return nil
}

// LoadFrom implements [statemachine.StreamLoader].
func (*ignoringMachine) LoadFrom(from io.Reader) statemachine.Damage {
	if _, err := io.Copy(io.Discard, from); err != nil {
		return statemachine.Truncated
	}
	return statemachine.Intact
}

// Inner implements [machines.Host].
func (m *ignoringMachine) Inner() statemachine.Machine { return m }

// LoadInner implements [machines.Host].
func (m *ignoringMachine) LoadInner(from io.Reader, _ raft.Index) (statemachine.Damage, error) {
	return m.LoadFrom(from), nil
}

// LoadSessions implements [machines.Host].
func (*ignoringMachine) LoadSessions([]byte) statemachine.Damage { return statemachine.Intact }

// An ignoringCustomMachine may read the directory of a program's own machine in a service.
type ignoringCustomMachine struct {
	protocol.Custom
	ignoringMachine
}
