package service

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"

	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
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

	lastCommand atomic.Uint64 // the index of the last one that was applied
}

func newCustomMachine(inner statemachine.Machine) *customMachine {
	m := &customMachine{sessionMachine: sessionMachine{inner: inner}}
	m.Format(&session.Memory{
		Slots:     make([]session.TableEntry, customSessionsMax),
		Responses: make([]byte, customSessionsMax*session.CellBytes(protocol.ResponseBytesMax)),
	}, inner)
	m.descriptor = hosting.Descriptor{Machine: m, Kind: hosting.Custom, Program: hosting.ProgramOf(inner), Sessions: m}
	return m
}

func (*customMachine) view() kv.View      { return kv.View{} }
func (*customMachine) storedBytes() int64 { return 0 }

// Apply implements [statemachine.Machine].
func (m *customMachine) Apply(index raft.Index, command []byte) []byte {
	// The bytes are the log's, and may yet be sent to a follower: a machine that changes them must not change that.
	response := m.apply(index, command, slices.Clone(command))
	m.lastCommand.Store(uint64(index))
	return response
}

// Freeze implements [statemachine.Freezer].
func (m *customMachine) Freeze() statemachine.State {
	state := m.Machine.Freeze()
	return frozenCustomMachine{state, state.(io.WriterTo), m} //nolint:errcheck // that of sessions is one
}

// A frozenCustomMachine names its machine, or [statemachine.Freeze] would have the inner one measure its state a second time.
type frozenCustomMachine struct {
	statemachine.State
	io.WriterTo
	machine *customMachine
}

// Source returns the machine.
func (f frozenCustomMachine) Source() statemachine.Machine { return f.machine }

// LoadFrom implements [statemachine.StreamLoader].
func (m *customMachine) LoadFrom(from io.Reader) statemachine.Damage { return m.LoadStream(from) }

// Apply implements [api.MachineServer].
func (h *host) Apply(ctx context.Context, r *api.ApplyRequest) (*api.ApplyResponse, error) {
	answer, err := h.write(ctx, applyOperation{r})
	return answer.GetApply(), err
}

type applyOperation struct{ *api.ApplyRequest }

func (applyOperation) method() string { return api.Machine_Apply_FullMethodName }

func (o applyOperation) check() (int, error) {
	return len(o.GetCommand()), checkLength("command", o.GetCommand())
}

func (o applyOperation) appendCommand(header []byte) ([]byte, error) {
	return append(header, o.GetCommand()...), nil
}

func (applyOperation) answer(response []byte) (*api.Answer, error) {
	if len(response) > protocol.ResponseBytesMax { // as in a session
		return nil, responseTooLong()
	}
	return &api.Answer{Response: &api.Answer_Apply{Apply: &api.ApplyResponse{Response: response}}}, nil
}

func responseTooLong() error {
	return refuse(protocol.ResponseTooLong, fmt.Sprintf("the command was applied, but its response has more than %d bytes", protocol.ResponseBytesMax))
}

// checkLength returns an error if a command or a query is too long.
func checkLength(what string, bytes []byte) error {
	if len(bytes) > protocol.ValueBytesMax {
		return refuse(protocol.ValueTooLong, fmt.Sprintf("a %s has at most %d bytes, not %d", what, protocol.ValueBytesMax, len(bytes)))
	}
	return nil
}

// A queryOperation is no [read]: a custom machine has no views, so it answers in the server's goroutine.
type queryOperation struct{ *api.QueryRequest }

func (queryOperation) method() string { return api.Machine_Query_FullMethodName }

// Query implements [api.MachineServer].
func (h *host) Query(ctx context.Context, r *api.QueryRequest) (*api.QueryResponse, error) {
	if err := h.awaitAdmission(ctx, demand{machine: hosting.Custom, invalid: checkLength("question", r.GetQuestion())}); err != nil {
		return nil, err
	}
	if err := h.checkCaughtUp(ctx, r.GetFreshness()); err != nil {
		return nil, err
	}
	var answer []byte
	err := h.readMachine(ctx, r.GetFreshness(), r.GetStalenessMaxMs(), func() { answer = slices.Clone(h.machine.Query(r.GetQuestion())) })
	switch {
	case err != nil:
		return nil, err
	case len(answer) > protocol.ValueBytesMax:
		return nil, refuse(protocol.ResponseTooLong, fmt.Sprintf("the answer has %d bytes, and may have %d: ask for a part of it", len(answer), protocol.ValueBytesMax))
	}
	return &api.QueryResponse{Answer: answer}, nil
}

// checkCaughtUp refuses a stale read until the server has known a leader or applied its whole log. Until then it may
// show far less than it did before its start, and unlike the store's answers, a machine's can't say so.
func (h *host) checkCaughtUp(ctx context.Context, freshness api.Freshness) error {
	if freshness != api.Freshness_STALE || h.caughtUp.Load() {
		return nil
	}
	now, err := h.server.Metrics(ctx)
	if err != nil {
		return clientError(err)
	}
	if len(now.Leaderships) == 0 && now.Applied < now.Last {
		return refuse(protocol.NoLeader, "this server has had no leader since its start, and so has not applied all of "+
			"its log: start the others, or see 'driftless cluster recover'")
	}
	h.caughtUp.Store(true)
	return nil
}

// Lead is [server.Server.Lead] for [Config.Machine]. Its proposals need no session, since they are never repeated.
func (s *Service) Lead(ctx context.Context, work func(context.Context, server.LeaderTerm)) error {
	h := s.cluster.host
	return s.server.Lead(ctx, func(ctx context.Context, l server.LeaderTerm) {
		if s.Ready(ctx) != nil {
			return
		}
		l.Propose = func(ctx context.Context, command []byte) ([]byte, error) {
			d := demandOf(applyOperation{&api.ApplyRequest{Command: command}}, sessionCodec{})
			if err := h.awaitAdmission(ctx, d); err != nil {
				return nil, &server.Error{Err: errors.New(status.Convert(err).Message())}
			}
			defer h.removePending(d.command)
			return h.owned.Propose(ctx, d.command[1:], l.Term)
		}
		work(ctx, l)
	})
}
