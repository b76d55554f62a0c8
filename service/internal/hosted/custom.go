package hosted

import (
	"io"
	"slices"
	"sync/atomic"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// CustomSessionsMax is how many sessions a custom machine may have open: 64 MiB if all have a long response. It must
// be the same on all servers.
const CustomSessionsMax = 1 << 13

// A Custom is the hosted service.Config.Machine. In a status, the field "program" reports it.
type Custom struct {
	SessionMachine

	tap         responseTap
	lastCommand atomic.Uint64 // the index of the last one that was applied
}

// NewCustom puts sessions around a program's machine.
func NewCustom(inner statemachine.Machine) *Custom {
	program := hosting.ProgramOf(inner)
	m := &Custom{SessionMachine: SessionMachine{Inner: program.Machine}, tap: responseTap{Machine: program.Machine}}
	m.Format(&session.Memory{
		Slots:     make([]session.TableEntry, CustomSessionsMax),
		Responses: make([]byte, CustomSessionsMax*session.CellBytes(protocol.ResponseBytesMax)),
	}, &m.tap)
	m.Descriptor = hosting.Descriptor{
		Machine: m, Kind: hosting.Custom, Program: program, Sessions: m, HeaderBytes: HeaderBytes, Reply: m.tap.reply,
		FreezeAround: m.freezeAround,
	}
	return m
}

// Apply implements [statemachine.Machine].
func (m *Custom) Apply(index raft.Index, command []byte) []byte {
	m.tap.last = nil
	// The bytes are the log's, and may yet be sent to a follower: a machine that changes them must not change that.
	response := m.Dispatch(index, command, slices.Clone(command))
	m.lastCommand.Store(uint64(index))
	return response
}

// Freeze implements [statemachine.Freezer].
func (m *Custom) Freeze() statemachine.State { return sourcedState{m.Machine.Freeze(), m} }

// freezeAround is [hosting.Descriptor.FreezeAround].
func (m *Custom) freezeAround(program statemachine.State) statemachine.State {
	m.tap.frozen = program
	defer func() { m.tap.frozen = nil }()
	return m.Freeze()
}

// LoadFrom implements [statemachine.StreamLoader].
func (m *Custom) LoadFrom(from io.Reader) statemachine.Damage { return m.LoadStream(from) }

// A responseTap stands between the sessions and the program, and sees the responses that are too long for them.
type responseTap struct {
	statemachine.Machine

	last   []byte             // to the present command, if that has reached the program in a session
	frozen statemachine.State // stands for the program's state while the sessions are frozen around it, or is nil
}

// Apply implements [statemachine.Machine].
func (t *responseTap) Apply(index raft.Index, command []byte) []byte {
	t.last = t.Machine.Apply(index, command)
	return t.last
}

// reply is [hosting.Descriptor.Reply]. Only a repetition has to do without a long response.
func (t *responseTap) reply(response []byte) []byte {
	if len(t.last) <= protocol.ResponseBytesMax || len(response) == 0 {
		return response
	}
	return append([]byte{byte(session.Done)}, t.last...)
}

// Freeze implements [statemachine.Freezer].
func (t *responseTap) Freeze() statemachine.State {
	if t.frozen != nil {
		return sourcedState{t.frozen, t}
	}
	return sourcedState{statemachine.Freeze(t.Machine), t}
}

// LoadFrom implements [statemachine.StreamLoader].
func (t *responseTap) LoadFrom(from io.Reader) statemachine.Damage {
	return statemachine.LoadState(t.Machine, from)
}

// A sourcedState names its machine, or [statemachine.Freeze] would have the program measure its state a second time.
type sourcedState struct {
	statemachine.State

	machine statemachine.Machine
}

// Source returns the machine.
func (s sourcedState) Source() statemachine.Machine { return s.machine }

// WriteTo implements [io.WriterTo].
func (s sourcedState) WriteTo(to io.Writer) (int64, error) {
	if err := statemachine.WriteState(s.State, to); err != nil {
		return 0, err
	}
	return int64(s.SnapshotBytes()), nil
}

// LastCommand returns the index of the last command that was applied. Any goroutine may call it.
func (m *Custom) LastCommand() raft.Index { return raft.Index(m.lastCommand.Load()) }
