package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/driftless-raft/driftless/internal/backupfile"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/wal"
)

// A restored cluster has the backup as its first snapshot. Each server first stages it, which a restart undoes. Then one
// write gives the server its identity, its members and that snapshot. So no member ever lacks a part of the backup.

// Restore is [Server.Bootstrap] for a cluster that begins with a backup, and has a new number. All initial members get
// the same backup and the same first index. Use the time in microseconds: then indexes never go back, whatever the lost
// cluster has applied after the backup. A server whose machine can't load the backup ends with the reason.
func (s *Server) Restore(
	ctx context.Context, backup io.Reader, first raft.Index, identity *raft.Identity, initial *raft.Configuration,
) error {
	id, err := ownedServer{s}.Stage(ctx, backup)
	if err != nil {
		return err
	}
	return ownedServer{s}.BootstrapStaged(ctx, id, first, identity, initial)
}

// A stagedBackup is one that the log of an empty server has put aside.
type stagedBackup struct {
	server   *Server
	context  context.Context
	snapshot raft.Snapshot
	summary  *backupfile.Summary // nil until all of it is durable
}

var errNotStaged = errors.New("this server no longer has the backup: it has restarted, or was sent another")

// Stage implements [hosting.Server].
func (s ownedServer) Stage(ctx context.Context, backup io.Reader) (id string, err error) {
	b := &stagedBackup{server: s.Server, context: ctx}
	err = s.inLoop(ctx, func(m *mainLoop) {
		if !m.running {
			m.staged = b
			m.log.BeginSnapshot(0, statemachine.UnknownLength)
		}
	})
	if err == nil {
		id, err = b.store(backup)
	}
	if err != nil {
		_ = s.inLoop(context.WithoutCancel(ctx), func(m *mainLoop) { // The next start removes it otherwise.
			if m.staged == b {
				m.dropStaged()
			}
		})
	}
	return id, err
}

func (b *stagedBackup) store(backup io.Reader) (string, error) {
	summary, err := backupfile.Check(io.TeeReader(backup, b), nil)
	if errors.As(err, new(*backupfile.DamageError)) {
		return "", fmt.Errorf("what was sent %w", err)
	}
	if err != nil {
		return "", err
	}
	if err := b.server.loop.checkBackup(summary); err != nil {
		return "", err
	}
	return summary.ID(), b.repeat(func(log *wal.Log) bool {
		if b.snapshot.Size == 0 {
			log.EndSnapshot(&b.snapshot)
		}
		if durable, _ := log.Taken(); durable {
			b.summary = summary
		}
		return b.summary != nil
	})
}

// Write implements [io.Writer].
func (b *stagedBackup) Write(piece []byte) (int, error) {
	rest := piece
	err := b.repeat(func(log *wal.Log) bool {
		rest = log.AddSnapshot(rest, &b.snapshot)
		return len(rest) == 0
	})
	return len(piece) - len(rest), err
}

// repeat has the main loop take a step until that is done, with pauses for the disk.
func (b *stagedBackup) repeat(step func(*wal.Log) (done bool)) error {
	for pause := time.Millisecond; ; pause = min(2*pause, 50*time.Millisecond) {
		done, refusal := false, error(nil)
		err := b.server.inLoop(b.context, func(m *mainLoop) {
			switch _, noSpace := m.log.Taken(); {
			case m.running:
				refusal = &Error{Code: raft.NotEmpty}
			case m.staged != b:
				refusal = errNotStaged
			case noSpace != nil || m.isLogFull():
				m.log.WriteEndMarker() // It looks for space again, for the next attempt.
				refusal = &Error{Code: raft.NoRoom, Err: noSpace}
			default:
				done = step(m.log)
			}
		})
		if err := cmp.Or(err, refusal); err != nil || done {
			return err
		}
		if !environment.Sleep(b.context, pause) {
			return &Error{Err: b.context.Err()}
		}
	}
}

// dropStaged removes a staged backup, which a recovery could take for the newest snapshot.
func (m *mainLoop) dropStaged() {
	if m.staged != nil {
		m.staged = nil
		m.log.BeginSnapshot(0, 0)
	}
}

// checkBackup returns an error if a backup is known not to fit the machine. Any goroutine may call it.
func (r *replica) checkBackup(s *backupfile.Summary) error {
	own, wanted := r.applier.Kind(), hosting.Custom
	switch {
	case s.OfStore:
		wanted = hosting.Store
	case s.Contents == backupfile.LogOfServer, s.Contents == backupfile.State && own == hosting.Direct:
		wanted = hosting.Direct
	}
	switch {
	case own != wanted:
		return fmt.Errorf("the backup is of %s, and this server runs %s", wanted.InWords(), own.InWords())
	case s.MachineVersion > r.applier.NewestVersion():
		return fmt.Errorf("the backup needs version %d of the state machine, and this binary has version %d",
			s.MachineVersion, r.applier.NewestVersion())
	}
	return nil
}

// BootstrapStaged implements [hosting.Server].
func (s ownedServer) BootstrapStaged(
	ctx context.Context, id string, first raft.Index, identity *raft.Identity, initial *raft.Configuration,
) error {
	const firstMax = 1 << 52 // Sessions and clients in JavaScript need smaller numbers.
	if refusal := new(raft.Driver).Bootstrap(discardingStorage{}, identity, initial); refusal.Code != raft.OK {
		return &Error{Code: refusal.Code}
	}
	return s.setIdentity(ctx, identity, func(m *mainLoop) *Error {
		b := m.staged
		switch {
		case b == nil || b.summary == nil || b.summary.ID() != id:
			return &Error{Code: raft.BadConfiguration, Err: errNotStaged}
		case uint64(first) <= b.summary.Index || first >= firstMax:
			return &Error{Code: raft.BadConfiguration, Err: fmt.Errorf(
				"the first index is %d, and must be above the backup's %d and below 2^52: check the clocks",
				first, b.summary.Index)}
		}
		m.staged, b.snapshot.Index, b.snapshot.Term, b.snapshot.Configuration = nil, first, 1, *initial
		m.log.Bootstrap(identity, &b.snapshot)
		return nil
	})
}

// A discardingStorage lets the core check the members of a new cluster.
type discardingStorage struct{ raft.Storage }

// Stored implements [raft.Storage].
func (discardingStorage) Stored(*raft.Stored) {}

// Write implements [raft.Storage].
func (discardingStorage) Write(*raft.Write) {}
