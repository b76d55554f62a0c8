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

// Backup writes a backup of the state machine's state to a writer, and returns when the backup is complete. The backup
// includes every command that was acknowledged before the call. To create a cluster from it, use [Server.Restore].
//
// Any member can write a backup, and keeps serving meanwhile. Backup begins with a [raft.Linearizable] read, so it
// needs a quorum, and can fail as [Server.Read] does. It gives up if the context ends, the server stops, or a single
// call of the writer takes five minutes, although it can't return before that call has returned. After an error,
// discard whatever was written.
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
		// The server must not finish stopping during the backup, because the application may then close its database.
		s.tasks.Add(1)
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

// backupStallMax is how long one write of a backup may take before the backup is given up.
const backupStallMax = 5 * time.Minute

// copyFrozen writes a captured state to the writer that open returns. It releases the state even if open or the writer
// hangs, because the state machine and the server's shutdown may be waiting for that release. This is why another
// goroutine writes the state into a pipe.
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

// A watchedWriter calls fail if a single write takes longer than backupStallMax.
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

// Recover converts the data directory of a stopped server into a backup, and writes the backup to a writer. It reads
// the directory as [ReadForRecovery] does and returns the same errors and description, but needs no state machine. The
// backup holds the directory's snapshot and all later commands, whether they were committed or not, and a cluster that
// is restored from the backup applies those commands. If the writer is nil, Recover only describes the directory.
//
// If before is not 0, Recover leaves out the entry with that index and all later entries, for example because that
// entry makes the state machine panic. It returns an error if the snapshot already contains that entry.
//
// Recover accepts the directory of a custom state machine, whether it was written through this package or through
// package service. For the key-value store, use [github.com/driftless-raft/driftless/service.ReadForRecovery].
func Recover(directory string, before raft.Index, to io.Writer) (*RecoveredData, error) {
	return (&Config{Directory: directory}).Recover(before, to)
}

// Recover is like the function [Recover], and reads the directory [Config.Directory].
func (c *Config) Recover(before raft.Index, to io.Writer) (*RecoveredData, error) {
	r, kind := recovery{env: environment.Of(c), before: before, backup: to, contents: backupfile.LogOfServer}, hosting.Direct
	if storedKind(datadir.At(r.env, c.Directory)) == hosting.Custom {
		r.contents, kind = backupfile.LogOfService, hosting.Custom
	}
	return r.read(c.Directory, new(ignoringMachine).describe(kind), func() {})
}

// writeBackup writes a backup with a snapshot and those later commands that the recovery has found readable. It does
// nothing if the recovery has no writer.
func (r recovery) writeBackup(s *RecoveredData, version uint32, snapshot io.Reader, bytes uint64, log *wal.Log) error {
	if r.backup == nil {
		return nil
	}
	header := backupfile.Header{
		Contents: r.contents, MachineVersion: version, Cluster: s.Identity.Cluster, Index: uint64(s.Applied),
	}
	return backupfile.Write(r.backup, header, func(to io.Writer) error {
		out := bufio.NewWriterSize(to, chunkBytes) // Flush returns the error of any earlier write.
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
