package behaviourhash

import (
	"slices"

	"github.com/driftless-raft/driftless/raft"
)

// A disk is a server's store. What is written can be read back at once; a crash leaves
// what was durable and some of the writes after it.
type disk struct {
	latest, durable contents
	pending         []raft.Write // written and not yet durable, in order
	written         uint64
	slow            bool      // writes are durable only when complete is called
	failure         raft.Code // what Durable answers
	fails           bool      // at the next write
	capacity        raft.Room // of an empty log; Damaged is the entry whose body is lost
	corruptSnapshot bool      // the snapshot can't be read
}

// Contents are what a disk holds. Of an entry's data only the size counts.
type contents struct {
	stored   raft.Stored
	entries  []raft.Entry // after stored.Base
	received uint64       // bytes of the snapshot that is being received
}

// zeros are the bytes of all entries and snapshots.
var zeros [1 << 12]byte

// apply performs a write.
func (c *contents) apply(w *raft.Write) {
	s := &c.stored
	switch w.Kind {
	case raft.WriteIdentity:
		s.Identity, s.Snapshot = w.Identity, *w.Snapshot
	case raft.WriteHardState:
		s.HardState = w.HardState
	case raft.WriteTruncate:
		c.entries = c.entries[:w.Index-s.Base-1]
	case raft.WriteEntries:
		c.entries = append(c.entries, w.Entries...)
	case raft.WriteSnapshot, raft.WriteInstallKeepLog:
		s.Snapshot = *w.Snapshot
	case raft.WriteCompact:
		c.entries = slices.Clone(c.entries[w.Index-s.Base:])
		s.Base, s.BaseTerm = w.Index, w.Term
	case raft.WriteChunk:
		if w.Offset == 0 {
			c.received = 0
		}
		c.received += uint64(len(w.Chunk))
	case raft.WriteInstall:
		s.Snapshot, s.Base, s.BaseTerm = *w.Snapshot, w.Snapshot.Index, w.Snapshot.Term
		c.entries, c.received = nil, 0
	case raft.WriteRepair:
	}
	s.Last = s.Base + raft.Index(len(c.entries))
}

// at is the entry at an index, or nil.
func (c *contents) at(index raft.Index) *raft.Entry {
	if index <= c.stored.Base || index > c.stored.Base+raft.Index(len(c.entries)) {
		return nil
	}
	return &c.entries[index-c.stored.Base-1]
}

// Write implements [raft.Storage].
func (d *disk) Write(w *raft.Write) {
	kept := *w
	kept.Entries = cloneEntries(w.Entries)
	if w.Snapshot != nil {
		snapshot := *w.Snapshot
		kept.Snapshot = &snapshot
	}
	d.written++
	d.latest.apply(&kept)
	if w.Kind == raft.WriteRepair && w.Entries[0].Index == d.capacity.Damaged {
		d.capacity.Damaged = 0
	}
	d.forgetRemovedDamage()
	d.pending = append(d.pending, kept)
	if d.fails {
		d.failure = raft.StorageFailed
	}
	if !d.slow {
		d.complete(len(d.pending))
	}
}

// fill writes one entry for each term up to terms.
func (d *disk) fill(terms int) {
	for term := raft.Term(1); term <= raft.Term(terms); term++ {
		d.Write(&raft.Write{Kind: raft.WriteHardState, HardState: raft.HardState{Term: term}})
		d.Write(&raft.Write{Kind: raft.WriteEntries, Entries: []raft.Entry{{Index: raft.Index(term), Term: term, Kind: raft.NoOp}}})
	}
}

// forgetRemovedDamage clears the damage if its entry is no longer in the log.
func (d *disk) forgetRemovedDamage() {
	if e := d.latest.at(d.capacity.Damaged); e == nil || e.Kind != raft.Command {
		d.capacity.Damaged = 0
	}
}

// cloneEntries copies entries and the configurations in them.
func cloneEntries(entries []raft.Entry) []raft.Entry {
	clones := slices.Clone(entries)
	for i := range clones {
		e := &clones[i]
		e.Data = zeros[:len(e.Data)]
		if e.Configuration != nil {
			configuration := *e.Configuration
			e.Configuration = &configuration
		}
	}
	return clones
}

// complete makes the oldest writes durable.
func (d *disk) complete(count int) {
	for i := range d.pending[:count] {
		d.durable.apply(&d.pending[i])
	}
	d.pending = slices.Delete(d.pending, 0, count)
}

// crash loses all writes that are not durable but the first few.
func (d *disk) crash(kept int) {
	d.complete(kept)
	d.written -= uint64(len(d.pending))
	d.pending, d.failure, d.fails = nil, raft.OK, false
	d.latest = d.durable
	d.latest.entries, d.latest.received = slices.Clone(d.durable.entries), 0
	d.durable.received = 0
	d.forgetRemovedDamage()
}

// Stored implements [raft.Storage].
func (d *disk) Stored(into *raft.Stored) {
	*into = d.latest.stored
	into.Written = d.written
}

// Header implements [raft.Storage].
func (d *disk) Header(index raft.Index) (raft.Term, raft.EntryKind, uint32, bool) {
	e := d.latest.at(index)
	if e == nil {
		return 0, 0, 0, false
	}
	return e.Term, e.Kind, uint32(len(e.Data)), true
}

// Configuration implements [raft.Storage].
func (d *disk) Configuration(index raft.Index, into *raft.Configuration) bool {
	e := d.latest.at(index)
	if e == nil || e.Configuration == nil {
		return false
	}
	*into = *e.Configuration
	return true
}

// Entries implements [raft.Storage].
func (d *disk) Entries(first, last raft.Index, maxBytes uint32, into []raft.Entry) int {
	count, bytes := 0, uint32(0)
	for index := first; index <= last && count < len(into); index++ {
		e := d.latest.at(index)
		if e == nil || index == d.capacity.Damaged || e.Term != d.latest.at(first).Term {
			break
		}
		if bytes += uint32(len(e.Data)); bytes > maxBytes && count > 0 {
			break
		}
		into[count] = *e
		count++
		if e.Kind == raft.ConfigurationChange {
			break
		}
	}
	return count
}

// Chunk implements [raft.Storage].
func (d *disk) Chunk(offset uint64, length uint32) []byte {
	if d.corruptSnapshot {
		return nil
	}
	return zeros[offset : offset+uint64(length)]
}

// Intact implements [raft.Storage].
func (d *disk) Intact(s *raft.Snapshot) bool {
	return !d.corruptSnapshot && d.latest.received >= s.Size
}

// Room implements [raft.Storage].
func (d *disk) Room() raft.Room {
	room := d.capacity
	room.Entries -= min(room.Entries, uint32(len(d.latest.entries)))
	return room
}

// Durable implements [raft.Storage].
func (d *disk) Durable() (uint64, raft.Code) { return d.written - uint64(len(d.pending)), d.failure }
