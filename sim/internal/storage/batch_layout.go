package storage

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/storage/wal"
)

// A Layout lists the positions of a log's batches on its device, oldest first, parsed from the
// writes (storage/wal/doc.go has the format). The damage limits need it, because a log can't tell
// whether its last batch was ever durable.
type Layout struct {
	Batches []Batch
	durable int    // of these, so many are durable
	Syncing uint64 // the operation that makes the newest one durable
}

// A Batch has its header, with the records, twice, and the bodies in between.
type Batch struct {
	File        wal.File
	Offset      uint64
	HeaderBytes uint64 // of one copy, in whole blocks
	Bytes       uint64
}

func (l *Layout) reset() {
	l.Batches = l.Batches[:0]
	l.durable = 0
	l.Syncing = 0
}

// submitted records a batch about to be written. It replaces batches that a crash has cut off.
func (l *Layout) submitted(o *wal.Operation) {
	const magic, headerSize, batchSize, fixed = 0x4c415744, 12, 32, 56
	order := binary.LittleEndian
	if o.Kind != wal.Write || o.File.Kind != wal.SegmentFile || len(o.Bytes) < fixed || order.Uint32(o.Bytes) != magic ||
		order.Uint32(o.Bytes[batchSize:]) != uint32(len(o.Bytes)) {
		return
	}
	b := Batch{File: o.File, Offset: o.Offset, Bytes: uint64(len(o.Bytes))}
	b.HeaderBytes = (uint64(order.Uint32(o.Bytes[headerSize:])) + logBlockBytes - 1) / logBlockBytes * logBlockBytes
	for n := len(l.Batches); n > 0 && !l.Batches[n-1].before(o.File, o.Offset); n = len(l.Batches) {
		l.Batches = l.Batches[:n-1]
	}
	l.Batches = append(l.Batches, b)
	l.durable = min(l.durable, len(l.Batches)-1)
	l.Syncing = o.Number + 1 // the engine submits the sync next
}

// synced notes that an operation has succeeded.
func (l *Layout) synced(number uint64) {
	if number == l.Syncing {
		l.durable = len(l.Batches)
	}
}

// before reports whether a batch begins before a place in the log.
func (b *Batch) before(file wal.File, offset uint64) bool {
	return b.File.Number < file.Number || b.File == file && b.Offset < offset
}

// Last is the last batch known to be durable, nil if there is none.
func (l *Layout) Last() *Batch {
	if l.durable == 0 {
		return nil
	}
	return &l.Batches[l.durable-1]
}

// Proven are the batches of which a later one shows that they were durable.
func (l *Layout) Proven() []Batch { return l.Batches[:max(l.durable, 1)-1] }

// Proves reports whether a place lies in one of these.
func (l *Layout) Proves(file wal.File, offset uint64) bool {
	last := l.Last()
	return last != nil && (file.Number < last.File.Number || file == last.File && offset < last.Offset)
}

// RedundantHeader is where the copy of a header begins that may be damaged: always the same
// one of a batch, so that the other is good.
func (b *Batch) RedundantHeader() uint64 {
	if b.Offset/logBlockBytes%2 == 0 {
		return b.Offset
	}
	return b.Offset + b.Bytes - b.HeaderBytes
}

// keepsHeaderCopy reports whether damage at an offset leaves a good copy of the header.
func (b *Batch) keepsHeaderCopy(offset uint64) bool {
	body := b.Offset + b.HeaderBytes
	second := b.Offset + b.Bytes - b.HeaderBytes
	return offset >= body && offset < second || offset >= b.RedundantHeader() && offset < b.RedundantHeader()+b.HeaderBytes
}
