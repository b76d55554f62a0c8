package hosting

import (
	"bytes"
	"encoding/binary"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// Sessions are a table of client sessions that wraps a state machine.
type Sessions interface {
	RecordedSessions

	// Unwrap returns the part of a command for the inner state machine, or nil, and the feature level that the command
	// needs. Any goroutine may call it.
	Unwrap(command []byte) (inner []byte, clusterVersion uint32)
	// Fresh returns how many of the first commands are certain to reach the inner machine if they are applied next.
	Fresh(commands [][]byte) int
}

// RecordedSessions can be stored, as a whole or change by change.
type RecordedSessions interface {
	// AppendSessions appends the table, and LoadSessions replaces it. Nil ends all sessions.
	AppendSessions(to []byte) []byte
	LoadSessions(table []byte) statemachine.Damage
	// AppendChange appends what a command has just done to the table, and ReplayChanges does the same again.
	AppendChange(to []byte, index raft.Index, command, response []byte) []byte
	ReplayChanges(changes []byte) statemachine.Damage
}

// A Change is what a command has done to a session table. It is stored as a changeHead, followed by the command's
// header and the table's response.
type Change struct {
	Index            raft.Index
	Digest           uint64 // of the command, or 0
	Header, Response []byte
}

type changeHead struct {
	Index         raft.Index
	Digest        uint64
	HeaderBytes   uint8
	ResponseBytes uint32
}

// Append appends the change as it is stored.
func (c *Change) Append(to []byte) []byte {
	head := changeHead{c.Index, c.Digest, uint8(len(c.Header)), uint32(len(c.Response))}
	to, _ = binary.Append(to, binary.LittleEndian, &head) // Its size is fixed.
	return append(append(to, c.Header...), c.Response...)
}

// ReadChanges decodes changes that [Change.Append] has stored, and calls replay for each.
func ReadChanges(changes []byte, replay func(*Change)) statemachine.Damage {
	for rest := bytes.NewBuffer(changes); rest.Len() > 0; {
		var head changeHead
		err := binary.Read(rest, binary.LittleEndian, &head)
		if err != nil || head.HeaderBytes == 0 || uint64(rest.Len()) < uint64(head.HeaderBytes)+uint64(head.ResponseBytes) {
			return statemachine.Truncated
		}
		replay(&Change{head.Index, head.Digest, rest.Next(int(head.HeaderBytes)), rest.Next(int(head.ResponseBytes))})
	}
	return statemachine.Intact
}

// NoSessions pass each command on as it is.
type NoSessions struct{}

// Unwrap implements [Sessions].
func (NoSessions) Unwrap(command []byte) ([]byte, uint32) { return command, 0 }

// Fresh implements [Sessions].
func (NoSessions) Fresh(commands [][]byte) int { return len(commands) }

// AppendSessions implements [Sessions].
func (NoSessions) AppendSessions(to []byte) []byte { return to }

// AppendChange implements [Sessions].
func (NoSessions) AppendChange(to []byte, _ raft.Index, _, _ []byte) []byte { return to }

// ReplayChanges implements [Sessions].
func (n NoSessions) ReplayChanges(changes []byte) statemachine.Damage { return n.LoadSessions(changes) }

// LoadSessions implements [Sessions].
func (NoSessions) LoadSessions(table []byte) statemachine.Damage {
	if len(table) > 0 {
		return statemachine.WrongFormat
	}
	return statemachine.Intact
}
