package session

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/statemachine"
)

// The body of a snapshot has this layout, with little-endian numbers. The part before the wrapped state machine's
// snapshot is called the table.
//
//	4 bytes  the capacity in sessions
//	4 bytes  the length of a response's cell
//	4 bytes  the number of open sessions
//	         for each session, by increasing ID:
//	8 bytes    its ID
//	8 bytes    the index of its last command
//	8 bytes    the sequence number of its last command
//	4 bytes    the length of the response to that command
//	…          the response, beginning with its status
//	…        the wrapped state machine's snapshot
var format = statemachine.Format{Name: [4]byte{'s', 'e', 's', 's'}, Version: 1}

const (
	tableBytes = 12
	slotBytes  = 28
)

// SnapshotBytes returns the number of bytes that [Machine.Save] would write now.
func (m *Machine) SnapshotBytes() int { return m.bytesWith(m.wrapped) }

func (m *Machine) bytesWith(wrapped statemachine.State) int {
	return statemachine.FrameBytes + m.tableBytes() + wrapped.SnapshotBytes()
}

// tableBytes returns the length of the encoded table.
func (m *Machine) tableBytes() int {
	size := tableBytes + slotBytes*m.count
	for i := range m.slots[:m.count] {
		size += int(m.slots[i].length)
	}
	return size
}

// Save writes a snapshot of the sessions and the wrapped state machine to into, and returns its length. It returns 0 if
// into is too short, or if the wrapped state machine fails to save its state.
func (m *Machine) Save(into []byte) int { return m.saveWith(m.wrapped, into) }

func (m *Machine) saveWith(wrapped statemachine.State, into []byte) int {
	size := m.bytesWith(wrapped)
	body := format.Frame(into, size-statemachine.FrameBytes)
	if body == nil {
		return 0
	}
	at := m.putTable(body)
	if wrapped.Save(body[at:]) != len(body)-at {
		return 0
	}
	return format.Seal(into, len(body))
}

// putTable encodes the table at the start of body, and returns the table's length.
func (m *Machine) putTable(body []byte) int {
	binary.LittleEndian.PutUint32(body, uint32(len(m.slots)))
	binary.LittleEndian.PutUint32(body[4:], uint32(m.cell))
	binary.LittleEndian.PutUint32(body[8:], uint32(m.count))
	at := tableBytes
	for i := range m.slots[:m.count] {
		slot := &m.slots[i]
		binary.LittleEndian.PutUint64(body[at:], slot.id)
		binary.LittleEndian.PutUint64(body[at+8:], slot.used)
		binary.LittleEndian.PutUint64(body[at+16:], slot.sequence)
		binary.LittleEndian.PutUint32(body[at+24:], slot.length)
		at += slotBytes
		at += copy(body[at:], m.lastResponse(slot))
	}
	return at
}

// Load replaces the sessions and the wrapped state machine's state with a snapshot from [Machine.Save], and adopts the
// snapshot's capacity and response size. If those need more [Memory] than m has, Load returns
// [statemachine.WrongShape]. If the snapshot is rejected for any reason, the sessions are unchanged.
func (m *Machine) Load(from []byte) statemachine.Damage {
	body, damage := format.Open(from)
	if damage != statemachine.Intact {
		return damage
	}
	size, damage := m.checkTable(body)
	if damage != statemachine.Intact {
		return damage
	}
	damage = m.wrapped.Load(body[size:])
	if damage != statemachine.Intact {
		return damage
	}
	m.loadTable(body[:size])
	return statemachine.Intact
}

// checkTable verifies that body begins with a valid table that fits into m's memory, and returns the table's length.
func (m *Machine) checkTable(body []byte) (int, statemachine.Damage) {
	if len(body) < tableBytes {
		return 0, statemachine.Truncated
	}
	capacity, cell, count := binary.LittleEndian.Uint32(body), binary.LittleEndian.Uint32(body[4:]), binary.LittleEndian.Uint32(body[8:])
	switch {
	case cell == 0 || capacity == 0 || count > capacity:
		return 0, statemachine.Contradictory
	case uint64(capacity) > uint64(cap(m.slots)) || uint64(capacity)*uint64(cell) > uint64(len(m.responses)):
		return 0, statemachine.WrongShape
	}
	at, before := tableBytes, uint64(0)
	for range count {
		if len(body)-at < slotBytes {
			return 0, statemachine.Truncated
		}
		saved := body[at : at+slotBytes]
		id, used := binary.LittleEndian.Uint64(saved), binary.LittleEndian.Uint64(saved[8:])
		sequence, length := binary.LittleEndian.Uint64(saved[16:]), binary.LittleEndian.Uint32(saved[24:])
		at += slotBytes
		if id <= before || used < id || length > cell || (length == 0) != (sequence == 0) {
			return 0, statemachine.Contradictory
		}
		if uint64(len(body)-at) < uint64(length) {
			return 0, statemachine.Truncated
		}
		at += int(length)
		before = id
	}
	return at, statemachine.Intact
}

// loadTable loads a table that checkTable has accepted. It adopts the table's capacity, because all servers must evict
// the same sessions.
func (m *Machine) loadTable(table []byte) {
	m.slots = m.slots[:binary.LittleEndian.Uint32(table)]
	m.cell = int(binary.LittleEndian.Uint32(table[4:]))
	m.count = int(binary.LittleEndian.Uint32(table[8:]))
	m.latest = 0
	at := tableBytes
	for i := range m.slots {
		slot := &m.slots[i]
		*slot = TableEntry{cell: uint32(i)}
		if i >= m.count {
			continue
		}
		slot.id = binary.LittleEndian.Uint64(table[at:])
		slot.used = binary.LittleEndian.Uint64(table[at+8:])
		slot.sequence = binary.LittleEndian.Uint64(table[at+16:])
		slot.length = binary.LittleEndian.Uint32(table[at+24:])
		m.latest = max(m.latest, slot.used)
		at += slotBytes
		at += copy(m.lastResponse(slot), table[at:])
	}
}
