package faults

import (
	"slices"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/storage"
	"github.com/driftless-raft/driftless/storage/wal"
)

// MayLoseBody reports whether a fault may destroy the body (the data) of a durable command on a server's disk. If the
// entry is committed, enough other servers must have intact copies. If it is uncommitted, the server must not have
// acknowledged it, and the store must not be a write-ahead log, which notices damage only when it reads the entry.
func (f *Faults) MayLoseBody(s *cluster.Server, index raft.Index) bool {
	d := &s.Disk
	_, kind, size, ok := d.Header(index)
	switch {
	case !ok || kind != raft.Command || size == 0 || slices.Contains(d.LostBodies, index):
		return false
	case index <= d.DurableLog.Base || index > d.DurableLog.Last:
		return false
	case index > f.Invariants.CommitIndex():
		return d.Wal == nil && index > d.Acknowledged
	}
	return d.DurableLog.At(index).Hash == f.Invariants.Committed[index].Hash && f.IntactCopies(s, index) >= f.CopiesRequired()
}

// corruptBody destroys the data of a random entry on a random server's disk, if the damage limits allow that.
func (f *Faults) corruptBody() {
	s := f.AnyServer()
	d := &s.Disk
	if s.Dead || d.DurableLog.Last <= d.DurableLog.Base {
		return
	}
	if !f.Options.UnsurvivableDamage && (!f.ToleratesDamage() || len(d.LostBodies) > 1) {
		return
	}
	index := d.DurableLog.Base + 1 + raft.Index(f.Decisions.Draw(uint64(d.DurableLog.Last-d.DurableLog.Base)))
	// Damage to the newest entry is more likely to matter.
	if d.Wal == nil && index <= f.Invariants.CommitIndex() && f.Decisions.Draw(2) == 1 {
		index = d.DurableLog.Last
	}
	f.corruptBodyAt(s, index)
}

// corruptBodyAt tries to destroy the data of an entry, and reports whether it did. It spares an entry that MayLoseBody
// protects, unless the store is a write-ahead log and Options.UnsurvivableDamage is set.
func (f *Faults) corruptBodyAt(s *cluster.Server, index raft.Index) bool {
	d := &s.Disk
	switch {
	case d.Wal != nil:
		if !d.Wal.CorruptBody(index, func(index raft.Index) bool { return f.MayLoseBody(s, index) }) {
			return false
		}
	case f.MayLoseBody(s, index):
		d.MarkBodyLost(index)
		if d.Flash != nil {
			d.Flash.CorruptBody(d, index)
		}
	default:
		return false
	}
	f.Coverage[coverage.CorruptEntries]++
	return true
}

// CorruptCompacted tries to set up a difficult repair. It destroys the data of an entry that another server has already
// compacted into a snapshot, and then cuts the power. Among the servers that have compacted less than another server,
// it damages the server with the longest log, so that the server with the snapshot is unlikely to win the next
// election.
func (f *Faults) CorruptCompacted() {
	var longest *cluster.Server
	var lost raft.Index
	for _, s := range f.Servers[:f.Count] {
		log := &s.Disk.DurableLog
		for _, other := range f.Servers[:f.Count] {
			otherCompactedMore := !s.Dead && !other.Dead && other.Disk.DurableLog.Base > log.Base
			if otherCompactedMore && (longest == nil || log.Last > longest.Disk.DurableLog.Last) {
				longest = s
				lost = min(other.Disk.DurableLog.Base, log.Last)
			}
		}
	}
	if longest == nil || !f.ToleratesDamage() {
		return
	}
	for ; lost > longest.Disk.DurableLog.Base; lost-- {
		if f.corruptBodyAt(longest, lost) {
			f.CountRare(coverage.LastCopyInSnapshot)
			f.PowerFailure() // This forces an election.
			return
		}
	}
}

// corruptMetadata tries to damage a part of a write-ahead log other than the entries' data. Either that part is
// redundant, such as one of the two copies of a header, or it is irreplaceable, such as a snapshot, so that the server
// must rejoin with an empty disk.
func (f *Faults) corruptMetadata() {
	s := f.AnyServer()
	store := s.Disk.Wal
	if store == nil || store.Refusal != nil || s.Dead {
		return
	}
	switch store.Draw(8) {
	case 0:
		store.CorruptIdentityFile()
	case 1, 2:
		if b := store.ChooseProvenBatch(); b != nil {
			f.Coverage[coverage.CorruptHeaders]++
			store.Corrupt(b.File, b.RedundantHeader()+store.Draw(b.HeaderBytes))
		}
	case 3:
		if place := store.ChooseUnusedByte(); place != nil {
			f.Coverage[coverage.CorruptUnusedSpace]++
			store.Device.FlipBits(place.File, place.Offset, byte(1+store.Draw(255)))
			store.Touched = true
		}
	case 4, 5:
		store.CorruptHeaders()
	case 6, 7:
		store.CorruptSnapshot()
	}
}

// victimLog chooses a server for a fault, and returns the server's write-ahead log. It returns nil if the chosen server
// is down or has another kind of store.
func (f *Faults) victimLog() *storage.LogStore {
	s := f.victim()
	if !s.Up || s.Disk.Wal == nil {
		return nil
	}
	return s.Disk.Wal
}

// failSync makes a server's next sync fail. Some of the written data may then not be durable, although the page cache
// still shows all of the data.
func (f *Faults) failSync() {
	if store := f.victimLog(); store != nil {
		store.Device.Fail(wal.Sync)
	}
}

// failWrite chooses a kind of file operation (write, create, allocate, rename or remove), and makes a server's next
// operation of that kind fail. A write is three times as likely as each other kind.
func (f *Faults) failWrite() {
	if store := f.victimLog(); store != nil {
		kinds := [...]wal.OperationKind{wal.Write, wal.Write, wal.Write, wal.Create, wal.Allocate, wal.Rename, wal.Remove}
		store.Device.Fail(kinds[store.Draw(uint64(len(kinds)))])
	}
}

// fillDisk leaves a server with little or no free disk space for a while.
func (f *Faults) fillDisk() {
	s := f.victim()
	store := s.Disk.Wal
	if store == nil {
		return
	}
	f.Coverage[coverage.FullDisks]++
	store.Device.Limit(store.Device.Used() + store.Draw(2)*store.Draw(2*uint64(store.Options.SegmentBytes)) + 1)
	f.Queue.Push(events.Event{At: f.Now + f.FaultLength(), Kind: events.Fault, Value: EndFullDisk, Server: s.Slot})
}

// slowDisk makes all operations of a server's disk take 2 to 10 times as long for a while.
func (f *Faults) slowDisk() {
	if store := f.victimLog(); store != nil {
		f.Coverage[coverage.SlowDisks]++
		store.Slowness = 2 + store.Draw(9)
		store.SlowUntil = f.Now + f.FaultLength()
	}
}

// misdirectWrite marks a server's write-ahead log so that one sector of its next write is dropped or goes to the wrong
// place, if the damage limits then allow that.
func (f *Faults) misdirectWrite() {
	if store := f.victimLog(); store != nil {
		store.MisdirectNext = true
	}
}

// failDisk makes a server's QueueStore report a failure, after which the server can't rely on any pending write.
func (f *Faults) failDisk() {
	s := f.victim()
	if !s.Up || s.Disk.Queue == nil || s.PausedUntil > f.Now {
		return
	}
	f.Coverage[coverage.DiskFailures]++
	s.Disk.Queue.Fail(raft.StorageFailed)
	s.Driver.Wake()
	s.AfterDriverCall()
}

// hangDisk keeps a server's new writes from becoming durable for a while.
func (f *Faults) hangDisk() {
	s := f.victim()
	f.Coverage[coverage.HungDisks]++
	s.Disk.HungUntil = f.Now + f.FaultLength()
}
