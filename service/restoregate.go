package service

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync/atomic"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
)

// A restoreGate keeps clients from a cluster until its backup is restored: they would find keys missing, and could create
// them. Until then only the restore changes the store, by one revision for each item. So every member can tell the end from
// its own store, and no message is needed that one of them could miss.
type restoreGate struct {
	directory *datadir.Directory
	record    atomic.Pointer[restoreRecord] // nil: the server was not bootstrapped for a backup
	puts      atomic.Int64                  // of a restore, that were admitted and have not ended
}

// load reads the file, if there is one.
func (g *restoreGate) load(directory *datadir.Directory) error {
	g.directory = directory
	name, record := directory.Path(datadir.Restore), &restoreRecord{}
	text, err := directory.Read(datadir.Restore)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = record.decode(text)
	}
	if err != nil {
		return fmt.Errorf("service: %s can't be read: %w; delete it if the restore that created this cluster has ended, or else empty the directories of all servers and begin again", name, err)
	}
	g.record.Store(record)
	return nil
}

// save writes the file.
func (g *restoreGate) save(record *restoreRecord) error {
	text, err := record.encode()
	if err != nil {
		return err
	}
	return g.directory.Write(datadir.Restore, text)
}

// expectBackup records the backup that clients have to wait for. It is called before the server is bootstrapped.
func (g *restoreGate) expectBackup(cluster uint64, backup *api.BackupSummary) error {
	record := &restoreRecord{Cluster: cluster, Items: backup.GetItems(), Digest: backup.GetDigest()}
	if err := g.save(record); err != nil {
		return refuse(protocol.Internal, fmt.Sprintf("%s can't be written: %v", datadir.Restore, err))
	}
	g.record.Store(record)
	return nil
}

// restoreRecord returns the record of this server's cluster, or nil. A bootstrap that failed may have left another's.
func (h *host) restoreRecord() *restoreRecord {
	if record := h.gate.record.Load(); record != nil && record.Cluster == h.clusterID.Load() {
		return record
	}
	return nil
}

// checkRestored returns an error unless this server has applied all of the restore, and has no put of it in progress: one
// that repeats another could follow a client's deletion. The caller has called [host.cluster].
func (h *host) checkRestored() error {
	err := h.checkAllApplied()
	if err == nil && h.gate.puts.Load() > 0 {
		return refuse(protocol.Restoring, "this cluster is being restored, and has all keys: its last puts are ending")
	}
	return err
}

// admitPut reports whether the restore may still put an item. If so, the caller calls endPut afterwards.
func (h *host) admitPut() bool {
	if h.checkAllApplied() == nil { // it is not counted, so that an open gate stays open
		return false
	}
	h.gate.puts.Add(1)
	if h.checkAllApplied() == nil { // a client may have passed before it was counted
		h.endPut()
		return false
	}
	return true
}

func (h *host) endPut() { h.gate.puts.Add(-1) }

// checkAllApplied returns an error unless this server has applied all of the restore.
func (h *host) checkAllApplied() error {
	record := h.restoreRecord()
	if record == nil || record.Complete {
		return nil
	}
	if revision := h.machine.view().Revision(); revision < record.Items {
		return refuse(protocol.Restoring, fmt.Sprintf("this cluster is being restored, and has %d of %d keys: if the command that restores it has ended, run it again", revision, record.Items))
	}
	complete := *record
	complete.Complete = true
	if h.gate.record.CompareAndSwap(record, &complete) {
		_ = h.gate.save(&complete) // otherwise the server finds it out again after a restart
	}
	return nil
}

// checkExpectedBackup returns an error if the cluster waits for another backup than the one that is being restored.
func (h *host) checkExpectedBackup(ctx context.Context, backup *api.BackupSummary) error {
	err := h.awaitAdmission(ctx, demand{})
	if reason, _ := errorinfo.Reason(err); reason != protocol.Restoring && (err != nil || backup == nil) {
		return err
	}
	if record := h.restoreRecord(); record != nil && (backup.GetItems() != record.Items || !bytes.Equal(backup.GetDigest(), record.Digest)) {
		advice := "run the command that created it again, or move the servers' directories away"
		if err == nil {
			advice = "that restore has ended, and the cluster serves clients"
		}
		return refuse(protocol.BadBackup, fmt.Sprintf("this cluster was created for another backup, of %d keys: %s", record.Items, advice))
	}
	return nil
}

// A restoreOperation creates an item of a backup. It passes the gate.
type restoreOperation struct {
	swapOperation
	// term is the one in which the restore was checked. Under another leader it could end, and clients delete keys,
	// without this server's gate knowing.
	term raft.Term
}
