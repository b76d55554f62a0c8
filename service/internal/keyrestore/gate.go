package keyrestore

import (
	"errors"
	"fmt"
	"io/fs"
	"sync/atomic"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A gate knows whether a server's cluster is being restored. The zero gate is open.
type gate struct {
	directory *datadir.Directory
	cluster   func() uint64
	view      func() kv.View
	record    atomic.Pointer[Record] // nil: the server was not bootstrapped for a backup
	puts      atomic.Int64           // of a restore, that were admitted and have not ended
}

// Read returns the record in a directory, or nil.
func Read(directory *datadir.Directory) (*Record, error) {
	record := &Record{}
	text, err := directory.Read(datadir.Restore)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = record.decode(text)
	}
	if err != nil {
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

// Record returns the record of this server's cluster, or nil. A bootstrap that failed may have left another's.
func (g *gate) Record() *Record {
	if record := g.record.Load(); record != nil && record.Cluster == g.cluster() {
		return record
	}
	return nil
}

// Check returns an error unless this server has applied all of the restore, and has no put of it in progress: one that
// repeats another could follow a client's deletion.
func (g *gate) Check() error {
	err := g.checkAllApplied()
	if err == nil && g.Puts() > 0 {
		return errors.New("this cluster is being restored, and has all keys: its last puts are ending")
	}
	return err
}

// AdmitPut reports whether the restore may still put an item. If so, the caller calls EndPut afterwards.
func (g *gate) AdmitPut() bool {
	if g.checkAllApplied() == nil { // It is not counted, so that an open gate stays open.
		return false
	}
	g.puts.Add(1)
	if g.checkAllApplied() == nil { // A client may have passed before it was counted.
		g.EndPut()
		return false
	}
	return true
}

// EndPut follows a put that was admitted.
func (g *gate) EndPut() { g.puts.Add(-1) }

// Puts returns how many are in progress.
func (g *gate) Puts() int64 { return g.puts.Load() }

// checkAllApplied returns an error unless this server has applied all of the restore.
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
		_ = g.save(&complete) // Otherwise the server finds it out again after a restart.
	}
	return nil
}
