package hosted

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/driftless-raft/driftless/internal/checksum"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// lastCommandBytes is the size of one session's last command in stored sessions. Sessions are stored like this, in a
// snapshot or in a state machine's database, with little-endian numbers:
//
//	4 bytes        the number of sessions whose last command is known
//	24 bytes each  the session's ID, and the sequence number and the digest of its last command
//	the rest       the table, as package session encodes it
const lastCommandBytes = 24

// AppendSessions implements [hosting.Sessions].
func (m *SessionMachine) AppendSessions(to []byte) []byte {
	m.reused.forgetEnded(&m.Machine)
	to = binary.LittleEndian.AppendUint32(to, uint32(len(m.reused.last)))
	for _, id := range slices.Sorted(maps.Keys(m.reused.last)) {
		for _, number := range [...]uint64{id, m.reused.last[id].sequence, m.reused.last[id].digest} {
			to = binary.LittleEndian.AppendUint64(to, number)
		}
	}
	return m.AppendTable(to)
}

// SplitSessions splits the output of [SessionMachine.AppendSessions] into the last commands and the table. Both results
// share the memory of the argument. If the input is cut short, the table is incomplete or empty.
func SplitSessions(stored []byte) (lastCommands, table []byte) {
	if len(stored) < 4 {
		return nil, stored
	}
	count := min(uint64(binary.LittleEndian.Uint32(stored)), uint64(len(stored)-4)/lastCommandBytes)
	return stored[4:][:count*lastCommandBytes], stored[4+count*lastCommandBytes:]
}

// LoadSessions implements [hosting.Sessions].
func (m *SessionMachine) LoadSessions(stored []byte) statemachine.Damage {
	lastCommands, table := SplitSessions(stored)
	m.reused.last = map[uint64]numberedCommand{}
	for one := range slices.Chunk(lastCommands, lastCommandBytes) {
		number := binary.LittleEndian.Uint64
		m.reused.last[number(one)] = numberedCommand{sequence: number(one[8:]), digest: number(one[16:])}
	}
	return m.LoadTable(table)
}

// AppendChange implements [hosting.Sessions].
func (*SessionMachine) AppendChange(to []byte, index raft.Index, command, response []byte) []byte {
	if len(command) == 0 || command[0] != SessionCommand {
		return to
	}
	header := command[:min(len(command), 1+session.HeaderBytes)]
	change := hosting.Change{Index: index, Digest: checksum.Digest(command), Header: header, Response: response}
	return change.Append(to)
}

// ReplayChanges implements [hosting.Sessions].
func (m *SessionMachine) ReplayChanges(changes []byte) statemachine.Damage {
	return hosting.ReadChanges(changes, func(c *hosting.Change) {
		m.Replay(c.Index, c.Header[1:], c.Response)
		m.reused.observe(&m.Machine, c.Header, c.Response, func([]byte) (uint64, uint64) { return c.Digest, 0 })
	})
}
