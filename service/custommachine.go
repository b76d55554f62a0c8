package service

import (
	"context"
	"io"
	"slices"
	"sync/atomic"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// customSessionsMax is how many sessions a custom machine may have open: 64 MiB if all have a long response. Like
// [sessionsMax], it must be the same on all servers.
const customSessionsMax = 1 << 13

// A customMachine is the hosted [Config.Machine]. In a status, the field "program" reports it.
type customMachine struct {
	sessionMachine

	tap         responseTap
	lastCommand atomic.Uint64 // the index of the last one that was applied
}

func newCustomMachine(inner statemachine.Machine) *customMachine {
	program := hosting.ProgramOf(inner)
	m := &customMachine{sessionMachine: sessionMachine{inner: program.Machine}, tap: responseTap{Machine: program.Machine}}
	m.Format(&session.Memory{
		Slots:     make([]session.TableEntry, customSessionsMax),
		Responses: make([]byte, customSessionsMax*session.CellBytes(protocol.ResponseBytesMax)),
	}, &m.tap)
	m.descriptor = hosting.Descriptor{
		Machine: m, Kind: hosting.Custom, Program: program, Sessions: m, HeaderBytes: headerBytes, Reply: m.tap.reply,
	}
	return m
}

func (*customMachine) view() kv.View      { return kv.View{} }
func (*customMachine) storedBytes() int64 { return 0 }

// Apply implements [statemachine.Machine].
func (m *customMachine) Apply(index raft.Index, command []byte) []byte {
	m.tap.last = nil
	// The bytes are the log's, and may yet be sent to a follower: a machine that changes them must not change that.
	response := m.apply(index, command, slices.Clone(command))
	m.lastCommand.Store(uint64(index))
	return response
}

// Freeze implements [statemachine.Freezer].
func (m *customMachine) Freeze() statemachine.State { return sourcedState{m.Machine.Freeze(), m} }

// LoadFrom implements [statemachine.StreamLoader].
func (m *customMachine) LoadFrom(from io.Reader) statemachine.Damage { return m.LoadStream(from) }

// A responseTap stands between the sessions and the program, and sees the responses that are too long for them.
type responseTap struct {
	statemachine.Machine

	last []byte // to the present command, if that has reached the program in a session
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

// Apply implements [api.MachineServer].
func (h *host) Apply(ctx context.Context, r *api.ApplyRequest) (*api.ApplyResponse, error) {
	answer, err := h.write(ctx, applyOperation{r})
	return answer.GetApply(), err
}

type applyOperation struct{ *api.ApplyRequest }

func (applyOperation) method() string { return api.Machine_Apply_FullMethodName }

func (o applyOperation) check() (int, error) {
	return len(o.GetCommand()), nil
}

func (o applyOperation) appendCommand(header []byte) ([]byte, error) {
	return append(header, o.GetCommand()...), nil
}

func (applyOperation) answer(response []byte) (*api.Answer, error) {
	return &api.Answer{Response: &api.Answer_Apply{Apply: &api.ApplyResponse{Response: response}}}, nil
}
