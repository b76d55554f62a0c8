package storage

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/storage/wal"
)

// A Layout lists the positions of a write-ahead log's batches on its device, oldest first. It learns them by parsing
// the log's writes, whose format is in storage/wal/doc.go. Faults use the layout to spare the last durable batch,
// because recovery could not distinguish damage to that batch from a torn write.
type Layout struct {
	Batches []Batch
	durable int    // the number of Batches that are durable
	Syncing uint64 // the number of the sync operation that makes the newest batch durable
}

// A Batch is the location of one write to the log. A batch consists of a header, the bodies of its entries, and a
// second copy of the header.
type Batch struct {
	File        wal.File
	Offset      uint64
	HeaderBytes uint64 // the size of one copy of the header, rounded up to whole blocks
	Bytes       uint64
}

func (l *Layout) reset() {
	l.Batches = l.Batches[:0]
	l.durable = 0
	l.Syncing = 0
}

// submitted records the batch that an operation is about to write, and ignores all other operations. It forgets any
// batches at or after the same position, which a crash must have cut off.
func (l *Layout) submitted(o *wal.Operation) {
	const (
		magic            = 0x4c415744 // the first four bytes of every batch
		headerSizeOffset = 12
		batchSizeOffset  = 32
		fixedHeaderBytes = 56
	)
	order := binary.LittleEndian
	if o.Kind != wal.Write || o.File.Kind != wal.SegmentFile || len(o.Bytes) < fixedHeaderBytes || order.Uint32(o.Bytes) != magic ||
		order.Uint32(o.Bytes[batchSizeOffset:]) != uint32(len(o.Bytes)) {
		return
	}
	b := Batch{File: o.File, Offset: o.Offset, Bytes: uint64(len(o.Bytes))}
	b.HeaderBytes = (uint64(order.Uint32(o.Bytes[headerSizeOffset:])) + logBlockBytes - 1) / logBlockBytes * logBlockBytes
	for n := len(l.Batches); n > 0 && !l.Batches[n-1].before(o.File, o.Offset); n = len(l.Batches) {
		l.Batches = l.Batches[:n-1]
	}
	l.Batches = append(l.Batches, b)
	l.durable = min(l.durable, len(l.Batches)-1)
	l.Syncing = o.Number + 1 // The log submits the sync right after the write.
}

// synced is called when an operation has succeeded. If the operation is the awaited sync, all batches are now durable.
func (l *Layout) synced(number uint64) {
	if number == l.Syncing {
		l.durable = len(l.Batches)
	}
}

// before reports whether the batch begins before the given position in the log.
func (b *Batch) before(file wal.File, offset uint64) bool {
	return b.File.Number < file.Number || (b.File == file && b.Offset < offset)
}

// Last returns the last batch that is known to be durable, or nil if there is none.
func (l *Layout) Last() *Batch {
	if l.durable == 0 {
		return nil
	}
	return &l.Batches[l.durable-1]
}

// Proven returns all durable batches except the last. Each of them is followed by another durable batch, which proves
// to recovery that the earlier batch was written completely.
func (l *Layout) Proven() []Batch { return l.Batches[:max(l.durable, 1)-1] }

// Proves reports whether a position lies before the last durable batch, which is where the batches of [Layout.Proven]
// are.
func (l *Layout) Proves(file wal.File, offset uint64) bool {
	last := l.Last()
	return last != nil && (file.Number < last.File.Number || (file == last.File && offset < last.Offset))
}

// RedundantHeader returns the offset of the copy of the header that faults may damage. It always chooses the same copy
// for a given batch, so that the other copy stays intact.
func (b *Batch) RedundantHeader() uint64 {
	if b.Offset/logBlockBytes%2 == 0 {
		return b.Offset
	}
	return b.Offset + b.Bytes - b.HeaderBytes
}

// keepsHeaderCopy reports whether damage at an offset leaves an intact copy of the header.
func (b *Batch) keepsHeaderCopy(offset uint64) bool {
	inBodies := offset >= b.Offset+b.HeaderBytes && offset < b.Offset+b.Bytes-b.HeaderBytes
	inRedundantHeader := offset >= b.RedundantHeader() && offset < b.RedundantHeader()+b.HeaderBytes
	return inBodies || inRedundantHeader
}
