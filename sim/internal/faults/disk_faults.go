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

// MayLoseBody reports whether a server's disk may lose the body of an entry (damage limit 2). A
// log engine notices damage late, so it loses only committed entries.
func (f *Faults) MayLoseBody(s *cluster.Server, index raft.Index) bool {
	d := &s.Disk
	_, kind, size, ok := d.Header(index)
	switch {
	case !ok || kind != raft.Command || size == 0 || slices.Contains(d.LostBodies, index) || index <= d.DurableLog.Base || index > d.DurableLog.Last:
		return false
	case index > f.Invariants.CommitIndex():
		return d.Wal == nil && index > d.Acknowledged
	}
	return d.DurableLog.At(index).Hash == f.Invariants.Committed[index].Hash && f.IntactCopies(s, index) >= f.CopiesRequired()
}

// corruptBody destroys the body of an entry on a server's disk.
func (f *Faults) corruptBody() {
	s := f.AnyServer()
	d := &s.Disk
	if s.Dead || !f.Options.UnsurvivableDamage && (!f.ToleratesDamage() || len(d.LostBodies) > 1) || d.DurableLog.Last <= d.DurableLog.Base {
		return
	}
	index := d.DurableLog.Base + 1 + raft.Index(f.Decisions.Draw(uint64(d.DurableLog.Last-d.DurableLog.Base)))
	if d.Wal == nil && index <= f.Invariants.CommitIndex() && f.Decisions.Draw(2) == 1 { // rather what is new
		index = d.DurableLog.Last
	}
	f.corruptBodyAt(s, index)
}

// corruptBodyAt destroys the body of an entry, if it may be lost.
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

// CorruptCompacted destroys a body that another server has in a snapshot only, on the server with
// the longest log for which there is one: of the two, only the damaged one could win an election.
func (f *Faults) CorruptCompacted() {
	var longest *cluster.Server
	var lost raft.Index
	for _, s := range f.Servers[:f.Count] {
		log := &s.Disk.DurableLog
		for _, other := range f.Servers[:f.Count] {
			if !s.Dead && !other.Dead && other.Disk.DurableLog.Base > log.Base && (longest == nil || log.Last > longest.Disk.DurableLog.Last) {
				longest, lost = s, min(other.Disk.DurableLog.Base, log.Last)
			}
		}
	}
	if longest == nil || !f.ToleratesDamage() {
		return
	}
	for ; lost > longest.Disk.DurableLog.Base; lost-- {
		if f.corruptBodyAt(longest, lost) {
			f.CountRare(coverage.LastCopyInSnapshot)
			f.PowerFailure() // so that one must be elected
			return
		}
	}
}

// corruptMetadata damages anything in a log but bodies: data that the engine repairs itself
// (damage limit 1), or whose loss costs the server its disk (limit 3).
func (f *Faults) corruptMetadata() {
	s := f.AnyServer()
	l := s.Disk.Wal
	if l == nil || l.Refusal != nil || s.Dead {
		return
	}
	switch l.Draw(8) {
	case 0:
		l.CorruptIdentityFile()
	case 1, 2:
		if b := l.ChooseProvenBatch(); b != nil {
			f.Coverage[coverage.CorruptHeaders]++
			l.Corrupt(b.File, b.RedundantHeader()+l.Draw(b.HeaderBytes))
		}
	case 3:
		if place := l.ChooseUnusedByte(); place != nil {
			f.Coverage[coverage.CorruptUnusedSpace]++
			l.Device.FlipBits(place.File, place.Offset, byte(1+l.Draw(255)))
			l.Touched = true
		}
	case 4, 5:
		l.CorruptHeaders()
	case 6, 7:
		l.CorruptSnapshot()
	}
}

// victimLog chooses a server with a log engine that is up, above all one that has writes
// pending; nil if it finds none.
func (f *Faults) victimLog() *storage.LogStore {
	s := f.victim()
	if !s.Up || s.Disk.Wal == nil {
		return nil
	}
	return s.Disk.Wal
}

// failSync has a server's next sync fail: some of what was written is durable, and the
// cache shows all of it.
func (f *Faults) failSync() {
	if l := f.victimLog(); l != nil {
		l.Device.Fail(wal.Sync)
	}
}

// failWrite has a server's next operation of another kind fail, most often a write.
func (f *Faults) failWrite() {
	if l := f.victimLog(); l != nil {
		kinds := [...]wal.OperationKind{wal.Write, wal.Write, wal.Write, wal.Create, wal.Allocate, wal.Rename, wal.Remove}
		l.Device.Fail(kinds[l.Draw(uint64(len(kinds)))])
	}
}

// fillDisk leaves a server little space, or none, for a while.
func (f *Faults) fillDisk() {
	s := f.victim()
	l := s.Disk.Wal
	if l == nil {
		return
	}
	f.Coverage[coverage.FullDisks]++
	l.Device.Limit(l.Device.Used() + l.Draw(2)*l.Draw(2*uint64(l.Options.SegmentBytes)) + 1)
	f.Queue.Push(events.Event{At: f.Now + f.FaultLength(), Kind: events.Fault, Value: EndFullDisk, Server: s.Slot})
}

// slowDisk has whatever a server's disk does take longer for a while.
func (f *Faults) slowDisk() {
	if l := f.victimLog(); l != nil {
		f.Coverage[coverage.SlowDisks]++
		l.Slowness, l.SlowUntil = 2+l.Draw(9), f.Now+f.FaultLength()
	}
}

// misdirectWrite misdirects or drops a sector of a server's next batch.
func (f *Faults) misdirectWrite() {
	if l := f.victimLog(); l != nil {
		l.MisdirectNext = true
	}
}

// failDisk has a server's disk fail: nothing pending can be believed.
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

// hangDisk lets nothing become durable for a while.
func (f *Faults) hangDisk() {
	s := f.victim()
	f.Coverage[coverage.HungDisks]++
	s.Disk.HungUntil = f.Now + f.FaultLength()
}
