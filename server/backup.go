package server

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/backupfile"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/storage/wal"
)

// Backup writes the machine's state, with all commands that were acknowledged before the call. Any member can, and
// continues meanwhile. [Server.Restore] creates a cluster from it. It fails if one write takes five minutes, or
// the server is closed.
func (s *Server) Backup(ctx context.Context, to io.Writer) error {
	return ownedServer{s}.Backup(ctx, raft.Linearizable, func(raft.Index) io.Writer { return to })
}

// Backup implements [hosting.Server].
func (s ownedServer) Backup(ctx context.Context, mode raft.ReadMode, to func(raft.Index) io.Writer) error {
	var frozen hosting.Frozen
	var header backupfile.Header
	state := s.loop.state
	err := s.Read(ctx, mode, func() {
		frozen = s.loop.applier.FreezeProgram()
		s.tasks.Add(1) // The program may close its database once the server has ended.
		header = backupfile.Header{MachineVersion: state.MachineVersion, Index: uint64(state.Applied)}
	})
	if err != nil {
		return err
	}
	header.Cluster = s.loop.acceptor.Identity.Load().Cluster
	if s.loop.applier.Kind() != hosting.Store {
		write := frozen.WriteChecked
		frozen.Write = func(to io.Writer) error { return backupfile.Write(to, header, write) }
	}
	return s.copyFrozen(ctx, frozen, func() io.Writer { return to(raft.Index(header.Index)) })
}

const backupStallMax = 5 * time.Minute

// copyFrozen writes a state. It releases that even if the writer or its opening hangs, since the machine and the
// server's end wait for the release.
func (s *Server) copyFrozen(ctx context.Context, frozen hosting.Frozen, open func() io.Writer) error {
	from, pipe := io.Pipe()
	var tasks sync.WaitGroup
	defer tasks.Wait()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	tasks.Go(func() {
		defer s.loop.background.callbacks.Enter()()
		defer s.tasks.Done()
		defer frozen.Release()
		out := bufio.NewWriterSize(pipe, streamChunkBytes)
		_ = pipe.CloseWithError(cmp.Or(frozen.Write(out), out.Flush()))
	})
	tasks.Go(func() {
		select {
		case <-ctx.Done():
			_ = pipe.CloseWithError(context.Cause(ctx))
		case <-s.loop.background.context.Done():
			_ = pipe.CloseWithError(&Error{Err: ErrClosed})
		}
	})
	_, err := io.CopyBuffer(watchedWriter{open(), end}, from, make([]byte, streamChunkBytes))
	return err
}

type watchedWriter struct {
	to   io.Writer
	fail func(error)
}

// Write implements [io.Writer].
func (w watchedWriter) Write(b []byte) (int, error) {
	stalled := func() {
		w.fail(fmt.Errorf("server: the receiver of the backup has accepted no data for %v", backupStallMax))
	}
	defer time.AfterFunc(backupStallMax, stalled).Stop()
	return w.to.Write(b)
}

// Recover is [ReadForRecovery] without a machine. It writes a backup with the directory's snapshot and all later
// commands, which a restored cluster applies. Unless before is 0, that entry and all later ones are left out. With a
// nil writer it only describes the directory. For the key-value store, see service.ReadForRecovery.
func Recover(directory string, before raft.Index, to io.Writer) (*RecoveredData, error) {
	return (&Config{Directory: directory}).Recover(before, to)
}

// Recover is the function [Recover] for this configuration's directory.
func (c *Config) Recover(before raft.Index, to io.Writer) (*RecoveredData, error) {
	r, kind := recovery{env: environment.Of(c), before: before, backup: to, contents: backupfile.LogOfServer}, hosting.Direct
	if storedKind(datadir.At(r.env, c.Directory)) == hosting.Custom {
		r.contents, kind = backupfile.LogOfService, hosting.Custom
	}
	return r.read(c.Directory, new(ignoringMachine).describe(kind), nil)
}

// writeBackup writes a snapshot and the commands after it that a recovery has found readable.
func (r recovery) writeBackup(s *RecoveredData, version uint32, snapshot io.Reader, bytes uint64, log *wal.Log) error {
	if r.backup == nil {
		return nil
	}
	header := backupfile.Header{
		Contents: r.contents, MachineVersion: version, Cluster: s.Identity.Cluster, Index: uint64(s.Applied),
	}
	return backupfile.Write(r.backup, header, func(to io.Writer) error {
		out := bufio.NewWriterSize(to, chunkBytes) // Flush returns its errors.
		_ = binary.Write(out, binary.LittleEndian, bytes)
		if _, err := io.CopyN(out, snapshot, int64(bytes)); err != nil {
			return err
		}
		var entries [raft.MaxBatch]raft.Entry
		for next := s.Snapshot + 1; next <= s.Applied; {
			count := log.Entries(next, s.Applied, chunkBytes, entries[:])
			if count == 0 {
				return fmt.Errorf("server: entry %d can no longer be read", next)
			}
			for _, e := range entries[:count] {
				if applier.IsForProgram(&e) {
					head := binary.LittleEndian.AppendUint64(nil, uint64(e.Index))
					_, _ = out.Write(binary.LittleEndian.AppendUint32(head, uint32(len(e.Data))))
					_, _ = out.Write(e.Data)
				}
			}
			next += raft.Index(count)
		}
		return out.Flush()
	})
}
