package memory

import (
	"slices"

	"github.com/driftless-raft/driftless/raft"
)

// A Queue is log storage that behaves like an asynchronous disk, for simulators and tests. It implements
// [raft.Storage]. A write can be read back at once, but stays pending until the caller passes its number to
// [Queue.Complete], in any order. A simulated crash rolls back some or all of the writes that are not durable. Create a
// Queue with [NewQueue]. A Queue is not safe for concurrent use.
//
// Each pending write has an undo record: a copy of the metadata, and the entries that the write removed, which are
// moved rather than copied. Buffers are reused, so allocation stops once the log and the backlog of pending writes have
// reached their peak sizes.
type Queue struct {
	contents
	capacity raft.Room
	entries  []*record // the entry at an index is at index modulo capacity
	bytes    uint64    // the total size of the entries' data

	durable uint64
	failure raft.Code
	undos   []undo // ring, indexed by write number
	listed  []uint64

	staged *snapshotBuffer // the snapshot that is being received
	taken  *snapshotBuffer // the snapshot that TakeSnapshot has staged

	spareRecords *record
	spareImages  []*snapshotBuffer
}

// A record holds an entry. It is either in the log, in the free list, or in the undo of the write that removed it.
type record struct {
	raft.Entry
	next *record
}

// An undo holds the state needed to roll back a write.
type undo struct {
	kind    raft.WriteKind
	done    bool
	before  contents
	removed *record
}

// NewQueue returns an empty Queue that can hold the given number of entries, with the given total size of data in
// bytes. It panics if entries is 0.
func NewQueue(entries, bytes uint32) *Queue {
	assert(entries > 0, "there must be place for an entry")
	return &Queue{
		contents: contents{present: &snapshotBuffer{}},
		capacity: raft.Room{Entries: entries, Bytes: bytes},
		entries:  make([]*record, entries),
		undos:    make([]undo, 16),
		staged:   &snapshotBuffer{},
		taken:    &snapshotBuffer{},
	}
}

// Complete marks a pending write as complete. The write is durable once all earlier writes are complete too. Complete
// does nothing between [Queue.Fail] and the next crash. Otherwise it panics if the write is not pending.
func (q *Queue) Complete(number uint64) {
	if q.failure != raft.OK {
		return
	}
	assert(q.durable < number && number <= q.written && !q.undo(number).done, "only a pending write can be completed")
	q.undo(number).done = true
	for q.durable < q.written && q.undo(q.durable+1).done {
		q.advanceDurable()
	}
}

// Pending returns the numbers of the writes that are not yet complete, in ascending order. The slice is valid until the
// next call of Pending.
func (q *Queue) Pending() []uint64 {
	q.listed = q.listed[:0]
	for number := q.durable + 1; number <= q.written; number++ {
		if !q.undo(number).done {
			q.listed = append(q.listed, number)
		}
	}
	return q.listed
}

// Fail simulates a failed sync: [Queue.Durable] returns code until the next crash, and the pending writes may or may
// not have reached the disk. Fail panics if code is [raft.OK].
func (q *Queue) Fail(code raft.Code) {
	assert(code != raft.OK, "a failure must have a code")
	q.failure = code
}

// Crash rolls back all writes that are not durable. Write numbers continue
// after the last durable one.
func (q *Queue) Crash() { q.CrashKeeping(q.durable) }

// CrashKeeping simulates a crash in which the disk has stored more than it has acknowledged. It makes the writes up to
// and including number durable, and rolls back the later writes. It also discards a snapshot that was being taken or
// received.
//
// CrashKeeping panics if number is below the last durable write, or above the last submitted write.
func (q *Queue) CrashKeeping(number uint64) {
	assert(q.durable <= number && number <= q.written, "a crash keeps all durable writes and makes up none")
	for q.written > number {
		q.rollBack()
	}
	for q.durable < q.written {
		q.advanceDurable()
	}
	q.failure = raft.OK
	q.staged.drop()
	q.taken.drop()
}

// Wipe erases the identity, the hard state, the log and the snapshot, as on a new disk. The next write must have the
// number 1.
func (q *Queue) Wipe() {
	q.CrashKeeping(q.written)
	for index := q.base + 1; index <= q.last; index++ {
		q.recycle(q.remove(index))
	}
	q.present.drop()
	q.contents = contents{present: q.present}
	q.durable = 0
}

// TakeSnapshot stages a copy of state, which is the state machine's state after it has applied the entry at index. It
// fills in taken with the description to pass to [raft.Driver.Compact]. It always returns true, because a Queue has no
// limit on the size of a snapshot.
func (q *Queue) TakeSnapshot(index raft.Index, state []byte, taken *raft.Snapshot) bool {
	q.taken.drop()
	q.taken.grow(len(state))
	q.taken.take(index, state, taken)
	return true
}

// Write applies a write, which stays pending until Complete.
func (q *Queue) Write(w *raft.Write) {
	u := q.begin(w.Kind)
	q.beginWrite(w)
	switch w.Kind {
	case raft.WriteIdentity:
		q.identity = w.Identity
		q.present = q.spareSnapshotBuffer()
		q.present.describe(w.Snapshot)
	case raft.WriteHardState:
		q.hardState = w.HardState
	case raft.WriteTruncate:
		q.displace(u, w.Index, q.last)
		q.last = w.Index - 1
	case raft.WriteEntries:
		for i := range w.Entries {
			q.put(&w.Entries[i])
		}
	case raft.WriteSnapshot:
		q.replace(q.taken, w.Snapshot)
		q.taken = q.spareSnapshotBuffer()
	case raft.WriteInstallKeepLog:
		q.replace(q.staged, w.Snapshot)
		q.staged = q.spareSnapshotBuffer()
	case raft.WriteCompact:
		q.displace(u, q.base+1, w.Index)
		q.base, q.baseTerm = w.Index, w.Term
	case raft.WriteChunk:
		if w.Offset == 0 {
			q.staged.describe(w.Snapshot)
		}
		q.staged.grow(len(w.Chunk))
		q.staged.put(w.Offset, w.Chunk)
	case raft.WriteInstall:
		q.displace(u, q.base+1, q.last)
		q.replace(q.staged, w.Snapshot)
		q.staged = q.spareSnapshotBuffer()
		q.reset(w.Snapshot.Index, w.Snapshot.Term)
	}
}

// Durable returns the highest write number up to which all writes are complete. The code is [raft.OK], unless
// [Queue.Fail] has been called since the last crash.
func (q *Queue) Durable() (uint64, raft.Code) { return q.durable, q.failure }

// Intact reports whether the snapshot that is being received from the leader is complete, and matches the index, size
// and digest in s.
func (q *Queue) Intact(s *raft.Snapshot) bool { return q.staged.intact(s) }

// Header returns the term, the kind and the data size in bytes of the entry at index. It returns false if the log does
// not hold that entry.
func (q *Queue) Header(index raft.Index) (raft.Term, raft.EntryKind, uint32, bool) {
	if !q.holds(index) {
		return 0, 0, 0, false
	}
	r := *q.at(index)
	return r.Term, r.Kind, uint32(len(r.Data)), true
}

// Configuration copies the configuration of the entry at index to into. It returns false if the log does not hold that
// entry, or if the entry is not a [raft.ConfigurationChange].
func (q *Queue) Configuration(index raft.Index, into *raft.Configuration) bool {
	if !q.holds(index) || (*q.at(index)).Kind != raft.ConfigurationChange {
		return false
	}
	*into = *(*q.at(index)).Configuration
	return true
}

// Entries reads the entries from first through last into the slice, and returns how many it has read. It may stop
// early, as [raft.Storage.Entries] describes. The entries' data is valid only until the log storage is modified.
func (q *Queue) Entries(first, last raft.Index, maxBytes uint32, into []raft.Entry) int {
	var read batch
	last = min(last, q.last)
	for index := first; q.base < index && index <= last && read.count < len(into); index++ {
		r := *q.at(index)
		if !read.admits(r.Term, r.Kind, uint32(len(r.Data)), maxBytes) {
			break
		}
		e := &into[read.count-1]
		*e = r.Entry
		if e.Kind != raft.ConfigurationChange {
			e.Configuration = nil // left over from the record's previous use
		}
	}
	return read.count
}

// Room returns how many more entries and bytes of data the log accepts. The space of a removed entry is free at once,
// even while the write that removed it is pending.
func (q *Queue) Room() raft.Room {
	return raft.Room{
		Entries: q.capacity.Entries - uint32(q.last-q.base),
		Bytes:   q.capacity.Bytes - uint32(q.bytes),
	}
}

// at returns the element of the ring that holds the entry at index.
func (q *Queue) at(index raft.Index) **record {
	return &q.entries[uint64(index)%uint64(len(q.entries))]
}

// undo returns the element of the ring that holds a pending write's undo.
func (q *Queue) undo(number uint64) *undo { return &q.undos[number%uint64(len(q.undos))] }

// begin makes an undo for the next write.
func (q *Queue) begin(kind raft.WriteKind) *undo {
	if q.written-q.durable == uint64(len(q.undos)) {
		longer := make([]undo, 2*len(q.undos))
		for number := q.durable + 1; number <= q.written; number++ {
			longer[number%uint64(len(longer))] = *q.undo(number)
		}
		q.undos = longer
	}
	u := q.undo(q.written + 1)
	*u = undo{kind: kind, before: q.contents}
	return u
}

// advanceDurable makes the oldest pending write durable and recycles its undo
// state.
func (q *Queue) advanceDurable() {
	q.durable++
	u := q.undo(q.durable)
	for u.removed != nil {
		r := u.removed
		u.removed = r.next
		q.recycle(r)
	}
	if replaces(u.kind) {
		q.spareImages = append(q.spareImages, u.before.present)
	}
}

// rollBack undoes the last write.
func (q *Queue) rollBack() {
	u := q.undo(q.written)
	if u.kind == raft.WriteEntries {
		for index := u.before.last + 1; index <= q.last; index++ {
			q.recycle(q.remove(index))
		}
	}
	if replaces(u.kind) {
		q.spareImages = append(q.spareImages, q.present)
	}
	for u.removed != nil {
		r := u.removed
		u.removed = r.next
		q.insert(r)
	}
	q.contents = u.before
}

// replaces reports whether a kind of write replaces the current snapshot
// buffer.
func replaces(kind raft.WriteKind) bool {
	return kind == raft.WriteIdentity || kind == raft.WriteSnapshot || kind == raft.WriteInstall || kind == raft.WriteInstallKeepLog
}

// put appends an entry.
func (q *Queue) put(e *raft.Entry) {
	room := q.Room()
	assert(room.Entries > 0, "there was no room for an entry")
	assert(uint64(len(e.Data)) <= uint64(room.Bytes), "there was no room for an entry's data")
	r := q.spareRecords
	if r == nil {
		r = &record{}
	} else {
		q.spareRecords = r.next
	}
	r.Index, r.Term, r.Kind, r.Data = e.Index, e.Term, e.Kind, append(r.Data[:0], e.Data...)
	if e.Kind == raft.ConfigurationChange {
		if r.Configuration == nil {
			r.Configuration = new(raft.Configuration)
		}
		*r.Configuration = *e.Configuration
	}
	q.last++
	q.insert(r)
}

// displace moves entries from the log to the undo of the write that removes them.
func (q *Queue) displace(u *undo, first, last raft.Index) {
	for index := first; index <= last; index++ {
		r := q.remove(index)
		r.next = u.removed
		u.removed = r
	}
}

// insert puts an entry in its place in the log.
func (q *Queue) insert(r *record) {
	*q.at(r.Index) = r
	q.bytes += uint64(len(r.Data))
}

// remove takes an entry from its place in the log.
func (q *Queue) remove(index raft.Index) *record {
	slot := q.at(index)
	r := *slot
	*slot = nil
	q.bytes -= uint64(len(r.Data))
	return r
}

// recycle adds a record to the free list.
func (q *Queue) recycle(r *record) {
	r.next = q.spareRecords
	q.spareRecords = r
}

// spareSnapshotBuffer returns a snapshot without bytes.
func (q *Queue) spareSnapshotBuffer() *snapshotBuffer {
	n := len(q.spareImages)
	if n == 0 {
		return &snapshotBuffer{}
	}
	m := q.spareImages[n-1]
	q.spareImages = q.spareImages[:n-1]
	m.drop()
	return m
}

// grow reserves capacity for n more bytes.
func (m *snapshotBuffer) grow(n int) { m.bytes = slices.Grow(m.bytes, n) }
