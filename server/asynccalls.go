package server

import (
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
)

// A Call is an asynchronous request, which is either a command or a read. Fill in the request's fields, pass the call
// to [Calls.Start], and read Response and Err once the callback of [Server.Calls] has received the call.
//
// From Start until the callback receives it, the call is in flight and belongs to the server, so don't modify it or
// read its results. Afterwards you can reuse the call for another request.
type Call struct {
	// Command is the command to replicate, as with [Server.Propose]. If Command is nil, the call is a read, so an empty
	// command must be a slice that is not nil. Start copies the command, unless FirstByteReserved is set.
	Command []byte
	// FirstByteReserved saves the server from copying the command. It declares that the command is Command[1:], and
	// that the server may overwrite Command[0]. The bytes of Command must then stay unchanged until the call has
	// completed.
	FirstByteReserved bool
	// Mode is the consistency of a read, as with [Server.Read]. It is ignored unless Staleness is 0.
	Mode raft.ReadMode
	// Staleness, if it is positive, makes a read accept a state that is out of date by at most this duration, as with
	// [Server.ReadWithin]. A negative Staleness makes the read linearizable.
	Staleness time.Duration
	// Read is the function that reads the state machine once a read may proceed. It runs in the server's goroutine, and
	// must follow the rules that [Server.Read] gives for its function. Read may be nil.
	Read func()
	// Trace is the trace that a command belongs to, or zero if the command is not traced. It is ignored if
	// [Config.Tracer] is nil.
	Trace Trace
	// Deadline is the time at which the client gives up, or zero for no deadline. An overloaded server refuses a
	// command with [ErrBusy] if the command would miss its deadline. The deadline is not a timeout: a call can stay in
	// flight beyond it.
	Deadline time.Time
	// Of is for your own data, such as the client that the call belongs to. The server never uses it.
	Of any

	// Response is the state machine's response to a command, once the call has completed successfully. It is a copy,
	// which you may keep. Response is nil for a read.
	Response []byte
	// Err is the error that [Server.Propose] or [Server.Read] would have returned, once the call has completed.
	Err error

	request    request
	inFlightAt atomic.Pointer[Server] // It is nil while the call is not in flight.
}

// Calls submits asynchronous requests to a server, and reports their completion to one callback. It lets a client have
// many requests in flight without a goroutine for each request. Create it with [Server.Calls]. It is safe for
// concurrent use, and does not need to be closed.
type Calls struct {
	server *Server
	notify func([]*Call)
	ended  []*Call // These calls have completed since the last notification.
	owned  bool    // The calls come from the service that owns the server.
}

// Calls returns a new [Calls], whose callback tell receives the calls that have completed, often many at a time.
//
// The callback runs in the server's own goroutine, where it delays commands and reads, so it should return quickly.
// [Calls.Start] also runs the callback for the calls that it refuses at once, so the callback may run in several
// goroutines at the same time. It must not keep the slice, or make requests to the server.
//
// Calls that are in flight when the server stops never complete, although their commands may still take effect. Use
// [Server.Wait] to learn that the server has stopped.
func (s *Server) Calls(tell func([]*Call)) *Calls { return &Calls{server: s, notify: tell} }

// Calls implements [hosting.Server].
func (s ownedServer) Calls(tell func([]*Call)) *Calls {
	return &Calls{server: s.Server, notify: tell, owned: true}
}

// Start submits calls to the server in the given order, and returns without waiting for them to complete. It does not
// keep the slice. If it refuses a call at once, for example with [ErrTooLarge], [ErrBusy] or [ErrClosed], it passes
// that call to the callback before it returns.
//
// Each call has its own outcome. A command may take effect even though an earlier command has failed, and a read may
// miss an earlier command that has not completed yet.
//
// Don't start a call again while it is in flight, at this server or any other, because it could get the response to
// another command. Start panics if a call is still in flight at this server.
func (c *Calls) Start(calls []*Call) {
	now := time.Now()
	requests, refused := make([]*request, 0, len(calls)), []*Call(nil)
	for _, call := range calls {
		r := &call.request
		// A copy of a Call that is in flight counts as another call, and its request still points to the original.
		if call.inFlightAt.Load() == c.server && r.call == call && !c.server.events.isClosed() {
			panic("server: this Call is still in flight, and would get the answer to another command: wait for its answer, or make a new one")
		}
		call.inFlightAt.Store(nil)
		*r = request{call: call, calls: c, since: now, deadline: call.Deadline} // This erases any earlier use.
		call.Response, call.Err = nil, nil
		if c.server.config.Tracer != nil {
			r.trace = call.Trace
		}
		if call.Command == nil {
			r.mode, r.staleness, r.read = call.Mode, call.Staleness, call.Read
			if r.staleness > 0 {
				r.mode = raft.Stale
			} else if r.staleness < 0 { // ReadWithin does the same.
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

// encode returns a call's command as the log stores it, with a header byte in front.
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

// answered stores the outcome of a call. The main loop passes the call to the callback later, in [mainLoop.callBack].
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
