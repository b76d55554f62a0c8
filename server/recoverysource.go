package server

import (
	"io"
	"slices"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/wal"
	"github.com/driftless-raft/driftless/storage/wal/osfile"
)

// logHasMore reports whether a log is known to have commands after those of the newest undamaged snapshot. A log continues
// while a snapshot is written, and only a later batch names the snapshot's index. Without that batch, the digest tells.
func logHasMore(log *wal.Log, files *osfile.Reader, unused []wal.File) (more bool) {
	machine := &ignoringMachine{}
	hosted := machine.describe(hosting.Custom)
	newest, replayed := applier.NewState(hosted), applier.NewState(hosted)
	file, _ := loadNewest(files, newest) // Only a database can fail.
	if !slices.Contains(unused, file) {  // there is none, or the log continues it
		return true
	}
	machine.applying = func() { more = more || newest.HasDigest && replayed.Digest.Commands == newest.Digest.Commands }
	return new(RecoveredData).readLog(log, replayed, 0, func() {}) == nil && more
}

// An ignoringMachine accepts any command and any snapshot. It is never queried or saved.
type ignoringMachine struct {
	statemachine.Machine
	hosting.NoSessions
	applying func() // is called before a command enters the digest
}

func (m *ignoringMachine) describe(kind hosting.Kind) *hosting.Descriptor {
	return &hosting.Descriptor{Machine: m, Kind: kind, Program: &hosting.Program{Machine: m}, Sessions: m}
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

// LoadSessions implements [hosting.Sessions].
func (*ignoringMachine) LoadSessions([]byte) statemachine.Damage { return statemachine.Intact }
