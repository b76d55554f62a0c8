package memory

import "github.com/driftless-raft/driftless/raft"

// An EntrySlot is the memory that [Blocks] needs for one entry, beside its data.
type EntrySlot struct {
	term raft.Term
	at   uint64 // logical offset of its data: bytes since all blocks were erased
	size uint32
	kind raft.EntryKind
}

// A ConfigurationSlot is the memory that [Blocks] needs for one configuration in
// the log.
type ConfigurationSlot struct {
	index         raft.Index // zero if the slot is free
	configuration raft.Configuration
}

// Memory holds the buffers of a [Blocks], all of which are required. An application without a heap declares the
// underlying arrays as package variables.
type Memory struct {
	// Blocks is the number of erase blocks into which Entries and Bytes are divided. The lengths of both slices must be
	// multiples of Blocks.
	Blocks uint32
	// Entries has a slot for each entry of the log.
	Entries []EntrySlot
	// Bytes holds the entries' data. To keep n bytes between snapshots and
	// always have room for one more message, provide n +
	// 2*Settings.MaxMessageBytes plus one block; see [Blocks.Room].
	Bytes []byte
	// Configurations has a slot for each ConfigurationChange in the log. It
	// needs at least two, because a change appends a joint configuration and
	// its successor.
	Configurations []ConfigurationSlot
	// Snapshots are two buffers: one for the current snapshot, and one for a snapshot that is being taken or received.
	// The length of the shorter buffer is the maximum size of a snapshot.
	Snapshots [2][]byte
}

// Blocks is log storage in a fixed amount of memory that the caller provides. It implements [raft.Storage]. Every write
// counts as durable at once, although a reset of the board loses it. Call [Blocks.Format] before any other method. A
// Blocks must not be copied, and is not safe for concurrent use.
//
// The log is a ring of erase blocks, each of which holds a fixed number of entries and bytes. Compaction frees only
// whole blocks. Truncation rewrites the block that it cuts, so it frees space at once. In an empty log, all blocks are
// erased.
//
// An entry's data may span blocks, but is always contiguous. If the data does not fit before the end of [Memory.Bytes],
// it is stored at the start.
type Blocks struct {
	contents
	memory Memory
	images [2]snapshotBuffer
	staged *snapshotBuffer // a snapshot being taken or received
	origin raft.Index      // slot 0 was first used for entry origin+1
	end    uint64          // logical offset of the next entry's data

	// Derived values, cached so that no access needs a division.
	firstSlot  uint64 // the slot of the entry after base
	cutSlots   uint64 // the number of slots, in whole blocks, that compaction has freed since origin
	begin      uint64 // logical offset of the block with the oldest data
	ringStart  uint64 // logical offset of Memory.Bytes[0], at or before begin
	entryQuota uint64 // entries allowed by the free configuration slots: see Room
}

// Format initializes b as empty log storage, which owns the buffers in m from then on. It panics if a buffer has a
// length that [Memory] does not allow, or if Blocks, Entries or Bytes is zero or empty.
func (b *Blocks) Format(m *Memory) {
	blocks := uint64(m.Blocks)
	assert(blocks > 0, "there must be a block")
	assert(len(m.Entries) > 0 && uint64(len(m.Entries))%blocks == 0, "every block must have place for the same number of entries")
	assert(len(m.Bytes) > 0 && uint64(len(m.Bytes))%blocks == 0, "every block must have place for the same number of bytes")
	assert(uint64(len(m.Entries)) < 1<<32 && uint64(len(m.Bytes)) < 1<<32, "room must be countable in 32 bits")
	assert(len(m.Configurations) >= 2, "there must be place for two configurations")
	b.memory = *m
	size := min(len(m.Snapshots[0]), len(m.Snapshots[1]))
	b.memory.Snapshots[0] = m.Snapshots[0][:size:size]
	b.memory.Snapshots[1] = m.Snapshots[1][:size:size]
	b.Wipe()
}

// Wipe erases the identity, the hard state, the log and the snapshot, as on a new board. The next write must have the
// number 1.
func (b *Blocks) Wipe() {
	b.images[0].bytes, b.images[1].bytes = b.memory.Snapshots[0], b.memory.Snapshots[1]
	b.images[0].drop()
	b.images[1].drop()
	b.staged = &b.images[1]
	b.contents = contents{present: &b.images[0]}
	b.reclaim()
}

// Crash simulates a crash that the memory survives. It discards only a snapshot that was being taken or received,
// because all writes count as durable.
func (b *Blocks) Crash() { b.staged.drop() }

// TakeSnapshot stages a copy of state, which is the state machine's state after it has applied the entry at index. It
// fills in taken with the description to pass to [raft.Driver.Compact], which must be called next. It returns false if
// the state does not fit into [Memory.Snapshots]. Otherwise it discards any partly received snapshot, which the leader
// will send again.
func (b *Blocks) TakeSnapshot(index raft.Index, state []byte, taken *raft.Snapshot) bool {
	if len(state) > cap(b.staged.bytes) {
		return false
	}
	b.staged.take(index, state, taken)
	return true
}

// LoadSnapshot copies the current snapshot to into and returns its length, or 0 if it does not fit.
func (b *Blocks) LoadSnapshot(into []byte) int {
	if len(b.present.bytes) > len(into) {
		return 0
	}
	return copy(into, b.present.bytes)
}

// Maintain does nothing and returns false, because Blocks has no background work. The interface embedded.Store requires the
// method.
func (*Blocks) Maintain() bool { return false }

// Write applies a write, which is durable at once.
func (b *Blocks) Write(w *raft.Write) {
	b.beginWrite(w)
	switch w.Kind {
	case raft.WriteIdentity:
		b.identity = w.Identity
		b.present.describe(w.Snapshot)
	case raft.WriteHardState:
		b.hardState = w.HardState
	case raft.WriteTruncate:
		b.last = w.Index - 1
		b.reclaim()
	case raft.WriteEntries:
		for i := range w.Entries {
			b.put(&w.Entries[i])
		}
	case raft.WriteSnapshot, raft.WriteInstallKeepLog:
		b.adopt(w.Snapshot)
	case raft.WriteCompact:
		b.base, b.baseTerm = w.Index, w.Term
		b.reclaim()
	case raft.WriteChunk:
		if w.Offset == 0 {
			b.staged.describe(w.Snapshot)
		}
		b.staged.put(w.Offset, w.Chunk)
	case raft.WriteInstall:
		b.adopt(w.Snapshot)
		b.reset(w.Snapshot.Index, w.Snapshot.Term)
		b.reclaim()
	}
}

// Durable returns the number of the last write, and always [raft.OK].
func (b *Blocks) Durable() (uint64, raft.Code) { return b.written, raft.OK }

// Intact reports whether the snapshot that is being received from the leader is complete, and matches the index, size
// and digest in s.
func (b *Blocks) Intact(s *raft.Snapshot) bool { return b.staged.intact(s) }

// Header returns the term, the kind and the data size in bytes of the entry at index. It returns false if the log does
// not hold that entry.
func (b *Blocks) Header(index raft.Index) (raft.Term, raft.EntryKind, uint32, bool) {
	if !b.holds(index) {
		return 0, 0, 0, false
	}
	slot := b.slot(index)
	return slot.term, slot.kind, slot.size, true
}

// Configuration copies the configuration of the entry at index to into. It returns false if the log does not hold that
// entry, or if the entry is not a [raft.ConfigurationChange].
func (b *Blocks) Configuration(index raft.Index, into *raft.Configuration) bool {
	slot := b.configuration(index)
	if index == 0 || slot == nil {
		return false
	}
	*into = slot.configuration
	return true
}

// Entries reads the entries from first through last into the slice, and returns how many it has read. It may stop
// early, as [raft.Storage.Entries] describes. The entries' data is valid only until the log storage is modified.
func (b *Blocks) Entries(first, last raft.Index, maxBytes uint32, into []raft.Entry) int {
	var read batch
	last = min(last, b.last)
	for index := first; b.base < index && index <= last && read.count < len(into); index++ {
		slot := b.slot(index)
		if !read.admits(slot.term, slot.kind, slot.size, maxBytes) {
			break
		}
		e := &into[read.count-1]
		e.Index, e.Term, e.Kind = index, slot.term, slot.kind
		e.Data, e.Configuration = b.data(slot), nil
		if slot.kind == raft.ConfigurationChange {
			e.Configuration = &b.configuration(index).configuration
		}
	}
	return read.count
}

// Room returns how many more entries and bytes of data the log accepts. An entry's data is contiguous, so Bytes is the
// larger of the two free gaps in [Memory.Bytes].
//
// Each free slot in [Memory.Configurations] allows an equal share of the entries, so that a series of configuration
// changes fills the log gradually. One free slot is enough for any Append message, which carries at most one
// configuration.
func (b *Blocks) Room() raft.Room {
	high, low := b.gaps()
	return raft.Room{
		Entries: uint32(min(uint64(len(b.memory.Entries))-b.usedSlots(), b.entryQuota)),
		Bytes:   uint32(max(high, low)),
	}
}

// slot is where the entry at an index is, or will be.
func (b *Blocks) slot(index raft.Index) *EntrySlot {
	at := b.firstSlot + uint64(index-b.base-1)
	if at >= uint64(len(b.memory.Entries)) {
		at -= uint64(len(b.memory.Entries))
	}
	return &b.memory.Entries[at]
}

// configuration returns the slot of the configuration at an index, or nil.
// Index 0 finds a free slot.
func (b *Blocks) configuration(index raft.Index) *ConfigurationSlot {
	for i := range b.memory.Configurations {
		if slot := &b.memory.Configurations[i]; slot.index == index {
			return slot
		}
	}
	return nil
}

// data is an entry's data.
func (b *Blocks) data(slot *EntrySlot) []byte {
	from := b.position(slot.at)
	to := from + uint64(slot.size)
	return b.memory.Bytes[from:to:to]
}

// position converts a logical offset to an index into Memory.Bytes.
func (b *Blocks) position(at uint64) uint64 {
	at -= b.ringStart
	if at >= uint64(len(b.memory.Bytes)) {
		at -= uint64(len(b.memory.Bytes))
	}
	return at
}

// usedSlots is how many entry slots are taken: those of entries, and those of
// compacted entries in the block where the log now begins.
func (b *Blocks) usedSlots() uint64 {
	return uint64(b.last-b.origin) - b.cutSlots
}

// gaps returns the sizes of the two free gaps in Memory.Bytes. The gap high begins after the last entry's data. If high
// reaches the end of Memory.Bytes, low is the gap at the start.
func (b *Blocks) gaps() (high, low uint64) {
	size := uint64(len(b.memory.Bytes))
	used := b.end - b.begin
	high = min(size-used, size-b.position(b.end))
	return high, size - used - high
}

// put appends an entry.
func (b *Blocks) put(e *raft.Entry) {
	size := uint64(len(e.Data))
	high, low := b.gaps()
	if size > high {
		assert(size <= low, "there was no room for an entry's data")
		b.end += high // the end of the area stays unused
	}
	assert(b.usedSlots() < uint64(len(b.memory.Entries)), "there was no room for an entry")
	b.last++
	slot := b.slot(b.last)
	slot.term, slot.kind, slot.size, slot.at = e.Term, e.Kind, uint32(size), b.end
	copy(b.data(slot), e.Data)
	b.end += size
	if e.Kind == raft.ConfigurationChange {
		free := b.configuration(0)
		assert(free != nil, "there was no room for a configuration")
		free.index, free.configuration = e.Index, *e.Configuration
		b.updateEntryQuota()
	}
}

// adopt makes the staged snapshot the current one.
func (b *Blocks) adopt(s *raft.Snapshot) {
	before := b.present
	b.replace(b.staged, s)
	b.staged = before
	b.staged.drop()
}

// reclaim frees the space of removed entries and updates the cached values.
func (b *Blocks) reclaim() {
	for i := range b.memory.Configurations {
		if slot := &b.memory.Configurations[i]; !b.holds(slot.index) {
			slot.index = 0
		}
	}
	b.updateEntryQuota()
	if b.base == b.last {
		b.origin, b.end = b.base, 0
		b.firstSlot, b.cutSlots, b.begin, b.ringStart = 0, 0, 0, 0
		return
	}
	blocks := uint64(b.memory.Blocks)
	slots, size := uint64(len(b.memory.Entries)), uint64(len(b.memory.Bytes))
	compacted := uint64(b.base - b.origin)
	b.firstSlot, b.cutSlots = compacted%slots, compacted-compacted%(slots/blocks)
	begin := b.slot(b.base + 1).at
	b.begin, b.ringStart = begin-begin%(size/blocks), begin-begin%size
	slot := b.slot(b.last)
	b.end = slot.at + uint64(slot.size)
}

// updateEntryQuota recomputes entryQuota from the free configuration slots.
func (b *Blocks) updateEntryQuota() {
	share := max(1, uint64(len(b.memory.Entries)/len(b.memory.Configurations)))
	b.entryQuota = 0
	for i := range b.memory.Configurations {
		if b.memory.Configurations[i].index == 0 {
			b.entryQuota += share
		}
	}
}
