package nor

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/internal/checksum"
	"github.com/driftless-raft/driftless/raft"
)

// The kinds of records.
const (
	sectorRecord        uint8 = iota + 1 // starts a sector; its body is that of a stateRecord
	stateRecord                          // all metadata: see contents
	hardStateRecord                      // its body is the vote
	pieceRecord                          // a piece of a snapshot
	emptyRecord                          // a no-op write, or user data, which has no write number
	entryRecord                          // the first of three kinds, one for each raft.EntryKind
	entryRecordsEnd     = entryRecord + 3
	configurationRecord = entryRecordsEnd - 1

	// endsWrite flags the last record of a numbered write.
	endsWrite = 1 << 7
	// relocated flags a record that was copied to free its sector.
	relocated = 1 << 6
	flags     = endsWrite | relocated
)

const (
	headerBytes = 32
	checksumAt  = headerBytes - 4 // offset of the header's own checksum
	sizeMask    = 1<<24 - 1       // the size shares a word with the kind
	stageBytes  = 64
)

// A header precedes the body of each record. The package comment has
// the format.
type header struct {
	ordinal uint32 // records are numbered without a gap
	kind    uint8
	size    uint32 // the body's size in bytes, below 1<<24
	sum     uint32 // the body's checksum
	index   uint64
	term    uint64
}

// complete reports whether the record ends a write or holds user data. A commit
// mark follows such a record.
func (h *header) complete() bool { return h.kind&endsWrite != 0 || h.kind == emptyRecord }

// recordBytes returns the flash space of a record with the given body size, in
// whole blocks. The last block is for the commit mark.
func (l *Log) recordBytes(size uint32) uint32 {
	return headerBytes + (size+2*l.blockBytes-1)&^(l.blockBytes-1)
}

// encodeHeader encodes a header into l.raw.
func (l *Log) encodeHeader(h *header, at uint32) {
	c := codec{bytes: l.raw[:]}
	c.header(h)
	sum := l.headerChecksum(at)
	c.u32(&sum)
}

// header encodes or decodes a header, except for its checksum.
func (c *codec) header(h *header) {
	word := h.size | uint32(h.kind)<<24
	c.u32(&h.ordinal)
	c.u32(&word)
	c.u32(&h.sum)
	c.u64(&h.index)
	c.u64(&h.term)
	h.size, h.kind = word&sizeMask, uint8(word>>24)
}

// headerChecksum covers l.raw and its flash address, so that a copy of a
// header inside an entry's data is never mistaken for a record.
func (l *Log) headerChecksum(at uint32) uint32 {
	binary.LittleEndian.PutUint32(l.raw[checksumAt:], at)
	return checksum.CRC32C(0, l.raw[:])
}

// readHeader reads the header at an address and reports whether it is valid.
// Set correct where a record must exist, to correct a single flipped bit.
func (l *Log) readHeader(at uint32, correct bool, h *header) bool {
	if !l.load(l.raw[:], at) {
		return false
	}
	raw := l.raw[:]
	want := binary.LittleEndian.Uint32(raw[checksumAt:])
	if got := l.headerChecksum(at); got != want {
		if !correct {
			return false
		}
		switch bit, found := checksum.FindFlippedBit(headerBytes, got, want); {
		case !found:
			return false
		case bit < 8*checksumAt:
			raw[bit/8] ^= 1 << (bit % 8)
		case bit < 8*headerBytes:
			return false // the address is not stored, so it cannot be the flipped bit
		}
	}
	c := codec{bytes: raw, reading: true}
	c.header(h)
	return true
}

// readBody reads a record's body from offset skip, as far as it fits. It
// corrects one flipped bit, and returns false if there are more.
func (l *Log) readBody(at uint32, h *header, skip uint32, into []byte) bool {
	bit, found := checksum.FindFlippedBit(h.size, l.copyBody(at, h.size, skip, into), h.sum)
	if wrong := bit / 8; found && skip <= wrong && wrong < min(skip+uint32(len(into)), h.size) {
		into[wrong-skip] ^= 1 << (bit % 8)
	}
	return found
}

// copyBody copies a record's body from offset skip, through l.stage, and returns
// the checksum of the whole body.
func (l *Log) copyBody(at, size, skip uint32, into []byte) uint32 {
	sum, end := uint32(0), skip+uint32(len(into))
	for done := uint32(0); done < size; {
		piece := l.stage[:min(stageBytes, size-done)]
		l.load(piece, at+headerBytes+done)
		sum = checksum.CRC32C(sum, piece)
		next := done + uint32(len(piece))
		if from, to := max(done, skip), min(next, end); from < to {
			copy(into[from-skip:], piece[from-done:to-done])
		}
		done = next
	}
	return sum
}

// load reads from the flash. A read error fails the log, because its state is
// then unknown.
func (l *Log) load(into []byte, at uint32) bool {
	if _, err := l.device.ReadAt(into, int64(at)); err != nil {
		l.failure = raft.StorageFailed
		return false
	}
	return true
}

// program writes the first size bytes of l.stage, padded to whole blocks with
// ones.
func (l *Log) program(size, at uint32) bool {
	whole := (size + l.blockBytes - 1) &^ (l.blockBytes - 1)
	for i := size; i < whole; i++ {
		l.stage[i] = 0xff
	}
	_, err := l.device.WriteAt(l.stage[:whole], int64(at))
	return err == nil
}

// programCommitMark programs a commit mark and reports whether it reads back. The mark
// proves that the preceding record is complete, even if it is the last: a
// power failure leaves unstable bits only in the block that was being
// programmed.
func (l *Log) programCommitMark(at uint32) bool {
	l.stage[0] = 0
	return l.program(1, at) && l.hasCommitMark(at)
}

// hasCommitMark reports whether a commit mark is present. One flipped bit does not
// count.
func (l *Log) hasCommitMark(at uint32) bool {
	l.load(l.stage[:1], at)
	programmed := ^l.stage[0]
	return programmed&(programmed-1) != 0
}

// put programs a record and verifies it. The body goes first, so a valid
// header proves that the body was complete. If from is not 0, the body is
// copied from the record at that address.
func (l *Log) put(at uint32, h *header, body []byte, from uint32) bool {
	return l.putBody(at, h, body, from) && l.putHeader(at, h)
}

func (l *Log) putBody(at uint32, h *header, body []byte, from uint32) bool {
	sum := uint32(0)
	for done := uint32(0); done < h.size; {
		size := min(stageBytes, h.size-done)
		if from == 0 {
			copy(l.stage[:size], body[done:])
		} else if !l.load(l.stage[:size], from+headerBytes+done) {
			return false
		}
		sum = checksum.CRC32C(sum, l.stage[:size])
		if !l.program(size, at+headerBytes+done) {
			return false
		}
		done += size
	}
	if from == 0 {
		h.sum = sum // a copy keeps its checksum, because its body may be corrupt
	}
	return l.copyBody(at, h.size, 0, nil) == sum
}

func (l *Log) putHeader(at uint32, h *header) bool {
	l.encodeHeader(h, at)
	copy(l.stage[:], l.raw[:])
	return l.program(headerBytes, at) && l.readHeader(at, false, &l.scratch)
}
