package storage

import (
	"slices"

	"github.com/driftless-raft/driftless/raft"
)

// MarkBodyLost records that the data of an entry is lost.
func (d *Disk) MarkBodyLost(index raft.Index) {
	if !slices.Contains(d.LostBodies, index) {
		d.LostBodies = append(d.LostBodies, index)
		slices.Sort(d.LostBodies)
	}
}

// Room implements [raft.Storage]. The stores in memory are never really damaged, so for these stores Room reports the
// first entry of LostBodies as damaged.
func (d *Disk) Room() raft.Room {
	d.Run.Acting = d.Owner
	room := d.Storage.Room()
	if len(d.LostBodies) > 0 && d.Wal == nil && d.Flash == nil {
		room.Damaged = d.LostBodies[0]
	}
	return room
}

// Entries implements [raft.Storage]. The stores in memory are never really damaged, so for these stores Entries
// simulates the damage by stopping before an entry that is listed in LostBodies.
func (d *Disk) Entries(first, last raft.Index, maxBytes uint32, into []raft.Entry) int {
	for _, index := range d.LostBodies {
		if d.Wal != nil || d.Flash != nil {
			break // These stores detect the damage themselves, by their checksums.
		}
		if index >= first {
			last = min(last, index-1)
			break
		}
	}
	return d.Storage.Entries(first, last, maxBytes, into)
}

// updateLostBodies removes from LostBodies the entries that a write repairs or deletes. After a truncation, it also
// lowers Acknowledged.
func (d *Disk) updateLostBodies(w *raft.Write) {
	if w.Kind == raft.WriteTruncate {
		d.Acknowledged = min(d.Acknowledged, w.Index-1)
	}
	if len(d.LostBodies) == 0 {
		return
	}
	gone := func(raft.Index) bool { return false }
	switch w.Kind {
	case raft.WriteRepair:
		gone = func(index raft.Index) bool { return index == w.Entries[0].Index }
	case raft.WriteTruncate:
		gone = func(index raft.Index) bool { return index >= w.Index }
	case raft.WriteCompact:
		gone = func(index raft.Index) bool { return index <= w.Index }
	case raft.WriteInstall:
		gone = func(raft.Index) bool { return true }
	case raft.WriteIdentity, raft.WriteHardState, raft.WriteEntries, raft.WriteSnapshot, raft.WriteChunk, raft.WriteInstallKeepLog:
		return
	}
	d.LostBodies = slices.DeleteFunc(d.LostBodies, gone)
}

// FirstLost returns the first index in (after, through] whose data is lost, or 0. For a write-ahead log, it considers
// only the first damaged entry that the log has noticed.
func (d *Disk) FirstLost(after, through raft.Index) raft.Index {
	if d.Wal != nil {
		if damaged := d.Storage.Room().Damaged; damaged > after && damaged <= through {
			return damaged
		}
		return 0
	}
	for _, index := range d.LostBodies {
		if index > after && index <= through {
			return index
		}
	}
	return 0
}

// ReadsHaveNoSideEffects reports whether a check can read the store without changing the run. A write-ahead log
// discovers damage by reading, so a scan of a damaged log would trigger an earlier repair.
func (d *Disk) ReadsHaveNoSideEffects() bool {
	return d.Wal == nil || (len(d.LostBodies) == 0 && !d.Unrecoverable && d.Wal.Refusal == nil)
}

// MayCorruptSnapshots reports whether faults can corrupt this store's snapshots. A server that loads or receives such a
// snapshot detects the corruption by the snapshot's digest.
func (d *Disk) MayCorruptSnapshots() bool { return d.Wal != nil }
