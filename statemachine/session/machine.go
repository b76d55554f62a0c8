package session

import (
	"encoding/binary"
	"slices"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A TableEntry is the memory for one session in [Memory.Slots]. The caller only allocates it, and [Machine.Format]
// initializes it.
type TableEntry struct {
	// id is the index of the entry that opened the session, unless Machine.latest was higher.
	id uint64
	// used is the index of the session's last command. The session with the lowest value is evicted first.
	used uint64
	// sequence is the sequence number of the session's last command, or 0 before the first command.
	sequence uint64
	// length is the length of the last response, including its status.
	length uint32
	// cell is the number of the cell in Machine.responses that holds the last response.
	cell uint32
}

// Memory holds the buffers of a [Machine]. The caller provides them, so that the Machine needs no heap. After
// [Machine.Format], the buffers belong to the Machine. Give them the same lengths on all servers.
type Memory struct {
	// Slots has one element for each session that can be open at the same time, and needs at least one element. A
	// Machine that loads a snapshot adopts the capacity of the Machine that saved the snapshot.
	Slots []TableEntry
	// Responses stores the last response of each session, and is divided evenly among the sessions. Its length should
	// be len(Slots) times the [CellBytes] of the longest response. A longer response is replaced with [TooLong].
	Responses []byte
}

// CellBytes returns how many bytes of [Memory.Responses] each session needs, if the wrapped state machine's responses
// are at most response bytes long.
func CellBytes(response int) int { return 1 + response }

// A Machine wraps a state machine and adds a table of sessions, so that a retried command is executed at most once. It
// implements [statemachine.Machine] and [statemachine.Freezer]. Call [Machine.Format] before any other method. A
// Machine is not safe for concurrent use.
//
// Package service has its own sessions, so you need a Machine only with package server or on a board. See
// statemachine/README.md for how the wrapper affects optional interfaces.
type Machine struct {
	wrapped statemachine.Machine
	// slots has an element for each session that may be open. The first count elements are in use, sorted by ID.
	slots     []TableEntry
	count     int
	responses []byte
	// cell is the length of a cell, which is the part of responses that belongs to one session.
	cell   int
	answer [openedBytes]byte
	// latest is the highest TableEntry.used so far. It replaces any lower index, which occurs when a new cluster starts
	// from the snapshot of another cluster. Otherwise an ID could be assigned twice, and a table whose IDs don't
	// increase can be neither searched nor loaded.
	latest uint64
}

// Format initializes m with no open sessions. The state machine wrapped must be in its initial state. From then on,
// both wrapped and the buffers in memory belong to m.
//
// Format returns false and changes nothing if [Memory.Slots] is empty, or if [Memory.Responses] has less than one byte
// for each slot.
func (m *Machine) Format(memory *Memory, wrapped statemachine.Machine) bool {
	if len(memory.Slots) == 0 || len(memory.Responses) < len(memory.Slots) {
		return false
	}
	m.wrapped, m.latest = wrapped, 0
	m.slots, m.count = slices.Clip(memory.Slots), 0
	m.cell = len(memory.Responses) / len(memory.Slots)
	m.responses = memory.Responses
	for i := range m.slots {
		m.slots[i] = TableEntry{cell: uint32(i)}
	}
	return true
}

// Apply executes a command from [PutOpen] or [PutCommand], and returns a response for [ParseResponse], which is valid
// until the next call.
//
// Apply passes a command to the wrapped state machine only if its sequence number is higher than that of the session's
// last command. A command with the same number is a duplicate, and gets the stored response (§6.3 of the Raft
// dissertation). A command with a lower number gets [StaleSequence].
func (m *Machine) Apply(index raft.Index, command []byte) []byte {
	if len(command) == OpenBytes && command[0] == openSession {
		return m.open(m.nextID(index))
	}
	id, sequence, wrapped, ok := ParseCommand(command)
	if !ok || sequence == 0 {
		return m.refuse(Malformed)
	}
	at, found := m.find(id)
	if !found {
		return m.refuse(Ended)
	}
	slot := &m.slots[at]
	m.latest = max(m.latest, uint64(index))
	slot.used = m.latest
	switch {
	case sequence < slot.sequence:
		return m.refuse(StaleSequence)
	case sequence > slot.sequence:
		m.perform(slot, index, sequence, wrapped)
	}
	return m.lastResponse(slot)
}

// perform executes a command in the wrapped state machine, and stores the response for duplicates.
func (m *Machine) perform(slot *TableEntry, index raft.Index, sequence uint64, wrapped []byte) {
	response := m.wrapped.Apply(index, wrapped)
	cell := m.cellOf(slot)
	slot.sequence = sequence
	if CellBytes(len(response)) > len(cell) {
		cell[0], slot.length = byte(TooLong), 1
		return
	}
	cell[0] = byte(Done)
	slot.length = uint32(1 + copy(cell[1:], response))
}

// nextID returns the ID for a new session. The ID is the entry's index, unless the table has seen higher indexes.
func (m *Machine) nextID(index raft.Index) uint64 {
	m.latest = max(m.latest, uint64(index))
	if m.count > 0 && m.slots[m.count-1].id == m.latest {
		m.latest++
	}
	return m.latest
}

// open opens a session whose ID is index. If the table is full, open first evicts the session whose last command is the
// oldest in the log.
func (m *Machine) open(index uint64) []byte {
	at := m.count
	if m.count == len(m.slots) {
		oldest := 0
		for i := range m.slots {
			if m.slots[i].used < m.slots[oldest].used {
				oldest = i
			}
		}
		cell := m.slots[oldest].cell
		at = m.count - 1
		copy(m.slots[oldest:at], m.slots[oldest+1:])
		m.slots[at].cell = cell
	} else {
		m.count++
	}
	m.slots[at] = TableEntry{id: index, used: index, cell: m.slots[at].cell}
	m.answer[0] = byte(Opened)
	binary.LittleEndian.PutUint64(m.answer[1:], index)
	return m.answer[:]
}

// find returns the position of a session in slots, and whether the session is open. A binary search works because each
// new session is appended, and has a higher ID than all others.
func (m *Machine) find(id uint64) (int, bool) {
	low, high := 0, m.count
	for low < high {
		middle := (low + high) / 2
		if m.slots[middle].id < id {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low, low < m.count && m.slots[low].id == id
}

func (m *Machine) refuse(status Status) []byte {
	m.answer[0] = byte(status)
	return m.answer[:1]
}

func (m *Machine) cellOf(slot *TableEntry) []byte {
	start := int(slot.cell) * m.cell
	return m.responses[start : start+m.cell]
}

// lastResponse returns the stored response to a session's last command, including its status.
func (m *Machine) lastResponse(slot *TableEntry) []byte { return m.cellOf(slot)[:slot.length] }

// Query passes a query to the wrapped state machine, and returns the result unchanged. Queries have no header and need
// no session, because repeating a query is harmless.
func (m *Machine) Query(question []byte) []byte { return m.wrapped.Query(question) }

// Sessions returns the number of open sessions.
func (m *Machine) Sessions() int { return m.count }

// Wrapped returns the state machine that was passed to [Machine.Format]. A server looks there for the methods of
// [statemachine.Durable], [statemachine.Versioned] and [statemachine.Digester].
func (m *Machine) Wrapped() statemachine.Machine { return m.wrapped }
