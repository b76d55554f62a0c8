package workload

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

// An inProcessCaller calls a service's Go methods directly, as a program that embeds the service would. It reads through
// Service.Server or after Service.Barrier, and writes through Service.Apply or a term from Service.Lead, even if that term has ended.
// It also sends commands to Service.Server, which should refuse them. The model checks an acknowledged command like any other write.
type inProcessCaller struct {
	*Workload
	idle *server.Call // idle is a completed call that the next request reuses, or nil.
}

var errNoProcess = errors.New("the server's process is not running")

// send implements [route].
func (c *inProcessCaller) send(ctx context.Context, r *request) (model.Outcome, error) {
	m := cmp.Or(r.at, seeded.OneOf(c.world.Members()...))
	p := m.Process
	if p == nil || p.Service == nil {
		return model.Refused, errNoProcess
	}
	call := cmp.Or(c.idle, &server.Call{})
	var read []byte
	c.idle, call.Command, call.Read = nil, nil, func() { read = bytes.Clone(p.StateMachine.Machine.Query(c.encode(r))) }
	call.Mode, call.Staleness = r.mode()
	if r.writes() {
		call.Command = c.encode(r)
	}
	send := seeded.OneOf(c.startCall, callAndWait)
	if r.writes() && len(p.Terms) > 0 && rand.N(8) > 0 {
		term := seeded.OneOf(p.Terms[len(p.Terms)-1], seeded.OneOf(p.Terms...))
		r.Term = uint64(term.Term)
		send = func(ctx context.Context, _ *server.Server, call *server.Call) ([]byte, error) {
			return term.Propose(ctx, call.Command)
		}
	}
	switch {
	case rand.N(2) == 0:
	case r.writes():
		r.Term, send = 0, func(ctx context.Context, _ *server.Server, call *server.Call) ([]byte, error) {
			return p.Service.Apply(ctx, call.Command)
		}
	case p.StateMachine.QueryConcurrently != nil:
		send = func(ctx context.Context, _ *server.Server, _ *server.Call) (_ []byte, err error) {
			if err = p.Service.Barrier(ctx); err == nil {
				read = p.StateMachine.QueryConcurrently(context.WithoutCancel(ctx), c.encode(r))
			}
			return nil, err
		}
	}
	answer, err := send(ctx, p.Service.Server(), call)
	switch refusal, is := errors.AsType[*server.Error](err); {
	case is && !refusal.Unknown && m.Process == p:
		if read != nil && ctx.Err() == nil {
			c.world.Fail(result.RefusedNever, "%s has served a read, and refused it: %v", m.Name, err)
		}
		return model.Refused, err
	case errors.Is(err, client.ErrResponseTooLong) && m.Process == p:
		return model.Answered, err
	case err != nil || m.Process != p:
		return model.Unknown, cmp.Or(err, errNoProcess)
	case r.writes():
		c.decode(r, answer)
	default:
		c.decode(r, read)
	}
	return model.Answered, nil
}

// mode returns a read mode and staleness bound that express the request's read consistency, picking among equivalent forms. A
// nonzero bound overrides the mode, and a negative bound asks for the current state.
func (r *request) mode() (raft.ReadMode, time.Duration) {
	switch anyMode := seeded.OneOf(raft.Linearizable, raft.Stale); {
	case r.Staleness == model.AnyAge:
		return raft.Stale, 0
	case r.Staleness > 0:
		return anyMode, r.Staleness
	case rand.N(2) == 0:
		return anyMode, -time.Millisecond
	case r.lease:
		return raft.Lease, 0
	}
	return raft.Linearizable, 0
}

func (c *inProcessCaller) startCall(ctx context.Context, s *server.Server, call *server.Call) ([]byte, error) {
	answered := make(chan struct{})
	s.Calls(func([]*server.Call) { close(answered) }).Start([]*server.Call{call})
	select {
	case <-answered:
		c.idle = call
		return call.Response, call.Err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// callAndWait performs a call through the server's blocking methods instead of Server.Calls.
func callAndWait(ctx context.Context, s *server.Server, call *server.Call) ([]byte, error) {
	switch {
	case call.Command != nil:
		return s.Propose(ctx, call.Command)
	case call.Staleness != 0:
		return nil, s.ReadWithin(ctx, call.Staleness, call.Read)
	}
	return nil, s.Read(ctx, call.Mode, call.Read)
}
