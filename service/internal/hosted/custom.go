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

// CustomSessionsMax is how many sessions a custom state machine may have open. Their stored responses take up to 64
// MiB. The limit must be the same on all servers, because it decides when a session is evicted.
const CustomSessionsMax = 1 << 13

// sessionsFormat is the frame in which package session saves its table and the wrapped state.
var sessionsFormat = statemachine.Format{Name: [4]byte{'s', 'e', 's', 's'}, Version: 1}

// A Custom hosts an application's state machine, service.Config.Machine, inside a table of sessions. A server with a
// Custom sets the field "program" in its status.
type Custom struct {
	SessionMachine

	tap responseTap
	// lastCommand is the log index of the last command that was applied.
	lastCommand atomic.Uint64
}

// NewCustom wraps an application's state machine in an empty table of sessions.
func NewCustom(inner statemachine.Machine) *Custom {
	program := hosting.ProgramOf(inner)
	m := &Custom{SessionMachine: SessionMachine{Inner: program.Machine}, tap: responseTap{Machine: program.Machine}}
	m.Format(&session.Memory{
		Slots:     make([]session.TableEntry, CustomSessionsMax),
		Responses: make([]byte, CustomSessionsMax*session.CellBytes(protocol.ResponseBytesMax)),
	}, &m.tap)
	m.Descriptor = hosting.Descriptor{
		Machine: m, Kind: hosting.Custom, Program: program, Sessions: m, HeaderBytes: HeaderBytes, Reply: m.tap.reply,
		InSessions: func(program hosting.Frozen) hosting.Frozen {
			return program.Framed(&sessionsFormat, m.AppendTable(nil))
		},
	}
	return m
}

// Apply implements [statemachine.Machine].
func (m *Custom) Apply(index raft.Index, command []byte) []byte {
	m.tap.last = nil
	// The command's bytes belong to the log, and may yet be sent to a follower. The application gets a copy, in case
	// its state machine modifies them.
	response := m.Dispatch(index, command, slices.Clone(command))
	m.lastCommand.Store(uint64(index))
	return response
}

// Freeze implements [statemachine.Freezer].
func (m *Custom) Freeze() statemachine.State { return sourcedState{m.Machine.Freeze(), m} }

// LoadFrom implements [statemachine.StreamLoader].
func (m *Custom) LoadFrom(from io.Reader) statemachine.Damage { return m.LoadStream(from) }

// A responseTap stands between the table of sessions and the application's state machine. The table does not store a
// response above [protocol.ResponseBytesMax], so the tap catches each response on its way, and the proposer can still
// get a long response.
type responseTap struct {
	statemachine.Machine

	// last is the response to the current command, if that command has reached the application through a session.
	last []byte
}

// Apply implements [statemachine.Machine].
func (t *responseTap) Apply(index raft.Index, command []byte) []byte {
	t.last = t.Machine.Apply(index, command)
	return t.last
}

// reply is [hosting.Descriptor.Reply]. It replaces the table's response with the application's response if that was too
// long for the table. So only a repetition of the command has to do without its long response.
func (t *responseTap) reply(response []byte) []byte {
	if len(t.last) <= protocol.ResponseBytesMax || len(response) == 0 {
		return response
	}
	return append([]byte{byte(session.Done)}, t.last...)
}

// Freeze implements [statemachine.Freezer].
func (t *responseTap) Freeze() statemachine.State {
	return sourcedState{statemachine.Freeze(t.Machine), t}
}

// LoadFrom implements [statemachine.StreamLoader].
func (t *responseTap) LoadFrom(from io.Reader) statemachine.Damage {
	return statemachine.LoadState(t.Machine, from)
}

// A sourcedState is a frozen state that names the state machine from which it came. Without that, [statemachine.Freeze]
// would make the application measure its state a second time, which may be costly.
type sourcedState struct {
	statemachine.State

	machine statemachine.Machine
}

// Source returns the state machine whose whole state this is.
func (s sourcedState) Source() statemachine.Machine { return s.machine }

// WriteTo implements [io.WriterTo].
func (s sourcedState) WriteTo(to io.Writer) (int64, error) {
	if err := statemachine.WriteState(s.State, to); err != nil {
		return 0, err
	}
	return int64(s.SnapshotBytes()), nil
}

// LastCommand returns the log index of the last command that this process has applied, or 0. Any goroutine may call it.
func (m *Custom) LastCommand() raft.Index { return raft.Index(m.lastCommand.Load()) }
