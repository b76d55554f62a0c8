package peers

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/raft"
)

// A TracedEntry is the frame by which a leader names a sampled command. Its numbers are little endian.
//
//	0  'T', 1, and the length in three bytes, as frames of package wire have it
//	5  index, term
//	21 trace, parent
type TracedEntry struct {
	Index  raft.Index
	Term   raft.Term
	Trace  [16]byte
	Parent [8]byte
}

// The first byte and the length of the frame.
const (
	tracedMagic      = 'T'
	TracedFrameBytes = 45
)

// Encode fills a frame.
func (e *TracedEntry) Encode(into []byte) {
	into[0], into[1] = tracedMagic, 1
	into[2], into[3], into[4] = TracedFrameBytes, 0, 0
	binary.LittleEndian.PutUint64(into[5:], uint64(e.Index))
	binary.LittleEndian.PutUint64(into[13:], uint64(e.Term))
	copy(into[21:], e.Trace[:])
	copy(into[37:], e.Parent[:])
}

// DecodeTracedEntry returns nil if the frame is of another kind.
func DecodeTracedEntry(frame []byte) *TracedEntry {
	if len(frame) != TracedFrameBytes || frame[0] != tracedMagic {
		return nil
	}
	return &TracedEntry{
		Index: raft.Index(binary.LittleEndian.Uint64(frame[5:])), Term: raft.Term(binary.LittleEndian.Uint64(frame[13:])),
		Trace: [16]byte(frame[21:]), Parent: [8]byte(frame[37:]),
	}
}
