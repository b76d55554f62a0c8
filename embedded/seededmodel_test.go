package embedded_test

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"

	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A tally is the state of the seeded machine: how many commands it has applied, and a hash of them.
type tally struct{ count, hash uint32 }

// A model is the one sequence of commands that all boards must apply. It grows when the first board applies one.
type model struct {
	fail     func(format string, values ...any)
	states   []tally // by count
	indexes  []raft.Index
	commands []*command // by number
}

// A command is one that a board has sent.
type command struct {
	bytes     []byte
	mayRepeat bool
	barred    string // why it must not be applied any more
	count     uint32 // with which it was applied, or 0
}

func (m *model) count() uint32 { return uint32(len(m.states) - 1) }

func (m *model) newCommand(padding int) *command {
	c := &command{bytes: binary.LittleEndian.AppendUint32(nil, uint32(len(m.commands)))}
	c.bytes = append(c.bytes, bytes.Repeat(c.bytes[:1], padding)...)
	m.commands = append(m.commands, c)
	return c
}

// applied checks a board's state after an entry.
func (m *model) applied(index raft.Index, given []byte, state tally) {
	if state.count > m.count() {
		switch c := m.commands[binary.LittleEndian.Uint32(given)]; {
		case !bytes.Equal(given, c.bytes):
			m.fail("entry %d: got %x, want %x", index, given, c.bytes)
		case c.barred != "" || c.count != 0 && !c.mayRepeat || index <= m.indexes[m.count()]:
			m.fail("entry %d applies %+v", index, c)
		default:
			c.count, m.states, m.indexes = state.count, append(m.states, state), append(m.indexes, index)
		}
	}
	if m.states[state.count] != state || m.indexes[state.count] != index {
		m.fail("got %v at entry %d, want %v at %d", state, index, m.states[state.count], m.indexes[state.count])
	}
}

// checkWrite checks the answer to a command.
func (m *model) checkWrite(c *command, a *embedded.Answer) {
	switch want := responseTo(c.bytes, c.count); {
	case a.Outcome == embedded.Unknown:
	case a.Outcome == embedded.Refused && c.count == 0:
		c.barred = "it was refused"
	case a.Outcome == embedded.Refused || c.count == 0:
		m.fail("got %+v for %+v", a, c)
	case a.Reason == embedded.ResponseTooLong && len(want) > keptBytes:
	case !bytes.Equal(a.Body, want):
		m.fail("got %+v for %+v, want the response %x", a, c, want)
	}
}

// checkRead checks the answer to a question, which must show at least some commands.
func (m *model) checkRead(question []byte, least uint32, a *embedded.Answer) {
	if a.Outcome == embedded.Done && (binary.LittleEndian.Uint32(a.Body) < least || !bytes.Equal(a.Body[4:], question)) {
		m.fail("got the answer %x, want a count of at least %d and %x", a.Body, least, question)
	}
}

// keptBytes is the longest response that a session keeps.
const keptBytes = 10

// responseTo returns the count, in a response that is now and then too long for a session.
func responseTo(command []byte, count uint32) []byte {
	return append(binary.LittleEndian.AppendUint32(nil, count), make([]byte, command[0]%8)...)
}

// A tallyMachine shows the model all that it applies.
type tallyMachine struct {
	tally
	board  *seededBoard
	buffer []byte // is used again, as on a board
}

func (t *tallyMachine) Apply(index raft.Index, command []byte) []byte {
	if t.tally = (tally{t.count + 1, crc32.Update(t.hash, crc32.IEEETable, command)}); t.board.hasPower() {
		t.board.world.applied(index, command, t.tally)
	}
	t.buffer = append(t.buffer[:0], responseTo(command, t.count)...)
	return t.buffer
}

func (t *tallyMachine) Query(question []byte) []byte {
	t.buffer = append(binary.LittleEndian.AppendUint32(t.buffer[:0], t.count), question...)
	return t.buffer
}

func (*tallyMachine) SnapshotBytes() int { return 8 }

func (t *tallyMachine) Save(into []byte) int {
	binary.LittleEndian.PutUint64(into, uint64(t.hash)<<32|uint64(t.count))
	return 8
}

func (t *tallyMachine) Load(from []byte) statemachine.Damage {
	t.tally = tally{binary.LittleEndian.Uint32(from), binary.LittleEndian.Uint32(from[4:])}
	t.board.world.events["snapshots loaded"]++
	return statemachine.Intact
}
