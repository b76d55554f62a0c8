package server

import (
	"io"
	"slices"

	"github.com/driftless-raft/driftless/internal/datadir/osfile"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/wal"
)

// logHasMore reports whether a log is known to have commands that the newest undamaged snapshot lacks. The argument
// unused lists the files that the log has not adopted.
//
// The log keeps growing while a snapshot is written, and only a later batch records the snapshot's index. If that batch
// is lost, logHasMore finds the snapshot's place by replaying the log until the digests of the commands are equal.
func logHasMore(log *wal.Log, files *osfile.Reader, unused []wal.File) (more bool) {
	machine := &ignoringMachine{}
	hosted := machine.describe(hosting.Custom)
	newest, replayed := applier.NewState(hosted), applier.NewState(hosted)
	file, _ := loadNewest(files, newest) // Only a database can fail.
	if !slices.Contains(unused, file) {  // There is no snapshot, or the log continues from it.
		return true
	}
	machine.applying = func() { more = more || newest.HasDigest && replayed.Digest.Commands == newest.Digest.Commands }
	return new(RecoveredData).readLog(log, replayed, 0, func() {}) == nil && more
}

// An ignoringMachine is a state machine that accepts and discards any command and any snapshot. It lets a recovery read
// a log without the application's code. It is never queried or saved.
type ignoringMachine struct {
	statemachine.Machine
	hosting.NoSessions
	applying func() // Unless it is nil, it is called before each command enters the digest.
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
