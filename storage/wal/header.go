package wal

import (
	"encoding/binary"
	"hash/crc32"
)

// The log reads every released version of the format, and writes the newest. One log may contain batches of several
// versions, so decoding must depend on header.version. The magic number, the checksum, the version and the size are at
// the same offsets in all versions.
const (
	oldestVersion = 1
	newestVersion = 1
)

const (
	magic      = 0x4c415744 // "DWAL"
	fixedBytes = 56         // the size of a header without its records

	blockBytesMin = 512
	blockBytesMax = 1 << 13
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(bytes []byte) uint32 { return crc32.Checksum(bytes, castagnoli) }

// A header describes a batch. It is stored twice, at the start and at the end of the batch, and the two copies never
// share a block. Each copy is followed by the batch's records, which the checksum also covers.
type header struct {
	checksum    uint32 // covers the rest of the header, and the records
	headerBytes uint32 // the size of the header with its records
	salt        uint64 // identifies this log, to tell its batches from those of other logs
	segment     uint32 // the segment in which the batch belongs
	offset      uint32 // the byte offset at which it belongs
	batchBytes  uint32 // the size of the batch with both headers and the bodies, in whole blocks
	bodyBytes   uint32
	previous    uint32 // the checksum of the previous batch's header
	records     uint32
	first       uint64 // the number of the batch's first write, or of the next write if it has none
	version     uint16
	blockShift  uint8 // log2 of the block size
}

// put encodes the header at the start of into, which must already hold the records after the fixed part.
func (h *header) put(into []byte) {
	order := binary.LittleEndian
	order.PutUint32(into[0:], magic)
	order.PutUint16(into[8:], newestVersion)
	into[10], into[11] = h.blockShift, 0
	order.PutUint32(into[12:], h.headerBytes)
	order.PutUint64(into[16:], h.salt)
	order.PutUint32(into[24:], h.segment)
	order.PutUint32(into[28:], h.offset)
	order.PutUint32(into[32:], h.batchBytes)
	order.PutUint32(into[36:], h.bodyBytes)
	order.PutUint32(into[40:], h.previous)
	order.PutUint32(into[44:], h.records)
	order.PutUint64(into[48:], h.first)
	h.checksum = checksum(into[8:h.headerBytes])
	order.PutUint32(into[4:], h.checksum)
}

// A headerStatus is the result of parsing a header.
type headerStatus uint8

const (
	noHeader headerStatus = iota
	otherVersion
	goodHeader
)

// parse reads a header, if the bytes begin with one, and its records.
func (h *header) parse(bytes []byte) (headerStatus, []byte) {
	order := binary.LittleEndian
	if len(bytes) < fixedBytes || order.Uint32(bytes) != magic {
		return noHeader, nil
	}
	h.headerBytes = order.Uint32(bytes[12:])
	if h.headerBytes < fixedBytes || uint64(h.headerBytes) > uint64(len(bytes)) {
		return noHeader, nil
	}
	h.checksum = order.Uint32(bytes[4:])
	if checksum(bytes[8:h.headerBytes]) != h.checksum {
		return noHeader, nil
	}
	h.version = order.Uint16(bytes[8:])
	if h.version < oldestVersion || h.version > newestVersion {
		return otherVersion, nil
	}
	h.blockShift = bytes[10]
	h.salt = order.Uint64(bytes[16:])
	h.segment, h.offset = order.Uint32(bytes[24:]), order.Uint32(bytes[28:])
	h.batchBytes, h.bodyBytes = order.Uint32(bytes[32:]), order.Uint32(bytes[36:])
	h.previous, h.records = order.Uint32(bytes[40:]), order.Uint32(bytes[44:])
	h.first = order.Uint64(bytes[48:])
	if !h.consistent() {
		return noHeader, nil
	}
	return goodHeader, bytes[fixedBytes:h.headerBytes]
}

// consistent reports whether the sizes agree with each other.
func (h *header) consistent() bool {
	block := uint64(1) << (h.blockShift & 31)
	return block >= blockBytesMin && block <= blockBytesMax && uint64(h.offset)%block == 0 &&
		uint64(h.batchBytes) == layout(uint64(h.headerBytes), uint64(h.bodyBytes), block)
}

// bodiesOffset returns the offset of the bodies from the start of the batch, and secondCopyOffset returns the offset of
// the header's second copy.
func (h *header) bodiesOffset() uint64 {
	return roundUp(uint64(h.headerBytes), uint64(1)<<h.blockShift)
}
func (h *header) secondCopyOffset() uint64 { return uint64(h.batchBytes) - h.bodiesOffset() }

// layout returns the size of a batch, which consists of the header, the bodies and the header's second copy. Each part
// has blocks of its own, so that a damaged copy can be rewritten without touching intact data.
func layout(headerBytes, bodyBytes, block uint64) uint64 {
	return 2*roundUp(headerBytes, block) + roundUp(bodyBytes, block)
}

func roundUp(n, to uint64) uint64 { return (n + to - 1) / to * to }
