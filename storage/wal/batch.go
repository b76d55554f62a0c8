package wal

import (
	"slices"

	"github.com/driftless-raft/driftless/raft"
)

// Bounds of what is in a header, in bytes.
const (
	entryBytes         = 17                     // of an entry's header
	configurationBytes = 13 + 8*raft.MaxMembers // of a configuration
	// segmentHeadBytes is the most that a header has before its entries': the fixed
	// part, a checkpoint, and the start of one record.
	segmentHeadBytes = fixedBytes + 256 + configurationBytes
	// segmentOverhead is the most that one write of raft.MaxBatch entries takes
	// beside their bodies, in a segment of its own.
	segmentOverhead = 3 * blockBytesMax

	headBytesMax = 1 << 14 // of the records in one batch, about
)

// A batch is what one sync makes durable: writes in their order, as records, and
// the bodies that they bring.
type batch struct {
	sequence          uint64 // of the batches since Open, from 2: 1 is the last one before
	head              []byte // its records
	bodies            []byte
	records           uint32
	isEndMarker       bool // it has no records: it only says that what is before is durable
	before            contents
	last              uint64     // the number of its last write
	low               raft.Index // it may bring the bodies of the entries from low to high
	high              raft.Index
	origin            uint32        // where its bodies begin in the segment, once it is placed
	waitsFor          *snapshotFile // that must be durable first
	needsIdentityFile bool          // the identity file must be durable first

	// Set when the batch is closed, and nothing can be added any more.
	closed bool
	keep   uint32 // the first segment that is needed once the batch is durable
}

// batches holds the batches since the store was opened, from the oldest whose bodies are in memory to the one
// being filled. Those after started wait; started itself is being written while inFlight is set.
type batches struct {
	ring     []*batch // its length is a power of two
	oldest   uint64
	newest   uint64
	started  uint64
	finished uint64
	cached   uint64   // bytes of the closed ones in memory
	wanted   uint64   // the writes up to this number may be written
	recycled []*batch // whose memory is used again

	inFlight    bool
	writing     uint64 // the operation that writes the batch
	syncing     uint64 // the one that makes it durable
	buffer      []byte // the batch as it is on disk
	previous    uint32 // the checksum of the last header
	endUnmarked bool   // no later batch on the disk proves that the last one was durable

	// What may be removed once the next batch is durable: only then is the last one known to be
	// complete, and recovery from corruption never needs a removed file.
	firstNeededSegment uint32
}

func (b *batches) at(sequence uint64) *batch { return b.ring[sequence&uint64(len(b.ring)-1)] }

// batchFor is the batch that a write goes into. One that must wait for a file
// begins a new batch, so that what was before it need not wait.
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

// closeBatch ends a batch while the store holds what the batch leaves.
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

// footprint is about what a batch takes in memory, in bytes.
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

// assemble lays a batch out as it will be on disk.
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

// locate notes in the locations of a batch's entries where their bodies are on disk.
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
		// The cache counts lengths. If small batches kept the memory of large ones, each of thousands might in time.
		if uint64(cap(first.bodies)+cap(first.head)) <= 4*first.footprint() {
			l.recycled = append(l.recycled, first)
		}
		l.ring[l.oldest&uint64(len(l.ring)-1)] = nil
		l.oldest++
	}
}
