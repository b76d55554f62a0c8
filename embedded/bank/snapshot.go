package bank

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/statemachine"
)

// The body of a snapshot:
//
//	2 bytes  the relays, little endian, a bit each
//	1 byte   how many values there are
//	         for each, by rising name:
//	1 byte     length of the name
//	…          the name
//	1 byte     length of the value
//	…          the value
//	…        the registers' snapshot
var format = statemachine.Format{Name: [4]byte{'b', 'a', 'n', 'k'}, Version: 1}

const (
	headBytes     = 3
	registerBytes = statemachine.FrameBytes + 8*register.Registers

	// SnapshotBytesMax is the most that Save writes.
	SnapshotBytesMax = statemachine.FrameBytes + headBytes + Values*(2+NameBytes+ValueBytes) + registerBytes
)

// SnapshotBytes implements [statemachine.Machine].
func (m *Machine) SnapshotBytes() int { return statemachine.FrameBytes + m.bodyBytes() }

func (m *Machine) bodyBytes() int {
	size := headBytes + registerBytes
	for i := range m.values[:m.count] {
		size += 2 + int(m.values[i].nameLength) + int(m.values[i].length)
	}
	return size
}

// Save implements [statemachine.Machine].
func (m *Machine) Save(into []byte) int {
	body := format.Frame(into, m.bodyBytes())
	if body == nil {
		return 0
	}
	binary.LittleEndian.PutUint16(body, m.relays)
	body[2] = byte(m.count)
	at := headBytes
	for i := range m.values[:m.count] {
		v := &m.values[i]
		body[at] = v.nameLength
		at += 1 + copy(body[at+1:], v.named())
		body[at] = v.length
		at += 1 + copy(body[at+1:], v.held())
	}
	if m.registers.Save(body[at:]) != len(body)-at {
		return 0
	}
	return format.Seal(into, len(body))
}

// Load implements [statemachine.Machine].
func (m *Machine) Load(from []byte) statemachine.Damage {
	body, damage := format.Open(from)
	if damage != statemachine.Intact {
		return damage
	}
	if len(body) < headBytes+registerBytes {
		return statemachine.Truncated
	}
	registers := body[len(body)-registerBytes:]
	body = body[:len(body)-registerBytes]
	damage = check(body)
	if damage != statemachine.Intact {
		return damage
	}
	damage = m.registers.Load(registers)
	if damage != statemachine.Intact {
		return damage
	}
	m.relays = binary.LittleEndian.Uint16(body)
	m.count = int(body[2])
	rest := body[headBytes:]
	for i := range m.values {
		v := &m.values[i]
		*v = value{}
		if i < m.count {
			v.nameLength = uint8(copy(v.name[:], rest[1:1+rest[0]]))
			rest = rest[1+rest[0]:]
			v.length = uint8(copy(v.bytes[:], rest[1:1+rest[0]]))
			rest = rest[1+rest[0]:]
		}
	}
	return statemachine.Intact
}

// check validates the relays and values of a snapshot.
func check(body []byte) statemachine.Damage {
	if body[2] > Values {
		return statemachine.Contradictory
	}
	rest := body[headBytes:]
	var before []byte
	for range body[2] {
		name, behind := cut(rest)
		held, left := cut(behind)
		switch {
		case behind == nil || left == nil:
			return statemachine.Truncated
		case len(name) > NameBytes || len(held) > ValueBytes || compare(before, name) >= 0:
			return statemachine.Contradictory
		}
		before, rest = name, left
	}
	if len(rest) > 0 {
		return statemachine.Truncated
	}
	return statemachine.Intact
}

// cut splits off a length-prefixed field. rest is nil if the input is too
// short.
func cut(from []byte) (bytes, rest []byte) {
	if len(from) == 0 || len(from)-1 < int(from[0]) {
		return nil, nil
	}
	end := 1 + int(from[0])
	return from[1:end], from[end:]
}
