// Package machine is the replicated state machine of simulated servers.
package machine

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/runhash"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// A Machine is the replicated state machine: a set of registers behind a session table, which suppresses duplicate
// commands. It also keeps a hash of all applied entries and their responses, so that comparing two replicas is cheap.
type Machine struct {
	Index     raft.Index // the index of the last applied entry
	Hash      uint64
	Registers trackedRegisters
	sessions  session.Machine
	slots     [options.SessionsMax]session.TableEntry
	responses [options.SessionsMax * (1 + register.ResponseBytes)]byte
	Recent    [RecentMax]response // the latest responses, by log index modulo RecentMax
}

// RecentMax is how many responses a server remembers for waiting clients.
const RecentMax = 64

// A response is the result of one entry's command.
type response struct {
	Index    raft.Index
	State    uint64 // the state's hash after the command, from Machine.Result
	Length   int
	Response [1 + register.ResponseBytes]byte
}

// trackedRegisters records whether the last command reached the registers. A command does not reach them if the session
// table answers it, as it does for a duplicate.
type trackedRegisters struct {
	register.Machine
	Ran bool
}

// Apply implements [statemachine.Machine].
func (r *trackedRegisters) Apply(index raft.Index, command []byte) []byte {
	r.Ran = true
	return r.Machine.Apply(index, command)
}

// Format resets the machine to its initial state, with room for capacity sessions.
func (m *Machine) Format(capacity uint8) {
	*m = Machine{}
	memory := session.Memory{Slots: m.slots[:capacity], Responses: m.responses[:int(capacity)*len(m.Recent[0].Response)]}
	m.sessions.Format(&memory, &m.Registers)
}

// Apply applies the next committed entry. If the entry is a command, its data consists of a length byte, the command
// itself, and padding.
func (m *Machine) Apply(e *raft.Entry) {
	m.Index = e.Index
	m.Hash = runhash.Mix(m.Hash, uint64(e.Index)<<8|uint64(e.Kind))
	m.Registers.Ran = false
	if e.Kind != raft.Command {
		return
	}
	m.Hash = runhash.MixBytes(m.Hash, e.Data)
	response := m.sessions.Apply(e.Index, CommandOf(e.Data))
	m.Hash = runhash.MixBytes(m.Hash, response)
	recent := &m.Recent[e.Index%RecentMax]
	recent.Index = e.Index
	recent.State = m.Result()
	recent.Length = copy(recent.Response[:], response)
}

// CommandOf returns the command in an entry's data, without the length byte and the padding.
func CommandOf(data []byte) []byte {
	if len(data) == 0 || int(data[0]) >= len(data) {
		return nil
	}
	return data[1 : 1+data[0]]
}

// Answer returns the response to the command at an index. It returns nil if this replica has not applied that command
// itself, or no longer remembers the response.
func (m *Machine) Answer(index raft.Index) []byte {
	recent := &m.Recent[index%RecentMax]
	if recent.Index != index {
		return nil
	}
	return recent.Response[:recent.Length]
}

// Read returns the value of a register.
func (m *Machine) Read(at uint8) uint64 {
	var query [2]byte
	_, value := register.ParseResponse(m.sessions.Query(query[:register.PutRead(query[:], at)]))
	return value
}

// Result returns a hash of the applied entries, their responses and the last index, which identifies the state.
func (m *Machine) Result() uint64 { return runhash.Mix(m.Hash, uint64(m.Index)) }

// imageHeader is the size of a snapshot's header: the index (8 bytes), the hash (8) and the length of the state (4).
const imageHeader = 20

// SnapshotBytesMax is the size of the largest snapshot without padding. The session table and the registers each add
// statemachine.FrameBytes to their contents. The table's contents are 12 bytes, plus 28 bytes and a response for each
// session.
const SnapshotBytesMax = imageHeader + 2*statemachine.FrameBytes + 12 + 8*register.Registers +
	options.SessionsMax*(28+1+register.ResponseBytes)

// Save writes a snapshot to b, which must be empty, and returns the result. It pads the snapshot to size bytes, so that
// a transfer takes several chunks.
func (m *Machine) Save(b []byte, size int) []byte {
	length := m.sessions.SnapshotBytes()
	b = binary.LittleEndian.AppendUint64(b, uint64(m.Index))
	b = binary.LittleEndian.AppendUint64(b, m.Hash)
	b = binary.LittleEndian.AppendUint32(b, uint32(length))
	for len(b) < imageHeader+length {
		b = append(b, 0)
	}
	m.sessions.Save(b[imageHeader:])
	for padding := m.Hash; len(b) < size; {
		padding = runhash.Mix(padding, uint64(len(b)))
		b = append(b, byte(padding))
	}
	return b
}

// Load replaces the state with a snapshot. If the snapshot is invalid, the result says what is wrong.
func (m *Machine) Load(b []byte) statemachine.Damage {
	if len(b) < imageHeader || len(b) < snapshotBytes(b) {
		return statemachine.Truncated
	}
	m.Index = raft.Index(binary.LittleEndian.Uint64(b))
	m.Hash = binary.LittleEndian.Uint64(b[8:])
	m.Recent = [RecentMax]response{}
	return m.sessions.Load(b[imageHeader:snapshotBytes(b)])
}

// snapshotBytes returns the length of the snapshot that b begins with, without padding or any other data that follows.
func snapshotBytes(b []byte) int { return imageHeader + int(binary.LittleEndian.Uint32(b[16:])) }
