package trace

import (
	"encoding/binary"
	"fmt"
)

// A layout is the memory layout of a node in release 0.6.0, whose journals (format version 1)
// hold raw copies of it. It never changes.
type layout struct {
	members, runs, marks, inflight, writes int // the capacities
	size                                   int // of a node
	align                                  int // of a word of 64 bits
	order                                  binary.ByteOrder
}

// layoutOf is the layout that a journal's header describes.
func layoutOf(text string) (*layout, error) {
	var size, align int
	var endian string
	if _, err := fmt.Sscanf(text, "%d bytes, words aligned to %d, %s", &size, &align, &endian); err != nil || align != 4 && align != 8 {
		return nil, fmt.Errorf("not a memory layout of a node")
	}
	for _, l := range [...]layout{
		{members: 16, runs: 256, marks: 256, inflight: 16, writes: 16}, // servers
		{members: 7, runs: 64, marks: 8, inflight: 3, writes: 3},       // boards
	} {
		l.align, l.order = align, binary.LittleEndian
		if endian == "big-endian" {
			l.order = binary.BigEndian
		}
		l.size = l.measure()
		if l.size == size {
			return &l, nil
		}
	}
	return nil, fmt.Errorf("no node of release 0.6.0 has %d bytes", size)
}

// read decodes a copy of a node's memory: alternating runs of zeros and of literal bytes.
func (l *layout) read(r *blockReader) (*nodeState, bool) {
	all := make([]byte, l.size)
	rest := all
	for len(r.rest) > 0 {
		zeros, others := r.number(), r.bytes()
		if zeros > uint64(len(rest)) || uint64(len(others)) > uint64(len(rest))-zeros {
			return nil, false
		}
		rest = rest[zeros:]
		rest = rest[copy(rest, others):]
	}
	return l.translate(all), len(rest) == 0 && !r.bad
}

// measure returns the size of a node.
func (l *layout) measure() int {
	m := nodeMemory{layout: l, into: newNodeState()}
	m.node()
	return m.at
}

// translate reads the memory of a node.
func (l *layout) translate(bytes []byte) *nodeState {
	m := nodeMemory{layout: l, bytes: bytes, into: newNodeState()}
	m.node()
	return m.into
}

// A nodeMemory walks the memory of a node, field by field.
type nodeMemory struct {
	*layout
	bytes []byte // none where only the size is wanted
	at    int
	into  *nodeState
}

// next skips padding and reads a number of size bytes.
func (m *nodeMemory) next(size int) uint64 {
	m.pad(min(size, m.align))
	m.at += size
	if m.bytes == nil {
		return 0
	}
	switch from := m.bytes[m.at-size:]; size {
	case 1:
		return uint64(from[0])
	case 2:
		return uint64(m.order.Uint16(from))
	case 4:
		return uint64(m.order.Uint32(from))
	default:
		return m.order.Uint64(from)
	}
}

func (m *nodeMemory) pad(to int) { m.at = (m.at + to - 1) / to * to }

// fields reads one number into each of the given fields.
func (m *nodeMemory) fields(size, element int, fields ...int) {
	for _, field := range fields {
		m.into.set(field, element, m.next(size))
	}
}

// member reads a member and stores it as one number.
func (m *nodeMemory) member(field, element int) {
	id := m.next(4)
	m.into.set(field, element, id|m.next(4)<<32)
}

// ring reads the arrays of a ring buffer into consecutive fields.
func (m *nodeMemory) ring(field, element, head, count, length int, sizes ...int) {
	m.into.set(field, element, uint64(count))
	for i, size := range sizes {
		for at := range length {
			if value, place := m.next(size), (at+length-head%length)%length; place < count {
				m.into.set(field+1+i, element<<8|place, value)
			}
		}
	}
}

func (m *nodeMemory) configuration(first int) {
	for slot := range m.members {
		m.member(first+3, slot)
	}
	m.fields(2, 0, first, first+1, first+2)
	m.pad(4)
}

func (m *nodeMemory) snapshot(first int) {
	m.fields(8, 0, first, first+2, first+3, first+4, first+1)
	m.configuration(first + 5)
	m.pad(m.align)
}

// node reads the whole node.
func (m *nodeMemory) node() {
	m.fields(8, 0, 80, 81) // settings
	m.fields(4, 0, 0, 1, 2, 3, 4)
	m.fields(1, 0, 96)
	m.fields(4, 0, 5)
	m.pad(m.align)
	m.fields(8, 0, 32)
	for field := range 3 {
		m.member(112+field, 0)
	}
	m.fields(8, 0, 88, 16)
	m.fields(1, 0, 92, 93, 97, 98)
	m.fields(2, 0, 64, 65, 66)
	m.fields(8, 0, 17, 89, 18) // log metadata
	count := m.next(4)
	m.next(4)
	m.ring(160, 0, 0, int(count), m.runs, 8, 8)
	m.fields(8, 0, 19)
	m.fields(4, 0, 6, 7)
	head, count := m.next(4), m.next(4)
	m.ring(163, 0, int(head), int(count), m.marks, 8, 4)
	m.pad(m.align)
	m.fields(8, 0, 20)
	head, count = m.next(4), m.next(4)
	m.ring(166, 0, int(head), int(count), m.writes, 8, 8)
	m.fields(8, 0, 24) // configurations and snapshots
	m.configuration(128)
	m.pad(m.align)
	m.fields(8, 0, 25)
	m.configuration(132)
	m.pad(m.align)
	m.snapshot(136)
	m.fields(8, 0, 33, 21)
	m.snapshot(148)
	m.member(116, 0)
	m.fields(8, 0, 34)
	m.fields(1, 0, 99, 100)
	m.fields(2, 0, 94)
	m.next(4)
	m.leader()
	m.clocks()
}

// leader reads the leader's state, and a follower's requests to the leader.
func (m *nodeMemory) leader() {
	m.fields(8, 0, 22)
	m.member(115, 0)
	m.fields(2, 0, 67, 68, 69, 70, 71)
	m.fields(1, 0, 101, 102, 103)
	m.at += 3
	m.fields(8, 0, 35)
	m.fields(1, 0, 104, 105, 106)
	m.at += 5
	m.fields(8, 0, 23)
	for slot := range m.members {
		m.member(192, slot)
		m.fields(8, slot, 193, 194, 195, 196)
		m.fields(1, slot, 199, 200, 201, 202)
		head, count := m.next(1), m.next(1)
		m.fields(2, slot, 198)
		m.fields(4, slot, 197)
		m.ring(208, slot, int(head), int(count), m.inflight, 4, 8)
	}
}

// clocks reads the monotonic counters and instants.
func (m *nodeMemory) clocks() {
	m.fields(8, 0, 36, 37, 38, 39, 40, 41, 42)
	for _, field := range [...]int{176, 177, 178, 179} {
		for slot := range m.members {
			m.fields(8, slot, field)
		}
	}
	m.fields(8, 0, 48, 49, 50, 51, 52, 53, 54, 55, 82, 56, 57)
	for _, field := range [...]int{181, 180} {
		for slot := range m.members {
			m.fields(8, slot, field)
		}
	}
}
