package memory

import "github.com/driftless-raft/driftless/raft"

// contents is the metadata that both stores have. It is small, so Queue copies
// it to undo a write.
type contents struct {
	identity  raft.Identity
	hardState raft.HardState
	present   *snapshotBuffer
	base      raft.Index
	baseTerm  raft.Term
	last      raft.Index
	written   uint64
}

// Stored fills in a description of the log storage's contents, including writes that are not yet durable.
func (c *contents) Stored(into *raft.Stored) {
	into.Identity = c.identity
	into.HardState = c.hardState
	into.Snapshot = c.present.snapshot
	into.Base, into.BaseTerm, into.Last = c.base, c.baseTerm, c.last
	into.Written = c.written
}

// Chunk returns up to length bytes of the current snapshot, starting at offset. The bytes are not a copy, and are valid
// only until the log storage is modified.
func (c *contents) Chunk(offset uint64, length uint32) []byte {
	held := c.present.bytes
	from := min(offset, uint64(len(held)))
	to := from + min(uint64(length), uint64(len(held))-from)
	return held[from:to:to]
}

// SnapshotBytes returns the contents of the current snapshot. The bytes are not a copy, and are valid only until the
// log storage is modified.
func (c *contents) SnapshotBytes() []byte { return c.present.bytes }

// holds reports whether there is an entry at an index.
func (c *contents) holds(index raft.Index) bool { return c.base < index && index <= c.last }

// beginWrite asserts that a write is valid and records its number.
func (c *contents) beginWrite(w *raft.Write) {
	assert(w.Number == c.written+1, "the numbers of writes must be consecutive")
	switch w.Kind {
	case raft.WriteIdentity:
		assert(c.identity == raft.Identity{} && c.last == 0 && c.present.snapshot.Index == 0, "only an empty store can be given an identity")
	case raft.WriteTruncate:
		assert(max(c.base, c.present.snapshot.Index) < w.Index && w.Index <= c.last+1, "a truncation must be within the log and above the snapshot")
	case raft.WriteEntries:
		for i := range w.Entries {
			assert(w.Entries[i].Index == c.last+1+raft.Index(i), "entries must follow the last one without a gap")
		}
	case raft.WriteCompact:
		assert(c.holds(w.Index) && w.Index <= c.present.snapshot.Index, "a compaction must be within the log and the snapshot")
	case raft.WriteHardState, raft.WriteSnapshot, raft.WriteChunk, raft.WriteInstall, raft.WriteInstallKeepLog, raft.WriteRepair:
	default:
		assert(false, "a write must be of a known kind")
	}
	c.written = w.Number
}

// replace makes a staged snapshot the current one.
func (c *contents) replace(staged *snapshotBuffer, s *raft.Snapshot) {
	assert(staged.matches(s), "a snapshot must be taken or received before it can be the store's")
	staged.snapshot = *s
	c.present = staged
}

// reset empties the log and sets its base.
func (c *contents) reset(base raft.Index, term raft.Term) {
	c.base, c.baseTerm, c.last = base, term, base
}

// A snapshotBuffer is a snapshot's metadata and the bytes received so far. The zero
// buffer means no snapshot.
type snapshotBuffer struct {
	snapshot raft.Snapshot
	bytes    []byte
}

// describe starts an empty buffer for a snapshot.
func (m *snapshotBuffer) describe(s *raft.Snapshot) {
	m.snapshot = *s
	m.bytes = m.bytes[:0]
}

// drop forgets the buffer but keeps its memory.
func (m *snapshotBuffer) drop() {
	m.snapshot = raft.Snapshot{}
	m.bytes = m.bytes[:0]
}

// put stores a chunk within the capacity of bytes. It ignores a chunk that does not fit or would leave a gap, so that
// the buffer stays incomplete and intact returns false.
func (m *snapshotBuffer) put(offset uint64, chunk []byte) {
	if offset > uint64(len(m.bytes)) || uint64(len(chunk)) > uint64(cap(m.bytes))-offset {
		return
	}
	m.bytes = m.bytes[:offset+uint64(len(chunk))]
	copy(m.bytes[offset:], chunk)
}

// take fills the buffer with the state at an index, and returns its metadata in
// taken.
func (m *snapshotBuffer) take(index raft.Index, state []byte, taken *raft.Snapshot) {
	m.drop()
	m.snapshot.Index = index
	m.put(0, state)
	m.snapshot.Digest, m.snapshot.Size = digest(m.bytes), uint64(len(m.bytes))
	*taken = m.snapshot
}

// matches reports whether the buffer is complete and has a snapshot's metadata.
func (m *snapshotBuffer) matches(s *raft.Snapshot) bool {
	return m.snapshot.Index == s.Index && m.snapshot.Digest == s.Digest &&
		m.snapshot.Size == s.Size && uint64(len(m.bytes)) == s.Size
}

// intact is like matches, but also verifies the digest of the bytes.
func (m *snapshotBuffer) intact(s *raft.Snapshot) bool {
	return m.matches(s) && digest(m.bytes) == s.Digest
}

// digest is the 64-bit FNV-1a hash. It finds accidents, not forgeries.
func digest(bytes []byte) uint64 {
	hash := uint64(14695981039346656037)
	for _, b := range bytes {
		hash = (hash ^ uint64(b)) * 1099511628211
	}
	return hash
}

// A batch tracks the entries that one call to Entries has collected.
type batch struct {
	count  int
	bytes  uint64
	term   raft.Term
	closed bool
}

// admits adds an entry to the batch, or returns false if the batch must end before that entry. A batch has entries of
// one term, holds at most maxBytes unless it has only one entry, and ends after a configuration change.
func (b *batch) admits(term raft.Term, kind raft.EntryKind, size, maxBytes uint32) bool {
	bytes := b.bytes + uint64(size)
	if b.count > 0 && (b.closed || term != b.term || bytes > uint64(maxBytes)) {
		return false
	}
	b.count++
	b.bytes, b.term, b.closed = bytes, term, kind == raft.ConfigurationChange
	return true
}

// assert stops the program when a caller has broken the contract of
// [raft.Storage].
func assert(holds bool, otherwise string) {
	if !holds {
		panic(otherwise)
	}
}
