package wal

import (
	"fmt"

	"github.com/driftless-raft/driftless/raft"
)

// A snapshotFile is a snapshot and its file. It is either the log's current snapshot, or a snapshot that is being taken
// or received. Bytes whose write has not completed yet are also kept in pending.
type snapshotFile struct {
	snapshot raft.Snapshot
	number   uint64 // the number of the file
	arrived  uint64 // the number of bytes that have been added
	digest   uint64 // the digest of those bytes
	pending  []pendingChunk
	storing  operationSequence // syncs the file and gives it its final name
	named    bool
	durable  bool
	err      error // set if the disk had no space for the snapshot

	verified       uint64 // the length of the prefix that has been read back in order
	verifiedDigest uint64 // the digest of that prefix

	retired   bool   // the snapshot has been replaced or abandoned
	retiredBy uint64 // the batch that replaces it, or 0 if it was never the current snapshot
}

// A pendingChunk holds the bytes of a write to a snapshot's file, until that write completes.
type pendingChunk struct {
	operation uint64
	offset    uint64
	bytes     []byte
}

// snapshotFiles are the snapshots of a log.
type snapshotFiles struct {
	all      []*snapshotFile
	present  *snapshotFile // the current snapshot, or nil if it has no bytes
	taken    *snapshotFile // the snapshot that TakeSnapshot or BeginSnapshot has staged
	received *snapshotFile // the snapshot that is being received from the leader
	lastFile uint64        // the highest number of a snapshot file or temporary file
	pool     [][]byte
}

func (l *Log) newFile() uint64 {
	l.lastFile++
	return l.lastFile
}

func (m *snapshotFile) file() File {
	if m.named {
		return File{SnapshotFile, m.number}
	}
	return File{TemporaryFile, m.number}
}

// beginSnapshotFile begins a snapshot in a temporary file.
func (l *Log) beginSnapshotFile(s *raft.Snapshot) *snapshotFile {
	m := &snapshotFile{snapshot: *s, number: l.newFile(), digest: digestBasis}
	l.all = append(l.all, m)
	number := l.submit(Operation{Kind: Create, File: m.file()})
	m.pending = append(m.pending, pendingChunk{operation: number})
	return m
}

// add adds bytes at the end of a snapshot.
func (l *Log) add(m *snapshotFile, bytes []byte) {
	var kept []byte
	if n := len(l.pool); n > 0 {
		kept, l.pool = l.pool[n-1], l.pool[:n-1]
	}
	kept = append(kept[:0], bytes...)
	number := l.submit(Operation{Kind: Write, File: m.file(), Offset: m.arrived, Bytes: kept})
	m.pending = append(m.pending, pendingChunk{number, m.arrived, kept})
	m.digest = digest(m.digest, bytes)
	m.arrived += uint64(len(bytes))
}

// complete makes a snapshot durable.
func (l *Log) complete(m *snapshotFile) {
	m.storing = operationSequence{steps: []Operation{
		{Kind: Sync, File: m.file()},
		{Kind: Rename, File: m.file(), Target: File{SnapshotFile, m.number}},
		{Kind: SyncDirectory},
	}}
	l.storeSnapshots()
}

// storeSnapshots starts the operations that complete has prepared, once the first segment is durable. Otherwise a crash
// could leave a snapshot without a segment, which recovery rejects.
func (l *Log) storeSnapshots() {
	if l.segment == 0 && !l.next.finished() {
		return
	}
	for _, m := range l.all {
		if m.storing.next == 0 {
			l.submitNext(&m.storing)
		}
	}
}

// TakeSnapshot stages a new snapshot. The argument state is the state machine's state after it has applied the entry at
// index. TakeSnapshot copies the state, starts writing it to a file, and fills in taken with the description to pass to
// [raft.Driver.Compact]. It discards any snapshot that an earlier call has staged.
//
// TakeSnapshot always returns true, because only the disk can tell whether the snapshot fits. Wait until [Log.Taken]
// returns true before you call Compact. Otherwise all later writes wait for the snapshot's file, and the log fails if
// the snapshot does not fit.
func (l *Log) TakeSnapshot(index raft.Index, state []byte, taken *raft.Snapshot) bool {
	l.BeginSnapshot(index, uint64(len(state)))
	l.add(l.taken, state)
	l.describeTaken(taken)
	return true
}

// BeginSnapshot starts to stage a snapshot of size bytes, which the caller then supplies in pieces through
// [Log.AddSnapshot]. Use it instead of [Log.TakeSnapshot] for a large state, where copying all of it at once would
// block the caller for too long and need as much memory again. BeginSnapshot discards any snapshot that an earlier call
// has staged.
//
// If the size is not known in advance, pass an upper bound, and finish with [Log.EndSnapshot].
func (l *Log) BeginSnapshot(index raft.Index, size uint64) {
	l.abandon(l.taken)
	l.taken = l.beginSnapshotFile(&raft.Snapshot{Index: index, Size: size})
}

// These limits apply to [Log.AddSnapshot].
const (
	pieceBytes = 1 << 20 // the size of a piece, which takes about a millisecond to add
	piecesMost = 8       // the number of pieces that may be waiting for the disk
)

// AddSnapshot appends the start of state to the snapshot that [Log.BeginSnapshot] has started, and returns the rest of
// state. It copies a limited number of bytes in each call, and none while too many earlier pieces are still being
// written. Pass the rest again after further operations have completed.
//
// When the snapshot reaches the size that was given to BeginSnapshot, AddSnapshot fills in taken, as [Log.TakeSnapshot]
// does. Do not supply more bytes than that size.
func (l *Log) AddSnapshot(state []byte, taken *raft.Snapshot) []byte {
	if len(l.taken.pending) > piecesMost {
		return state
	}
	piece := state[:min(len(state), pieceBytes)]
	l.add(l.taken, piece)
	if l.taken.arrived == l.taken.snapshot.Size {
		l.describeTaken(taken)
	}
	return state[len(piece):]
}

// EndSnapshot finishes a snapshot that is shorter than the size given to [Log.BeginSnapshot], and fills in taken, as
// [Log.TakeSnapshot] does. Call it only if [Log.AddSnapshot] has not already finished the snapshot.
func (l *Log) EndSnapshot(taken *raft.Snapshot) {
	l.taken.snapshot.Size = l.taken.arrived
	l.describeTaken(taken)
}

// Bootstrap initializes an empty log for an initial member of a cluster that starts from an existing state, such as a
// backup. First stage that state as a snapshot, and set the Index, Term and Configuration in the snapshot's
// description. Then pass the description as first.
//
// All of Bootstrap's writes form one batch, so a crash leaves the log either empty or fully initialized. They become
// durable some time after the next [Log.Flush]. Bootstrap panics if the log is not empty, or if first does not describe
// the staged snapshot.
func (l *Log) Bootstrap(identity *raft.Identity, first *raft.Snapshot) {
	l.Write(&raft.Write{Number: l.written + 1, Kind: raft.WriteIdentity, Identity: *identity, Snapshot: &raft.Snapshot{}})
	l.Write(&raft.Write{Number: l.written + 1, Kind: raft.WriteHardState, HardState: raft.HardState{Term: first.Term}})
	l.received, l.taken = l.taken, nil
	l.received.snapshot.Index = first.Index
	l.writeInto(l.at(l.newest), &raft.Write{Number: l.written + 1, Kind: raft.WriteInstall, Snapshot: first})
}

// describeTaken ends a snapshot that was taken, and describes it.
func (l *Log) describeTaken(taken *raft.Snapshot) {
	l.taken.snapshot.Digest = l.taken.digest
	*taken = l.taken.snapshot
	l.complete(l.taken)
}

// Taken reports whether the snapshot that was staged with [Log.TakeSnapshot] or [Log.BeginSnapshot] is durable. It
// returns false and nil while the snapshot is being written, and if no snapshot is staged. An error wraps [ErrNoSpace],
// and means that the snapshot did not fit on the disk. The log itself still works, so take another snapshot later.
func (l *Log) Taken() (bool, error) {
	if l.taken == nil {
		return false, nil
	}
	return l.taken.durable, l.taken.err
}

// receive stores a chunk of a snapshot from the leader. A chunk at offset 0 begins a new snapshot. A chunk that is out
// of order discards the snapshot, so that [Log.Intact] then returns false.
func (l *Log) receive(w *raft.Write) {
	if w.Offset == 0 {
		l.abandon(l.received)
		l.received = l.beginSnapshotFile(w.Snapshot)
	}
	if m := l.received; m != nil && m.arrived == w.Offset && w.Offset+uint64(len(w.Chunk)) <= m.snapshot.Size {
		l.add(m, w.Chunk)
	} else {
		l.abandon(m)
		l.received = nil
	}
}

// matches reports whether m is complete, and has the index, size and digest in s.
func (m *snapshotFile) matches(s *raft.Snapshot) bool {
	return m != nil && m.snapshot.Index == s.Index && m.snapshot.Digest == s.Digest &&
		m.snapshot.Size == s.Size && m.arrived == s.Size && m.digest == s.Digest
}

// Intact reports whether the snapshot that is being received from the leader is complete, and matches the index, size
// and digest in s.
func (l *Log) Intact(s *raft.Snapshot) bool { return l.received.matches(s) && l.received.err == nil }

// publish makes a staged snapshot the current snapshot. The batch that records this waits until the snapshot is
// durable.
func (l *Log) publish(b *batch, w *raft.Write, from **snapshotFile) {
	m := *from
	assert(m.matches(w.Snapshot), "a snapshot must be taken or received before it can be the store's")
	*from = nil
	if !m.storing.begun() {
		l.complete(m)
	}
	m.snapshot = *w.Snapshot
	b.waitsFor = m
	b.head = putSnapshot(b.head, w.Snapshot, m.number)
	l.applyMetadata(w, m.number)
	l.replacePresent(m)
}

// replacePresent retires the current snapshot, and replaces it with m, which may be nil.
func (l *Log) replacePresent(m *snapshotFile) {
	if before := l.present; before != nil {
		before.retired, before.retiredBy = true, l.newest
	}
	l.present = m
}

// abandon discards a staged snapshot.
func (l *Log) abandon(m *snapshotFile) {
	if m != nil {
		m.retired = true
		m.storing.stop()
		l.queueObsoleteSnapshots()
	}
}

// queueObsoleteSnapshots queues the files of retired snapshots for deletion. A replaced snapshot is kept for one more
// batch, because recovery needs it if the last batch is lost.
func (l *Log) queueObsoleteSnapshots() {
	kept := l.all[:0]
	for _, m := range l.all {
		if m.retired && m.retiredBy < l.finished && m.storing.idle() && len(m.pending) == 0 {
			l.obsolete = append(l.obsolete, m.file())
			continue
		}
		kept = append(kept, m)
	}
	clear(l.all[len(kept):])
	l.all = kept
}

// handleSnapshotOperation handles the result of an operation on a snapshot.
func (l *Log) handleSnapshotOperation(number uint64, err error) {
	for _, m := range l.all {
		if number == m.storing.waiting && !m.storing.idle() {
			l.handleSnapshotStep(m, err)
			return
		}
		for i := range m.pending {
			if m.pending[i].operation != number {
				continue
			}
			switch kind := Write; {
			case err == nil || m.err != nil: // If the file could not be created, its writes may fail with any error.
			case outOfSpace(kind, err):
				m.err = &OperationError{kind, m.file(), err}
			default:
				l.fail(&OperationError{kind, m.file(), err})
			}
			if m.pending[i].bytes != nil {
				l.pool = append(l.pool, m.pending[i].bytes)
			}
			m.pending = m.pending[:i+copy(m.pending[i:], m.pending[i+1:])]
			l.queueObsoleteSnapshots()
			return
		}
	}
	assert(false, "an operation was completed that is not under way")
}

// handleSnapshotStep handles the result of a step that makes a snapshot durable.
func (l *Log) handleSnapshotStep(m *snapshotFile, err error) {
	last := m.storing.last()
	switch {
	case m.err != nil:
		err = nil // the snapshot is discarded
	case outOfSpace(last.Kind, err):
		m.err, err = &OperationError{last.Kind, last.File, err}, nil
	case err == nil && last.Kind == Rename:
		m.named = true
	}
	if m.err != nil { // Delete the incomplete file, because other writes need its space.
		m.storing.stop()
		m.retired = m != l.present
	}
	l.proceed(&m.storing, err)
	m.durable = m.storing.finished() && last.Kind == SyncDirectory && m.err == nil
	l.queueObsoleteSnapshots()
}

// Chunk returns up to length bytes of the current snapshot, starting at offset. The bytes belong to the log, and are
// valid only until the next call.
//
// Chunk verifies the snapshot's digest whenever the snapshot has been read from start to end, because a leader would
// otherwise keep sending a corrupt snapshot that its followers keep rejecting. If the digest is wrong or the bytes
// can't be read, the log fails with a [*DamageError]. Chunk returns nil once the log has failed, and if there is no
// snapshot.
func (l *Log) Chunk(offset uint64, length uint32) []byte {
	bytes, damage := l.TryChunk(offset, length)
	if damage != nil {
		l.fail(damage)
	}
	return bytes
}

// TryChunk is like [Log.Chunk], but returns the damage instead of any bytes, and the log keeps working. It is for a caller
// that still has the state, and can replace the snapshot. Until it has done so, the log can't be opened again.
func (l *Log) TryChunk(offset uint64, length uint32) ([]byte, *DamageError) {
	if l.present == nil || l.failure != raft.OK {
		return nil, nil
	}
	bytes, read := l.chunk(offset, length)
	if !read {
		return nil, l.present.damage(unreadableBytes)
	}
	if damage := l.present.verify(bytes, offset); damage != nil {
		return nil, damage
	}
	return bytes, nil
}

// verify hashes the bytes that are read in order, and reports corruption at the end of the snapshot.
func (m *snapshotFile) verify(bytes []byte, offset uint64) *DamageError {
	s := &m.snapshot
	switch {
	case offset > m.verified || offset+uint64(len(bytes)) <= m.verified:
		return nil
	case m.verified == 0:
		m.verifiedDigest = digestBasis
	}
	m.verifiedDigest = digest(m.verifiedDigest, bytes[m.verified-offset:])
	m.verified = offset + uint64(len(bytes))
	if m.verified < s.Size {
		return nil
	}
	m.verified = 0
	if m.verifiedDigest != s.Digest {
		return m.damage(fmt.Sprintf("digest %016x", m.verifiedDigest))
	}
	return nil
}

// damage returns the error for a corrupt or unreadable snapshot.
func (m *snapshotFile) damage(found string) *DamageError {
	return &DamageError{m.file(), 0, fmt.Sprintf("bytes of digest %016x, the snapshot at index %d", m.snapshot.Digest, m.snapshot.Index), found}
}

// chunk returns bytes of the present snapshot, and whether they could be read.
func (l *Log) chunk(offset uint64, length uint32) ([]byte, bool) {
	size := l.present.snapshot.Size
	from := min(offset, size)
	count := min(uint64(length), size-from)
	if uint64(cap(l.piece)) < count {
		l.piece = make([]byte, count)
	}
	into := l.piece[:count]
	return into, l.present.read(l.files, into, from)
}

// read reads bytes of a snapshot, and reports whether it got all of them. It reads the file, and then overlays the
// pending chunks, because those last chunks may not have reached the file yet.
func (m *snapshotFile) read(files Files, into []byte, offset uint64) bool {
	n, err := files.ReadAt(m.file(), into, offset)
	if err != nil && !m.named && n == 0 {
		n, err = files.ReadAt(File{SnapshotFile, m.number}, into, offset)
	}
	whole := filled(into, n, err) || len(into) == 0
	for i := range m.pending {
		p := &m.pending[i]
		whole = whole || p.bytes != nil && p.offset <= offset+uint64(n)
		from, to := max(offset, p.offset), min(offset+uint64(len(into)), p.offset+uint64(len(p.bytes)))
		if from < to {
			copy(into[from-offset:to-offset], p.bytes[from-p.offset:])
		}
	}
	return whole
}

// digest continues a 64-bit FNV-1a hash over more bytes. It must match the digest of storage/memory, because members
// with different log storage exchange snapshots. It detects accidental damage, but not forgery.
func digest(hash uint64, bytes []byte) uint64 {
	for _, b := range bytes {
		hash = (hash ^ uint64(b)) * 1099511628211
	}
	return hash
}

const digestBasis uint64 = 14695981039346656037
