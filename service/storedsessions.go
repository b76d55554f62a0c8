package service

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/driftless-raft/driftless/internal/digest"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// Sessions are stored like this, in a snapshot or a machine's database, little endian:
//
//	4 bytes  how many have a known last command
//	24 bytes for each: its ID, and the sequence number and the digest of that command
//	…        the table of package session
//
// A change of them is a changeHead, the command's header, and the table's response.
type changeHead struct {
	Index         raft.Index
	Digest        uint64
	HeaderBytes   uint8
	ResponseBytes uint32
}

const lastCommandBytes = 24

// AppendSessions implements [hosting.Sessions].
func (m *sessionMachine) AppendSessions(to []byte) []byte {
	m.reused.forgetEnded(&m.Machine)
	to = binary.LittleEndian.AppendUint32(to, uint32(len(m.reused.last)))
	for _, id := range slices.Sorted(maps.Keys(m.reused.last)) {
		for _, number := range [...]uint64{id, m.reused.last[id].sequence, m.reused.last[id].digest} {
			to = binary.LittleEndian.AppendUint64(to, number)
		}
	}
	return m.AppendTable(to)
}

// splitSessions returns the two parts of stored sessions. The table is empty if they are cut short.
func splitSessions(stored []byte) (lastCommands, table []byte) {
	if len(stored) < 4 {
		return nil, stored
	}
	count := min(uint64(binary.LittleEndian.Uint32(stored)), uint64(len(stored)-4)/lastCommandBytes)
	return stored[4:][:count*lastCommandBytes], stored[4+count*lastCommandBytes:]
}

// LoadSessions implements [hosting.Sessions].
func (m *sessionMachine) LoadSessions(stored []byte) statemachine.Damage {
	lastCommands, table := splitSessions(stored)
	m.reused.last = map[uint64]numberedCommand{}
	for one := range slices.Chunk(lastCommands, lastCommandBytes) {
		number := binary.LittleEndian.Uint64
		m.reused.last[number(one)] = numberedCommand{sequence: number(one[8:]), digest: number(one[16:])}
	}
	return m.LoadTable(table)
}

// AppendChange implements [hosting.Sessions].
func (*sessionMachine) AppendChange(to []byte, index raft.Index, command, response []byte) []byte {
	if len(command) == 0 || command[0] != sessionCommand {
		return to
	}
	header := command[:min(len(command), 1+session.HeaderBytes)]
	head := changeHead{index, digest.Of(command), uint8(len(header)), uint32(len(response))}
	to, _ = binary.Append(to, binary.LittleEndian, &head) // Its size is fixed.
	return append(append(to, header...), response...)
}

// ReplayChanges implements [hosting.Sessions].
func (m *sessionMachine) ReplayChanges(changes []byte) statemachine.Damage {
	for rest := bytes.NewBuffer(changes); rest.Len() > 0; {
		var head changeHead
		err := binary.Read(rest, binary.LittleEndian, &head)
		if err != nil || head.HeaderBytes == 0 || uint64(rest.Len()) < uint64(head.HeaderBytes)+uint64(head.ResponseBytes) {
			return statemachine.Truncated
		}
		header, response := rest.Next(int(head.HeaderBytes)), rest.Next(int(head.ResponseBytes))
		m.Replay(head.Index, header[1:], response)
		m.reused.observe(&m.Machine, header, response, func([]byte) uint64 { return head.Digest })
	}
	return statemachine.Intact
}
