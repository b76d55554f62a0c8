// Package record encodes a node's inputs together with a hash of their effects. It writes small pieces and needs no
// heap, so that boards can make recordings too. Package trace assembles the pieces into a journal and replays the
// journal.
package record

import (
	"cmp"
	"encoding/binary"

	"github.com/driftless-raft/driftless/raft"
)

// A Kind says what a piece holds.
type Kind uint8

// The kinds of pieces.
const (
	// NodeStarted begins a segment with a node that has just started. The piece holds the first part of
	// the node's state.
	NodeStarted Kind = iota
	// Continued begins a segment that continues the previous one.
	Continued
	// MoreState holds a further part of the node's state.
	MoreState
	// Step holds an input, its time, and a hash of its effects.
	Step
)

// A Sink receives the pieces, such as for a file or a serial line. A piece is valid until Record
// returns.
type Sink interface {
	Record(kind Kind, piece []byte)
}

// stepBytes bounds the encoded size of an input and its effects.
const stepBytes = 512 + 200*raft.MaxMembers

// A Recorder encodes the state and the inputs of one node, and passes the pieces to a [Sink]. Call [Recorder.Started]
// when the driver has started, and [Recorder.Stepped] for every step. The zero value is ready for use.
type Recorder struct {
	last  raft.Instant
	step  codec
	state stateWriter
	into  [stepBytes]byte
}

// Started begins a segment with a node that has just started.
func (r *Recorder) Started(n *raft.Node, sink Sink) { r.segment(n, NodeStarted, sink) }

// Continue begins a segment with a running node, so that a replay can start there.
func (r *Recorder) Continue(n *raft.Node, sink Sink) { r.segment(n, Continued, sink) }

// segment records a node's state as pairs of a key (field + 256*element) and a value. Zero values
// are omitted, except for element 0, which marks the field as known.
func (r *Recorder) segment(n *raft.Node, kind Kind, sink Sink) {
	r.last = 0
	r.state = stateWriter{codec: codec{into: r.into[:0]}, kind: kind, sink: sink}
	n.Fields(&r.state)
	r.state.flush()
}

// pieceMax is how many bytes of a node's state a piece has at most.
const pieceMax = 128

// pairMax is how many bytes a field takes at most.
const pairMax = 3 + 10

// A stateWriter encodes the fields that it visits.
type stateWriter struct {
	codec
	kind Kind // of the next piece
	sink Sink
}

// Visit implements [raft.Visitor].
func (w *stateWriter) Visit(field, element int, value uint64) uint64 {
	if value != 0 || element == 0 {
		if len(w.into)+pairMax > pieceMax {
			w.flush()
		}
		w.put(uint64(field | element<<8))
		w.put(value)
	}
	return value
}

func (w *stateWriter) flush() {
	w.sink.Record(w.kind, w.into)
	w.into, w.kind = w.into[:0], MoreState
}

// Stepped records a step: the nanoseconds since the one before, the input, and a hash of
// the effects.
func (r *Recorder) Stepped(now raft.Instant, in *raft.Input, out *raft.Effects, sink Sink) {
	c := &r.step
	c.into, c.bad = r.into[:0], false
	c.put(uint64(now - r.last))
	r.last = now
	c.input(in)
	end := len(c.into)
	c.effects(out)
	if c.bad {
		panic("a step is longer than stepBytes")
	}
	sum := hash(c.into[end:])
	c.into = c.into[:end+hashBytes]
	binary.LittleEndian.PutUint64(c.into[end:], sum)
	sink.Record(Step, c.into)
}

// A Reader decodes the steps that a [Recorder] has encoded.
type Reader struct {
	// Members is raft.MaxMembers as it was where the steps were recorded; 0 if it is the
	// same here.
	Members int
	step    codec
}

// Step decodes a step and returns the remaining bytes, or false if the bytes are invalid. in must
// be zero before the call.
func (r *Reader) Step(from []byte, since *raft.Duration, in *raft.Input, effects *uint64) (rest []byte, ok bool) {
	c := &r.step
	*c = codec{from: from, reading: true, members: cmp.Or(r.Members, raft.MaxMembers)}
	number(c, since)
	c.input(in)
	if c.bad || len(c.from) < hashBytes {
		return nil, false
	}
	*effects = binary.LittleEndian.Uint64(c.from)
	return c.from[hashBytes:], true
}

// Hash returns the hash of effects that a recorded step holds.
func (r *Recorder) Hash(out *raft.Effects) uint64 {
	c := &r.step
	c.into, c.bad = r.into[:0], false
	c.effects(out)
	return hash(c.into)
}

const hashBytes = 8

// hash is the CRC-64 (ISO) of bytes. The tables of hash/crc64 are made at run time, on a heap, and take 2 KiB each. But
// this polynomial, x^64 + x^4 + x^3 + x + 1, has so few terms that a few shifts give the table's entry for a byte.
func hash(bytes []byte) uint64 {
	crc := ^uint64(0)
	for _, b := range bytes {
		low := uint32(byte(crc) ^ b)
		crc = crc>>8 ^ uint64(low^low<<1^low<<3^low<<4)<<52
	}
	return ^crc
}
