// Package packet implements the serial protocol between a host and a board that run in lock-step. The two sides take
// turns sending a message, which consists of numbers and byte strings. Messages are split into packets with a
// running checksum, which detects a lost byte or a lost packet. The package never allocates.
package packet

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/wire"
)

const (
	contentsMax   = 240
	checksumBytes = 4
	packetMax     = 1 + contentsMax + checksumBytes // the first byte is more or last

	more, last = 1, 2 // packets follow, or none
)

// A Line takes bytes to the other end.
type Line interface{ Write([]byte) }

// A Writer encodes messages. The zero value is ready for a new connection.
type Writer struct {
	sum     uint32
	length  int
	packet  [packetMax]byte
	stuffed [packetMax + 3]byte
}

// Number writes a varint: seven bits per byte, lowest first.
func (w *Writer) Number(l Line, n uint64) {
	for ; n > 0x7f; n >>= 7 {
		w.put(l, byte(n)|0x80)
	}
	w.put(l, byte(n))
}

// Bytes writes a length-prefixed byte string.
func (w *Writer) Bytes(l Line, bytes []byte) {
	w.Number(l, uint64(len(bytes)))
	for _, b := range bytes {
		w.put(l, b)
	}
}

// Member writes a member's ID and incarnation.
func (w *Writer) Member(l Line, m raft.Member) {
	w.Number(l, uint64(m.ID))
	w.Number(l, uint64(m.Incarnation))
}

// Configuration writes a configuration.
func (w *Writer) Configuration(l Line, c *raft.Configuration) {
	w.Number(l, uint64(c.Voters))
	w.Number(l, uint64(c.Outgoing))
	w.Number(l, uint64(c.Learners))
	for i := range c.Members {
		w.Member(l, c.Members[i])
	}
}

// End completes the message. It is then the other side's turn.
func (w *Writer) End(l Line) { w.send(l, last) }

func (w *Writer) put(l Line, b byte) {
	if w.length == contentsMax {
		w.send(l, more)
	}
	w.packet[1+w.length] = b
	w.length++
}

func (w *Writer) send(l Line, mark byte) {
	w.packet[0] = mark
	end := 1 + w.length
	w.sum = statemachine.Checksum(w.sum, w.packet[:end])
	binary.LittleEndian.PutUint32(w.packet[end:], w.sum)
	l.Write(w.stuffed[:wire.EncodeSerial(w.packet[:end+checksumBytes], w.stuffed[:])])
	w.length = 0
}

// A Listener reassembles messages from packets. The zero value with a Buffer
// is ready for a new connection.
type Listener struct {
	// Buffer must fit the longest message.
	Buffer []byte

	sum    uint32
	length int
	line   wire.SerialDecoder
	packet [packetMax]byte
}

// Heard is the state of the message being received.
type Heard uint8

// The states of a message.
const (
	Pending Heard = iota // incomplete
	Whole                // complete: call Contents
	Damaged              // corrupt or too long; later messages cannot be decoded either
)

// Take consumes one received byte.
func (h *Listener) Take(b byte) Heard {
	h.line.Buffer = h.packet[:]
	packet := h.line.Take(b)
	if packet == nil {
		if b == 0 {
			return Damaged
		}
		return Pending
	}
	end := len(packet) - checksumBytes
	if end < 1 || end-1 > len(h.Buffer)-h.length {
		return Damaged
	}
	h.sum = statemachine.Checksum(h.sum, packet[:end])
	if h.sum != binary.LittleEndian.Uint32(packet[end:]) {
		return Damaged
	}
	h.length += copy(h.Buffer[h.length:], packet[1:end])
	if packet[0] == more {
		return Pending
	}
	return Whole
}

// Contents returns the complete message. It is valid until the next Take.
func (h *Listener) Contents() Reader {
	contents := h.Buffer[:h.length]
	h.length = 0
	return Reader{rest: contents}
}

// A Reader decodes a message's fields in order.
type Reader struct {
	rest []byte
	bad  bool
}

// More reports whether there is more to read.
func (r *Reader) More() bool { return len(r.rest) > 0 }

// Bad reports whether more was read than there is.
func (r *Reader) Bad() bool { return r.bad }

// Number reads a number; 0 if there is none.
func (r *Reader) Number() uint64 {
	n := uint64(0)
	for shift := 0; shift < 64 && len(r.rest) > 0; shift += 7 {
		b := r.rest[0]
		r.rest = r.rest[1:]
		n |= uint64(b&0x7f) << shift
		if b < 0x80 {
			return n
		}
	}
	r.bad = true
	return 0
}

// Bytes reads a byte string, which aliases the message.
func (r *Reader) Bytes() []byte {
	n := r.Number()
	if n > uint64(len(r.rest)) {
		r.bad, r.rest = true, nil
		return nil
	}
	bytes := r.rest[:n:n]
	r.rest = r.rest[n:]
	return bytes
}

// Member reads a member.
func (r *Reader) Member() raft.Member {
	id := r.Number()
	return raft.Member{ID: raft.ID(id), Incarnation: uint32(r.Number())}
}

// Configuration reads a configuration.
func (r *Reader) Configuration(into *raft.Configuration) {
	into.Voters, into.Outgoing, into.Learners = raft.MemberSet(r.Number()), raft.MemberSet(r.Number()), raft.MemberSet(r.Number())
	for i := range into.Members {
		into.Members[i] = r.Member()
	}
}
