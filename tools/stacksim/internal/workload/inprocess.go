package workload

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/history"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

// An inProcess is a caller within a server's program. It uses Service.Server, which serves reads of a custom machine
// and refuses commands. A command that it acknowledges all the same is checked like any other.
type inProcess struct {
	*Workload
	idle *server.Call // answered, and so free to be started again; or nil
}

var errNoProcess = errors.New("the server's process is not running")

// send is a route.
func (c *inProcess) send(ctx context.Context, r *request) (history.Outcome, error) {
	m := seeded.OneOf(c.world.Members()...)
	p := m.Process
	if p == nil || p.Service == nil {
		return history.Refused, errNoProcess
	}
	call := cmp.Or(c.idle, &server.Call{})
	var read []byte
	c.idle, call.Command, call.Look = nil, nil, func() { read = p.Query(r.encode()) }
	call.Mode, call.Staleness = r.mode()
	if r.writes() {
		call.Command = r.encode()
	}
	answer, err := seeded.OneOf(c.startCall, callAndWait)(ctx, p.Service.Server(), call)
	switch refusal, is := errors.AsType[*server.Error](err); {
	case is && !refusal.Unknown:
		if read != nil && ctx.Err() == nil {
			c.world.Fail(result.RefusedNever, "%s has served a read, and refused it: %v", m.Name, err)
		}
		return history.Refused, err
	case err != nil || m.Process != p:
		return history.Unknown, cmp.Or(err, errNoProcess)
	case r.writes():
		r.decode(answer)
	default:
		r.decode(read)
	}
	return history.Answered, nil
}

// mode returns one of the ways to ask a server for a read's freshness. A bound overrides the mode, and one that has run
// out asks for the present state.
func (r *request) mode() (raft.ReadMode, time.Duration) {
	switch anyMode := seeded.OneOf(raft.Linearizable, raft.Stale); {
	case r.Staleness == history.AnyAge:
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

func (c *inProcess) startCall(ctx context.Context, s *server.Server, call *server.Call) ([]byte, error) {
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

// callAndWait does what a call describes by the methods that wait.
func callAndWait(ctx context.Context, s *server.Server, call *server.Call) ([]byte, error) {
	switch {
	case call.Command != nil:
		return s.Propose(ctx, call.Command)
	case call.Staleness != 0:
		return nil, s.ReadWithin(ctx, call.Staleness, call.Look)
	}
	return nil, s.Read(ctx, call.Mode, call.Look)
}
