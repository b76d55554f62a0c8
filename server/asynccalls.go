package server

import (
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
)

// A Call is one of many requests that a client has in flight at a time. Once it is answered, it may be started again.
type Call struct {
	// Command is to be replicated, as by [Server.Propose]. If it is nil Look is called, as
	// by [Server.Read], or by [Server.ReadWithin] if there is a Staleness. So an empty command must not be nil.
	Command []byte
	// FirstByteReserved says that the first byte of Command is not part of it, but free for the server, which need not
	// copy the command then. Such a Command must not change until the call is answered; any other is copied by Start.
	FirstByteReserved bool
	Mode              raft.ReadMode
	Staleness         time.Duration
	Look              func() // reads the state machine
	// Trace is the trace that a command belongs to. It is ignored without a [Tracer].
	Trace Trace
	// Deadline, unless it is zero, is when the client gives up. Under overload, a command that would miss it is refused
	// with [ErrBusy].
	Deadline time.Time
	// Of is user data: the server does not touch it.
	Of any

	// Response and Err are what those methods return, once the call is answered.
	Response []byte
	Err      error

	request    request
	inFlightAt atomic.Pointer[Server] // nil once it is answered
}

// Calls are the requests of a client that has many in flight at a time. They need no goroutine each.
type Calls struct {
	server *Server
	notify func([]*Call)
	ended  []*Call // answered since the last notification
	owned  bool    // they are those of the server's service
}

// Calls returns an empty set of calls. The function receives answered calls, many at a time. It is
// called by the server's own goroutine, or by Start. It must not keep the slice or call the server.
// Calls that are in flight when the server ends are never answered, and may take effect all the same.
func (s *Server) Calls(tell func([]*Call)) *Calls { return &Calls{server: s, notify: tell} }

// Calls implements [hosting.Server].
func (s ownedServer) Calls(tell func([]*Call)) *Calls {
	return &Calls{server: s.Server, notify: tell, owned: true}
}

// Start begins calls, in their order. Each has its own outcome: a command may take effect though an earlier one has failed,
// and a read may miss a command that was not answered yet. Don't start a call again before its answer, at any server:
// it could get the answer to another command. Start panics if the call is in flight at this server.
func (c *Calls) Start(calls []*Call) {
	now := time.Now()
	requests, refused := make([]*request, 0, len(calls)), []*Call(nil)
	for _, call := range calls {
		r := &call.request
		if call.inFlightAt.Load() == c.server && r.call == call && !c.server.events.isClosed() { // a copy is another call
			panic("server: this Call is still in flight, and would get the answer to another command: wait for its answer, or make a new one")
		}
		call.inFlightAt.Store(nil)
		*r = request{call: call, calls: c, since: now, deadline: call.Deadline} // the call may have been used before
		call.Response, call.Err = nil, nil
		if c.server.config.Tracer != nil {
			r.trace = call.Trace
		}
		if call.Command == nil {
			r.mode, r.staleness, r.read = call.Mode, call.Staleness, call.Look
			if r.staleness > 0 {
				r.mode = raft.Stale
			} else if r.staleness < 0 { // as in ReadWithin
				r.mode = raft.Linearizable
			}
		} else {
			call.Err = c.setCommand(call)
			if call.Err != nil {
				refused = append(refused, call)
				continue
			}
		}
		call.inFlightAt.Store(c.server)
		requests = append(requests, r)
	}
	if err := c.server.events.push(event{requests: requests}); err != nil {
		for _, r := range requests {
			r.call.Err = &Error{Err: err}
			r.call.inFlightAt.Store(nil)
			refused = append(refused, r.call)
		}
	}
	if len(refused) > 0 {
		c.notify(refused)
	}
}

func (c *Calls) setCommand(call *Call) error {
	encoded, err := c.encode(call)
	if err != nil {
		return err
	}
	return c.server.setCommand(&call.request, encoded)
}

// encode returns a call's command as the log holds it.
func (c *Calls) encode(call *Call) ([]byte, error) {
	switch s := c.server; {
	case !c.owned && len(call.Command) > 0 && s.loop.applier.Kind() != hosting.Direct:
		return nil, &Error{Err: errNotFramed}
	case !call.FirstByteReserved || len(call.Command) == 0:
		return s.encodeCommand(call.Command)
	case len(call.Command)-applier.CommandHeaderBytes > s.config.CommandBytes:
		return nil, &Error{Code: raft.TooLarge, Err: ErrTooLarge}
	}
	call.Command[0] = applier.ProgramCommand
	return call.Command, nil
}

// answered takes the answer of a call. Its caller learns of it with the next notification.
func (c *Calls) answered(r *request) {
	r.call.Response = r.response
	if r.err != nil {
		r.call.Err = r.err
	}
	if len(c.ended) == 0 {
		c.server.loop.answeredCalls = append(c.server.loop.answeredCalls, c)
	}
	c.ended = append(c.ended, r.call)
}
