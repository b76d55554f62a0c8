package wal

import (
	"slices"

	"github.com/driftless-raft/driftless/raft"
)

// These are upper bounds for the parts of a batch's header, in bytes.
const (
	entryBytes         = 17                     // the size of an entry's header
	configurationBytes = 13 + 8*raft.MaxMembers // the size of an encoded configuration
	// segmentHeadBytes is the maximum size of a batch header without its entries' headers. It covers the fixed part, a
	// checkpoint, and the start of one record.
	segmentHeadBytes = fixedBytes + 256 + configurationBytes
	// segmentOverhead is the maximum space that one write of raft.MaxBatch entries takes in a segment of its own, not
	// counting the entries' bodies.
	segmentOverhead = 3 * blockBytesMax

	headBytesMax = 1 << 14 // the approximate limit on the size of one batch's records
)

// A batch is the group of writes that one sync makes durable. It holds a record for each write, in order, and the
// bodies of the entries that those writes add. A body is an entry's data.
type batch struct {
	sequence          uint64 // counts batches from 2, because 1 stands for the last batch before Open
	head              []byte // the encoded records
	bodies            []byte
	records           uint32
	isEndMarker       bool // the batch has no records, and only proves that the earlier batches are durable
	before            contents
	last              uint64     // the number of its last write
	low               raft.Index // the batch holds bodies only for entries from low to high
	high              raft.Index
	origin            uint32        // the offset of the bodies in the segment, once the batch is placed
	waitsFor          *snapshotFile // a snapshot that must be durable before the batch is written
	needsIdentityFile bool          // the identity file must be durable before the batch is written

	// closeBatch sets these fields. No write can be added to a closed batch.
	closed bool
	keep   uint32 // the first segment that is needed once the batch is durable
}

// batches holds the batches since Open, from the oldest whose bodies are still in memory to the batch that is being
// filled. The fields oldest, newest, started and finished are sequence numbers. The batch with the number started is
// being written while inFlight is set, and later batches wait.
type batches struct {
	ring     []*batch // its length is a power of two
	oldest   uint64
	newest   uint64
	started  uint64
	finished uint64
	cached   uint64   // the memory that the closed batches take, in bytes
	wanted   uint64   // Flush has released the writes up to this number
	recycled []*batch // old batches whose buffers can be reused

	inFlight    bool
	writing     uint64 // the number of the operation that writes the batch in flight
	syncing     uint64 // the number of the operation that syncs it
	buffer      []byte // the bytes of that batch, as they are on disk
	previous    uint32 // the checksum of the last header
	endUnmarked bool   // no later batch on the disk proves that the last one was durable

	// The segments before firstNeededSegment are deleted only once the next batch is durable. Until then, recovery
	// could take a corrupt last batch for a torn write, and would need the segments that this batch has made obsolete.
	firstNeededSegment uint32
}

func (b *batches) at(sequence uint64) *batch { return b.ring[sequence&uint64(len(b.ring)-1)] }

// batchFor returns the batch to which a write is added. A write that must wait for a snapshot or for the identity file
// begins a new batch, so that it does not delay earlier writes.
func (l *Log) batchFor(w *raft.Write) *batch {
	if l.newest > l.started {
		b := l.at(l.newest)
		waits := w.Kind == raft.WriteIdentity || w.Kind == raft.WriteSnapshot || w.Kind == raft.WriteInstall || w.Kind == raft.WriteInstallKeepLog
		bytes := uint64(bytesOf(w.Entries))
		heads := uint64(len(b.head)) + uint64(len(w.Entries))*entryBytes + configurationBytes
		fits := layout(segmentHeadBytes+heads, uint64(len(b.bodies))+bytes, blockBytesMax) <= uint64(l.options.SegmentBytes) &&
			uint64(len(b.bodies))+bytes <= uint64(l.options.BatchBytes) && heads <= headBytesMax
		if !b.isEndMarker && !waits && fits {
			return b
		}
		l.closeBatch(b)
	}
	return l.beginBatch()
}

// beginBatch adds a batch.
func (l *Log) beginBatch() *batch {
	if count := l.newest + 1 - l.oldest; count == uint64(len(l.ring)) {
		longer := make([]*batch, max(16, 2*len(l.ring)))
		for sequence := l.oldest; sequence <= l.newest; sequence++ {
			longer[sequence&uint64(len(longer)-1)] = l.at(sequence)
		}
		l.ring = longer
	}
	var b *batch
	if n := len(l.recycled); n > 0 {
		b = l.recycled[n-1]
		l.recycled = slices.Delete(l.recycled, n-1, n)
	} else {
		b = &batch{}
	}
	l.newest++
	*b = batch{sequence: l.newest, head: b.head[:0], bodies: b.bodies[:0], before: l.contents, last: l.written, low: l.last + 1}
	l.ring[l.newest&uint64(len(l.ring)-1)] = b
	return b
}

// closeBatch closes a batch to further writes, and records which segments are still needed after it. The caller must
// not have applied any later write to the log yet.
func (l *Log) closeBatch(b *batch) {
	if b.closed {
		return
	}
	b.closed = true
	l.cached += b.footprint()
	b.keep = l.segment
	if l.locations.holds(l.base + 1) {
		if headerSegment := l.locations.at(l.base + 1).headerSegment; headerSegment != 0 {
			b.keep = headerSegment
		}
	}
}

// footprint estimates how much memory a batch takes, in bytes.
func (b *batch) footprint() uint64 { return uint64(len(b.bodies)+len(b.head)) + 1024 }

// Flush starts making all earlier writes durable, and returns without waiting. If a sync is in progress, the writes go
// into the next batch, together with any writes that arrive meanwhile. Call Flush after each call of the [raft.Driver].
func (l *Log) Flush() {
	l.wanted = l.written
	l.advance()
}

// NeedsEndMarker reports whether [Log.WriteEndMarker] has work to do. That is the case if no later batch proves that
// the last batch was durable, so that corruption in that batch would be mistaken for a torn write. It is also the case
// while the disk has no space for another segment.
func (l *Log) NeedsEndMarker() bool {
	waits := !l.inFlight && l.newest > l.started && l.at(l.started+1).isEndMarker
	return l.failure == raft.OK && (l.full || l.lacksEndMarker() || waits)
}

// lacksEndMarker reports whether the last batch is durable and not yet followed by another one.
func (l *Log) lacksEndMarker() bool { return l.endUnmarked && !l.inFlight && l.newest == l.started }

// WriteEndMarker starts writing an empty batch, the end marker, which proves that the last batch was durable. It writes
// no marker if the log already ends with one, or if a batch is still pending. If the disk was full, it also tries again
// to reserve space for the next segment.
//
// Call WriteEndMarker before you shut down, and when nothing has been written for a while, such as 100 ms. Repeat the
// call at that interval while [Log.NeedsEndMarker] returns true.
func (l *Log) WriteEndMarker() {
	l.retryReserve = true
	if l.lacksEndMarker() && l.failure == raft.OK {
		l.beginBatch().isEndMarker = true
	}
	l.advance()
}

// startBatch writes the next batch, unless it must wait.
func (l *Log) startBatch() {
	if l.inFlight || l.newest == l.started || !l.repairSteps.idle() || l.nextUnerased {
		return
	}
	b := l.at(l.started + 1)
	if !b.isEndMarker && b.before.written >= l.wanted || b.needsIdentityFile && !l.identitySteps.finished() {
		return
	}
	if b.waitsFor != nil && b.waitsFor.err != nil {
		l.fail(b.waitsFor.err)
		return
	}
	if b.waitsFor != nil && !b.waitsFor.durable || !l.placeBatch(b) {
		return
	}
	l.closeBatch(b)
	h := l.assemble(b)
	l.previous = h.checksum
	l.locate(b, h)
	l.end += uint64(h.batchBytes)
	l.buffer = l.prefill(l.buffer)
	file := File{SegmentFile, uint64(l.segment)}
	l.writing = l.submit(Operation{Kind: Write, File: file, Offset: uint64(h.offset), Bytes: l.buffer})
	l.syncing = l.submit(Operation{Kind: Sync, File: file})
	l.started++
	l.inFlight = true
}

// assemble encodes a batch into l.buffer as it will be on disk, and returns its header.
func (l *Log) assemble(b *batch) header {
	block := uint64(1) << l.blockShift
	l.buffer = append(l.buffer[:0], emptyHeader[:]...)
	records := b.records
	if l.end == 0 {
		l.buffer = putCheckpoint(l.buffer, &b.before, l.previousEnd)
		records++
	}
	l.buffer = append(l.buffer, b.head...)
	headerBytes := uint64(len(l.buffer))
	l.buffer = pad(l.buffer, block)
	l.buffer = append(l.buffer, b.bodies...)
	l.buffer = pad(l.buffer, block)
	h := header{
		headerBytes: uint32(headerBytes), salt: l.salt, segment: l.segment, offset: uint32(l.end),
		batchBytes: uint32(layout(headerBytes, uint64(len(b.bodies)), block)), bodyBytes: uint32(len(b.bodies)),
		previous: l.previous, records: records, first: b.before.written + 1, blockShift: l.blockShift,
	}
	h.put(l.buffer)
	l.buffer = append(l.buffer, l.buffer[:headerBytes]...)
	l.buffer = pad(l.buffer, block)
	return h
}

var emptyHeader [fixedBytes]byte

var padding [blockBytesMax]byte

// pad adds zeros up to the next block.
func pad(to []byte, block uint64) []byte {
	return append(to, padding[:roundUp(uint64(len(to)), block)-uint64(len(to))]...)
}

// locate records where the bodies of a batch's entries are on disk, now that the batch has a place in a segment.
func (l *Log) locate(b *batch, h header) {
	b.origin = h.offset + uint32(h.bodiesOffset())
	for index := max(b.low, l.locations.first); index <= min(b.high, l.locations.last); index++ {
		s := l.locations.at(index)
		if s.batch != b.sequence {
			continue
		}
		s.segment, s.offset = l.segment, s.offset+b.origin
		if s.headerSegment == 0 {
			s.headerSegment = l.segment
		}
	}
}

// batchDurable is called when the batch in flight is durable.
func (l *Log) batchDurable() {
	b := l.at(l.started)
	l.inFlight = false
	l.finished = l.started
	l.durable = b.last
	l.endUnmarked = !b.isEndMarker
	l.queueObsoleteFiles()
	l.firstNeededSegment = b.keep
	for l.oldest <= l.started && l.cached > uint64(l.options.CacheBytes) {
		first := l.at(l.oldest)
		l.cached -= first.footprint()
		// A buffer is recycled only if it is not much larger than its contents. The cache counts only the contents, so
		// thousands of small batches could otherwise each end up with a large buffer.
		if uint64(cap(first.bodies)+cap(first.head)) <= 4*first.footprint() {
			l.recycled = append(l.recycled, first)
		}
		l.ring[l.oldest&uint64(len(l.ring)-1)] = nil
		l.oldest++
	}
}
