package peers

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/raft"
)

// A TracedEntry tells a follower that the command in an entry was sampled for distributed tracing, so that the follower
// can add its own spans to the trace. The leader sends it as a frame, whose numbers are little endian:
//
//	0  'T', 1, and the length in three bytes, as frames of package wire have it
//	5  index, term
//	21 trace, parent
type TracedEntry struct {
	// Index and Term identify the entry.
	Index raft.Index
	Term  raft.Term
	// Trace is the ID of the trace, and Parent is the ID of the parent span.
	Trace  [16]byte
	Parent [8]byte
}

// A TracedEntry's frame begins with tracedMagic, and is TracedFrameBytes long.
const (
	tracedMagic      = 'T'
	TracedFrameBytes = 45
)

// Encode writes the frame to into, which must be at least [TracedFrameBytes] long.
func (e *TracedEntry) Encode(into []byte) {
	into[0], into[1] = tracedMagic, 1
	into[2], into[3], into[4] = TracedFrameBytes, 0, 0
	binary.LittleEndian.PutUint64(into[5:], uint64(e.Index))
	binary.LittleEndian.PutUint64(into[13:], uint64(e.Term))
	copy(into[21:], e.Trace[:])
	copy(into[37:], e.Parent[:])
}

// DecodeTracedEntry decodes the frame of a TracedEntry. It returns nil if the frame is of another kind.
func DecodeTracedEntry(frame []byte) *TracedEntry {
	if len(frame) != TracedFrameBytes || frame[0] != tracedMagic {
		return nil
	}
	return &TracedEntry{
		Index: raft.Index(binary.LittleEndian.Uint64(frame[5:])), Term: raft.Term(binary.LittleEndian.Uint64(frame[13:])),
		Trace: [16]byte(frame[21:]), Parent: [8]byte(frame[37:]),
	}
}
