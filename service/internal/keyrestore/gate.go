package keyrestore

import (
	"errors"
	"fmt"
	"io/fs"
	"sync/atomic"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A gate keeps the puts of a restore apart from the requests of clients. The zero gate is open.
//
// A restore may be repeated, or run twice at once, so several puts may be under way for the same key. Such a put
// creates the key only if it is missing. If a late put followed a client's deletion, it would bring the key back. So
// the gate passes through three stages. A late put can take it back to draining for a moment, but is then skipped:
//
//	stage      condition                                 new puts   clients
//	filling    the revision is below Record.Items        admitted   refused
//	draining   all items are applied, but puts remain    skipped    refused
//	open       all items are applied, no puts remain     skipped    admitted
//
// No mutex is needed. AdmitPut counts a put before its last look at the revision, and Check looks at the revision
// before it reads the count. So either the put sees that the restore has ended, or the client sees the put.
type gate struct {
	directory *datadir.Directory
	cluster   func() uint64
	view      func() kv.View
	// record is nil unless the server was bootstrapped for a backup.
	record atomic.Pointer[Record]
	// puts counts the puts of a restore that were admitted and have not ended.
	puts atomic.Int64
}

// Read returns the record in a data directory, or nil if the directory has none. It returns an error if the file can't
// be read or is damaged.
func Read(directory *datadir.Directory) (*Record, error) {
	record := &Record{}
	text, err := directory.Read(datadir.Restore)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("service: %s can't be read: %w", directory.Path(datadir.Restore), err)
	}
	if err := record.decode(text); err != nil {
		return nil, fmt.Errorf("service: %s can't be read: %w; delete it if the restore that created this cluster has "+
			"ended, or else empty the directories of all servers and begin again", directory.Path(datadir.Restore), err)
	}
	return record, nil
}

func (g *gate) save(record *Record) error {
	text, err := record.encode()
	if err != nil {
		return err
	}
	return g.directory.Write(datadir.Restore, text)
}

// Record returns the record of this server's cluster, or nil. It ignores the record of another cluster, which a failed
// bootstrap may have left behind.
func (g *gate) Record() *Record {
	if record := g.record.Load(); record != nil && record.Cluster == g.cluster() {
		return record
	}
	return nil
}

// Check returns nil if the gate is open to clients. That requires this server to have applied the whole restore, and to
// have no put in progress, because a repeated put could follow a client's deletion.
func (g *gate) Check() error {
	err := g.checkAllApplied()
	if err == nil && g.Puts() > 0 {
		return errors.New("this cluster is being restored, and has all keys: its last puts are ending")
	}
	return err
}

// AdmitPut reports whether the restore may still put an item. If so, the caller must call EndPut when the put has
// ended.
func (g *gate) AdmitPut() bool {
	// A put after the end of the restore is not even counted briefly, so that an open gate stays open.
	if g.checkAllApplied() == nil {
		return false
	}
	g.puts.Add(1)
	// The restore may have ended, and a client may have passed, before the put was counted.
	if g.checkAllApplied() == nil {
		g.EndPut()
		return false
	}
	return true
}

// EndPut records the end of a put that AdmitPut has admitted.
func (g *gate) EndPut() { g.puts.Add(-1) }

// Puts returns the number of admitted puts that have not ended.
func (g *gate) Puts() int64 { return g.puts.Load() }

// checkAllApplied returns an error unless this server has applied the whole restore. When it first finds that to be so,
// it marks the record as complete.
func (g *gate) checkAllApplied() error {
	record := g.Record()
	if record == nil || record.Complete {
		return nil
	}
	if revision := g.view().Revision(); revision < record.Items {
		return fmt.Errorf("this cluster is being restored, and has %d of %d keys: "+
			"if the command that restores it has ended, run it again", revision, record.Items)
	}
	complete := *record
	complete.Complete = true
	if g.record.CompareAndSwap(record, &complete) {
		// If saving fails, the server finds out again after a restart that the restore is complete.
		_ = g.save(&complete)
	}
	return nil
}
