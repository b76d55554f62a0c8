package server

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/driftless-raft/driftless/internal/backupfile"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/machines"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/wal"
)

// Backup writes the machine's state, with all commands that were acknowledged before the call. Any member can, and
// continues meanwhile. [Server.Restore] creates a cluster from it.
func (s *Server) Backup(ctx context.Context, to io.Writer) error {
	return ownedServer{s}.Backup(ctx, raft.Linearizable, func(raft.Index) io.Writer { return to })
}

// Backup implements [protocol.OwnedServer].
func (s ownedServer) Backup(ctx context.Context, mode raft.ReadMode, to func(raft.Index) io.Writer) error {
	var frozen machines.Frozen
	var header backupfile.Header
	state := s.loop.state
	err := s.Read(ctx, mode, func() {
		frozen = machines.Freeze(state.host.Inner())
		header = backupfile.Header{MachineVersion: state.machineVersion, Index: uint64(state.applied)}
	})
	if err != nil {
		return err
	}
	defer frozen.Release()
	out := bufio.NewWriterSize(cancellableWriter{ctx, to(raft.Index(header.Index))}, chunkBytes)
	if header.Cluster = s.loop.acceptor.Identity.Load().Cluster; state.owner() == storeOwner {
		err = frozen.Write(out)
	} else {
		err = backupfile.Write(out, header, frozen.WriteChecked)
	}
	if err != nil {
		return err
	}
	return out.Flush()
}

type cancellableWriter struct {
	context context.Context
	to      io.Writer
}

// Write implements [io.Writer].
func (w cancellableWriter) Write(b []byte) (int, error) {
	if err := w.context.Err(); err != nil {
		return 0, err
	}
	return w.to.Write(b)
}

// Recover is [ReadForRecovery] without a machine. It writes a backup with the directory's snapshot and all later
// commands, which a restored cluster applies. Unless before is 0, that entry and all later ones are left out. With a
// nil writer it only describes the directory. For the key-value store, see service.ReadForRecovery.
func Recover(directory string, before raft.Index, to io.Writer) (*RecoveredData, error) {
	return recovery{}.export(directory, before, to)
}

func (r recovery) export(path string, before raft.Index, to io.Writer) (*RecoveredData, error) {
	r.before, r.backup, r.contents = before, to, backupfile.LogOfServer
	var machine statemachine.Machine = &ignoringMachine{}
	if storedOwner(datadir.At(r.env, path)) == customOwner {
		r.contents, machine = backupfile.LogOfService, &ignoringCustomMachine{}
	}
	return r.read(path, machine, nil)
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
				if isForProgram(&e) {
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
