package hosted

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/driftless-raft/driftless/internal/digest"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// Sessions are stored like this, in a snapshot or a machine's database, little endian:
//
//	4 bytes  how many have a known last command
//	24 bytes for each: its ID, and the sequence number and the digest of that command
//	…        the table of package session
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

// SplitSessions returns the two parts of stored sessions. The table is empty if they are cut short.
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
	change := hosting.Change{Index: index, Digest: digest.Of(command), Header: header, Response: response}
	return change.Append(to)
}

// ReplayChanges implements [hosting.Sessions].
func (m *SessionMachine) ReplayChanges(changes []byte) statemachine.Damage {
	return hosting.ReadChanges(changes, func(c *hosting.Change) {
		m.Replay(c.Index, c.Header[1:], c.Response)
		m.reused.observe(&m.Machine, c.Header, c.Response, func([]byte) (uint64, uint64) { return c.Digest, 0 })
	})
}
