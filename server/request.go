package server

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/outcome"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
)

// A waitingCaller is a goroutine that waits for the main loop. Either the loop claims what it has asked for, or the caller
// cancels it: a cancelled command is certainly not proposed, and a cancelled function not called.
type waitingCaller struct {
	claimed atomic.Uint32
	done    chan struct{} // closed by the main loop when there is an answer
}

const (
	unclaimed = iota
	claimedByLoop
	cancelledByCaller
)

func newCaller() waitingCaller { return waitingCaller{done: make(chan struct{})} }

// claim is called by the main loop, and returns false if the caller has cancelled.
func (c *waitingCaller) claim() bool {
	return c.claimed.CompareAndSwap(unclaimed, claimedByLoop) || c.claimed.Load() == claimedByLoop
}

// cancel returns false if the main loop has claimed the request before.
func (c *waitingCaller) cancel() bool { return c.claimed.CompareAndSwap(unclaimed, cancelledByCaller) }

// A loopCall is a function that the main loop calls.
type loopCall struct {
	waitingCaller
	run         func(*mainLoop)
	usesMachine bool
}

// A request is a command or a read. One type serves both because a [Call] may be either and embeds its request, so that
// starting calls allocates nothing for each. A command uses the second group of fields, a read the third.
type request struct {
	waitingCaller
	since    time.Time
	deadline time.Time // when its caller gives up, or zero

	command       []byte   // with its header, as in the log; nil: this is a read
	needs         versions // that must be in force for it
	index         raft.Index
	term          raft.Term // of the entry
	requiredTerm  raft.Term // it is refused in any other; 0: none
	trace         Trace     // zero: it is not traced
	cancelCounted bool

	read      func() // looks at the state machine; or nil
	mode      raft.ReadMode
	staleness time.Duration // the most that a stale read accepts; 0: any
	point     raft.ReadPoint

	response   []byte
	err        *Error
	answeredAt time.Time // of a traced command

	call  *Call // that it belongs to, or nil
	calls *Calls
}

func newRequest() *request { return &request{waitingCaller: newCaller()} }

// answer ends the request.
func (r *request) answer(response []byte, err *Error) {
	r.response, r.err = response, err
	if r.calls != nil {
		r.calls.answered(r)
		return
	}
	close(r.done)
}

// wait queues an event and waits until the main loop has answered its caller. If it returns an error there may be no
// answer.
func (s *Server) wait(ctx context.Context, e event, c *waitingCaller, isCommand bool) error {
	if err := s.events.push(e); err != nil {
		return &Error{Err: err}
	}
	select {
	case <-c.done:
	case <-ctx.Done():
		switch {
		case c.cancel():
			return &Error{Err: outcome.Cause(ctx)}
		case isCommand:
			return &Error{Unknown: true, Err: outcome.Cause(ctx)}
		}
		<-c.done // the function is running
	case <-s.ended:
		select {
		case <-c.done:
		default:
			return &Error{Unknown: isCommand && !c.cancel(), Err: ErrClosed}
		}
	}
	return nil
}

// submit waits for the answer to a request.
func (s *Server) submit(ctx context.Context, r *request) error {
	r.since = time.Now()
	r.deadline, _ = ctx.Deadline()
	if err := s.wait(ctx, event{request: r}, &r.waitingCaller, r.command != nil); err != nil {
		return err
	}
	if r.err != nil {
		return r.err
	}
	return nil
}

// inLoop has the main loop call a function, and waits until it has returned.
func (s *Server) inLoop(ctx context.Context, do func(*mainLoop)) error {
	a := &loopCall{waitingCaller: newCaller(), run: do}
	return s.wait(ctx, event{action: a}, &a.waitingCaller, false)
}

// Propose has a command replicated and returns the state machine's response, once this
// server has applied it. Only the leader can: others refuse and say who leads. An [*Error]
// says whether the command may have taken effect all the same. The command is copied, and so is the response.
// If so many commands are waiting that this one would miss the context's deadline, it is refused with [ErrBusy].
//
// The server of a service refuses all commands but the service's own. It accepts an empty one as a barrier, which reaches no machine.
func (s *Server) Propose(ctx context.Context, command []byte) ([]byte, error) {
	return s.proposeIn(ctx, command, 0)
}

func (s *Server) proposeIn(ctx context.Context, command []byte, term raft.Term) ([]byte, error) {
	if s.loop.applier.Kind() != hosting.Direct && len(command) > 0 {
		return nil, &Error{Err: errNotFramed}
	}
	return ownedServer{s}.Propose(ctx, command, term)
}

// An ownedServer is a server as its service sees it.
type ownedServer struct{ *Server }

// serviceHandle lets a service find that without an exported name.
type serviceHandle = hosting.Handle[Call, Calls]

// Propose implements [hosting.Server].
func (s ownedServer) Propose(ctx context.Context, command []byte, term raft.Term) ([]byte, error) {
	encoded, err := s.encodeCommand(command)
	if err != nil {
		return nil, err
	}
	r := newRequest()
	if err := s.setCommand(r, encoded); err != nil {
		return nil, err
	}
	r.requiredTerm = term
	if s.config.Tracer != nil {
		r.trace = s.config.Tracer.Sampled(ctx)
	}
	err = s.submit(ctx, r)
	s.reportReply(ctx, r, err, time.Now(), func(reply *Span) { s.config.Tracer.Ended(reply) })
	if err != nil {
		return nil, err
	}
	return r.response, nil
}

// setCommand gives a request a program's command, as the log holds it. The caller's goroutine asks the machine for its
// version, which can take as long as applying it.
func (s *Server) setCommand(r *request, encoded []byte) error {
	r.command = encoded
	err := hosting.Shield("the state machine's Needs", func() {
		r.needs.release, r.needs.machine = s.loop.applier.Needs(encoded)
	})
	if err != nil {
		return s.loop.reportPanic(err)
	}
	return nil
}

// encodeCommand returns a program's command as the log holds it.
func (s *Server) encodeCommand(command []byte) ([]byte, error) {
	if len(command) > s.config.CommandBytes {
		return nil, &Error{Code: raft.TooLarge, Err: ErrTooLarge}
	}
	return append(append(make([]byte, 0, applier.CommandHeaderBytes+len(command)), applier.ProgramCommand), command...), nil
}

// reportReply ends the trace of a command when its caller continues, and logs a slow command, at most one a second. If
// the command has failed, only since and command may be read: the main loop may be writing its answer.
func (s *Server) reportReply(ctx context.Context, r *request, failed error, now time.Time, endSpan func(*Span)) {
	if took := now.Sub(r.since); took > s.config.ElectionTimeout {
		if last, second := s.slowAt.Load(), now.Unix(); second != last && s.slowAt.CompareAndSwap(last, second) {
			s.config.Logger.WarnContext(ctx, "a command was slow", "took", took, "bytes", len(r.command))
		}
	}
	if failed == nil && r.trace != (Trace{}) {
		endSpan(&Span{
			Trace: r.trace, Name: "reply", Begin: r.answeredAt, End: now,
			Server: s.loop.acceptor.Identity.Load().Self.ID, Term: r.term, Index: r.index,
		})
	}
}

// Read calls a function once it may read the state machine in the given mode. Commands and other reads wait while the
// function runs: it should copy what it needs and return, and must not call the server. When Read returns, the function
// has returned, or is never called. Its panic becomes the error. A read with a nil function does not wait for the machine to be free.
//
// [raft.Linearizable] reads see every write that was acknowledged before Read was called, at any member;
// [raft.Lease] reads the same, at the leader only; [raft.Stale] reads see what this server has applied. A server that
// has joined refuses them until it has applied something. In a new cluster whose members began with different bytes,
// stale reads wait for up to five election timeouts until this server has the cluster's initial state.
func (s *Server) Read(ctx context.Context, mode raft.ReadMode, look func()) error {
	r := newRequest()
	r.mode, r.read = mode, look
	return s.submit(ctx, r)
}

// ReadWithin is [Server.Read] of a state that contains everything committed until the given time ago. The server answers
// itself if a read that it began since then was confirmed. Otherwise it reads as for [raft.Linearizable].
func (s *Server) ReadWithin(ctx context.Context, staleness time.Duration, look func()) error {
	if staleness <= 0 { // which would mean any staleness
		return s.Read(ctx, raft.Linearizable, look)
	}
	r := newRequest()
	r.mode, r.staleness, r.read = raft.Stale, staleness, look
	return s.submit(ctx, r)
}
