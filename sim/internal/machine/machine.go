// Package machine is the replicated state machine of simulated servers.
package machine

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/runhash"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/register"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// A Machine is the replicated state machine: the register machine within a table of
// sessions, and a hash of everything ever applied and answered, which stands for the
// whole state.
type Machine struct {
	Index     raft.Index
	Hash      uint64
	Registers trackedRegisters
	sessions  session.Machine
	slots     [options.SessionsMax]session.TableEntry
	responses [options.SessionsMax * (1 + register.ResponseBytes)]byte
	Recent    [RecentMax]response
}

// RecentMax is how many responses a server remembers for the clients that wait.
const RecentMax = 64

// A response is the result of one entry's command.
type response struct {
	Index    raft.Index
	State    uint64 // of the machine after it
	Length   int
	Response [1 + register.ResponseBytes]byte
}

// trackedRegisters records whether the last command reached the registers. It does not if the
// session table answered it.
type trackedRegisters struct {
	register.Machine
	Ran bool
}

// Apply implements [statemachine.Machine].
func (r *trackedRegisters) Apply(index raft.Index, command []byte) []byte {
	r.Ran = true
	return r.Machine.Apply(index, command)
}

// Format makes the machine an empty one with room for a number of sessions.
func (m *Machine) Format(capacity uint8) {
	*m = Machine{}
	memory := session.Memory{Slots: m.slots[:capacity], Responses: m.responses[:int(capacity)*len(m.Recent[0].Response)]}
	m.sessions.Format(&memory, &m.Registers)
}

// Apply takes the next committed entry. Of its data the first byte says how much of
// it is the command; what follows is filler.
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
	a := &m.Recent[e.Index%RecentMax]
	a.Index = e.Index
	a.State = m.Result()
	a.Length = copy(a.Response[:], response)
}

// CommandOf returns the command in an entry's data, without filler.
func CommandOf(data []byte) []byte {
	if len(data) == 0 || int(data[0]) >= len(data) {
		return nil
	}
	return data[1 : 1+data[0]]
}

// Answer is the response to the command of an entry, if it was applied here and not
// too long ago.
func (m *Machine) Answer(index raft.Index) []byte {
	a := &m.Recent[index%RecentMax]
	if a.Index != index {
		return nil
	}
	return a.Response[:a.Length]
}

// Read is what a register holds.
func (m *Machine) Read(at uint8) uint64 {
	var question [2]byte
	_, value := register.ParseResponse(m.sessions.Query(question[:register.PutRead(question[:], at)]))
	return value
}

// Result returns a hash of the whole state.
func (m *Machine) Result() uint64 { return runhash.Mix(m.Hash, uint64(m.Index)) }

const imageHeader = 20

// SnapshotBytesMax is the largest saved state without filler: a table's snapshot has a frame and 12
// bytes of its own, and 28 bytes and a response for each session.
const SnapshotBytesMax = imageHeader + 2*statemachine.FrameBytes + 12 + 8*register.Registers + options.SessionsMax*(28+1+register.ResponseBytes)

// Save appends the state to b, and filler that makes it size bytes long, so that
// its transfer takes several chunks.
func (m *Machine) Save(b []byte, size int) []byte {
	length := m.sessions.SnapshotBytes()
	b = binary.LittleEndian.AppendUint64(b, uint64(m.Index))
	b = binary.LittleEndian.AppendUint64(b, m.Hash)
	b = binary.LittleEndian.AppendUint32(b, uint32(length))
	for len(b) < imageHeader+length {
		b = append(b, 0)
	}
	m.sessions.Save(b[imageHeader:])
	for filler := m.Hash; len(b) < size; {
		filler = runhash.Mix(filler, uint64(len(b)))
		b = append(b, byte(filler))
	}
	return b
}

// Load replaces the state by a saved one, and says what is wrong if it is none.
func (m *Machine) Load(b []byte) statemachine.Damage {
	if len(b) < imageHeader || len(b) < snapshotBytes(b) {
		return statemachine.Truncated
	}
	m.Index = raft.Index(binary.LittleEndian.Uint64(b))
	m.Hash = binary.LittleEndian.Uint64(b[8:])
	m.Recent = [RecentMax]response{}
	return m.sessions.Load(b[imageHeader:snapshotBytes(b)])
}

// snapshotBytes is the length of a saved state without what follows it.
func snapshotBytes(b []byte) int { return imageHeader + int(binary.LittleEndian.Uint32(b[16:])) }
