package server

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
)

// A waitingCaller is a goroutine that waits for the main loop to handle its request.
//
// A caller whose context ends must be told whether its request can still take effect. So the loop and the caller race
// for the request, and exactly one of them wins. The loop claims a request before it acts on it, and the caller cancels
// it before it gives up. A cancelled command is certainly never proposed, and a cancelled function is never called.
type waitingCaller struct {
	claimed atomic.Uint32
	done    chan struct{} // The main loop closes it when the request has its result.
}

const (
	unclaimed = iota
	claimedByLoop
	cancelledByCaller
)

func newCaller() waitingCaller { return waitingCaller{done: make(chan struct{})} }

// claim reserves the request for the main loop, which may claim it repeatedly. It returns false if the caller has
// cancelled the request.
func (c *waitingCaller) claim() bool {
	return c.claimed.CompareAndSwap(unclaimed, claimedByLoop) || c.claimed.Load() == claimedByLoop
}

// cancel withdraws the request. It returns false if the main loop has already claimed the request.
func (c *waitingCaller) cancel() bool { return c.claimed.CompareAndSwap(unclaimed, cancelledByCaller) }

func (c *waitingCaller) isCancelled() bool { return c.claimed.Load() == cancelledByCaller }

// A loopCall is a function that another goroutine has the main loop call.
type loopCall struct {
	waitingCaller
	run         func(*mainLoop)
	usesMachine bool // The call must wait until the state machine is free.
}

// A request is a command or a read. One type serves both because a [Call] may be either and embeds its request, so that
// starting a call needs no allocation of its own. A command uses the second group of fields, and a read the third.
type request struct {
	waitingCaller
	since    time.Time // This is when the caller made the request.
	deadline time.Time // This is when the caller gives up, or zero.

	command       []byte   // It has its header, as in the log. It is nil for a read.
	needs         versions // These versions must be in force for the command.
	index         raft.Index
	term          raft.Term // The index and the term identify the command's entry, once it has one.
	requiredTerm  raft.Term // Unless this is 0, the command is refused in any other term.
	trace         Trace     // It is zero if the command is not traced.
	cancelCounted bool      // The command has been counted as abandoned.

	read      func() // This function looks at the state machine. It may be nil.
	mode      raft.ReadMode
	staleness time.Duration // This bounds the age of a stale read. 0 means no bound.
	point     raft.ReadPoint

	response   []byte
	err        *Error
	answeredAt time.Time // It is set only for a traced command.

	// call and calls are what the request belongs to if [Calls.Start] has made it. Otherwise they are nil.
	call  *Call
	calls *Calls
}

func newRequest() *request { return &request{waitingCaller: newCaller()} }

// answer stores the request's result, and wakes its caller or queues the notification for its [Calls].
func (r *request) answer(response []byte, err *Error) {
	r.response, r.err = response, err
	if r.calls != nil {
		r.calls.answered(r)
		return
	}
	close(r.done)
}

// wait queues an event, and blocks until the main loop has handled it for the caller c. If wait returns an error, the
// result may be missing or still be written, so the caller must not read it. Once the loop has claimed a command, the
// end of ctx gives an unknown outcome. A claimed function is waited for instead, because it uses the caller's memory.
func (s *Server) wait(ctx context.Context, e event, c *waitingCaller, isCommand bool) error {
	if err := s.events.push(e); err != nil {
		return &Error{Err: err}
	}
	select {
	case <-c.done:
	case <-ctx.Done():
		switch {
		case c.cancel():
			return &Error{Err: protocol.Cause(ctx)}
		case isCommand:
			return &Error{Unknown: true, Err: protocol.Cause(ctx)}
		}
		<-c.done // The function is already running.
	case <-s.ended:
		select {
		case <-c.done:
		default:
			return &Error{Unknown: isCommand && !c.cancel(), Err: ErrClosed}
		}
	}
	return nil
}

// submit sends a command or a read to the main loop, waits for its result, and returns its error.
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

// Propose replicates a command, waits until this server has applied it, and returns the state machine's response. The
// command and the response are both copied, so the caller owns both buffers. Only the leader accepts commands, and
// Propose neither forwards nor retries them.
//
// The error is an [*Error]. If [Error.Unknown] is set, the command may have taken effect or may still do so, for
// example because ctx ended or leadership was lost after the command had entered the log. A retry may then apply the
// command twice. Otherwise the command has had no effect. Common reasons for that are:
//
//   - [ErrNotLeader]: this server does not lead. [Error.Leader] names the leader, if it is known.
//   - [ErrBusy]: the server is overloaded. For example, so many commands are waiting that this command would miss the
//     deadline of ctx.
//   - [ErrSuperseded]: another leader's entry was committed in the command's place.
//   - [ErrTooLarge]: the command is longer than [Config.CommandBytes].
//   - [ErrNotUpgraded]: the command needs a version that is not in force yet. See [Server.FinalizeUpgrade].
//   - The code [raft.Transferring]: leadership is being transferred.
//   - The code [raft.NoRoom] or [raft.TooMuchUncommitted]: the log or the disk is full, at least for now.
//
// A server that belongs to a service takes commands only through that service. There, Propose accepts only an empty
// command, which acts as a barrier and does not reach the state machine.
func (s *Server) Propose(ctx context.Context, command []byte) ([]byte, error) {
	return s.proposeIn(ctx, command, 0)
}

// proposeIn is [Server.Propose] for a command that is refused in any other term than the given one. Term 0 allows all.
func (s *Server) proposeIn(ctx context.Context, command []byte, term raft.Term) ([]byte, error) {
	if s.loop.applier.Kind() != hosting.Direct && len(command) > 0 {
		return nil, &Error{Err: errNotFramed}
	}
	return ownedServer{s}.Propose(ctx, command, term)
}

// An ownedServer is a server with the additional methods of [hosting.Server], which only its service may call.
type ownedServer struct{ *Server }

// serviceHandle lets a service obtain the ownedServer of a Server, without this package exporting a name for it.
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
	s.reportReply(ctx, r, err, time.Now(), s.loop.passToTracer)
	if err != nil {
		return nil, err
	}
	return r.response, nil
}

// setCommand puts an encoded command into a request, along with the versions that the command needs. It runs in the
// caller's goroutine, because asking the state machine for those versions can take as long as applying the command.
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

// encodeCommand returns a copy of an application's command, with the header that it has in the log.
func (s *Server) encodeCommand(command []byte) ([]byte, error) {
	if len(command) > s.config.CommandBytes {
		return nil, &Error{Code: raft.TooLarge, Err: ErrTooLarge}
	}
	return append(append(make([]byte, 0, applier.CommandHeaderBytes+len(command)), applier.ProgramCommand), command...), nil
}

// reportReply is called when a command's caller continues. It ends the command's trace, and logs a slow command, at
// most once a second. If the command has failed, only r.since and r.command may be read, because the main loop may
// still be writing the result.
func (s *Server) reportReply(ctx context.Context, r *request, failed error, now time.Time, endSpan func(*Span)) {
	if took := now.Sub(r.since); took > s.config.ElectionTimeout {
		if last, second := s.slowAt.Load(), now.Unix(); second != last && s.slowAt.CompareAndSwap(last, second) {
			s.config.Logger.WarnContext(ctx, "a write was slow to commit", "took", took, "bytes", len(r.command))
		}
	}
	if failed == nil && r.trace != (Trace{}) {
		endSpan(&Span{
			Trace: r.trace, Name: "reply", Begin: r.answeredAt, End: now,
			Server: s.loop.acceptor.Identity.Load().Self.ID, Term: r.term, Index: r.index,
		})
	}
}

// Read waits until this server's state machine is as up to date as the mode requires, and then calls look, which may
// read the state machine. The modes are:
//
//   - [raft.Linearizable] sees every command that any member acknowledged before Read was called. It works on followers
//     too, but needs a leader with a quorum.
//   - [raft.Lease] sees the same without a round trip to other servers, but works only on the leader and needs
//     [Config.LeaseReads]. If the leader holds no lease, the read is refused with [raft.NoLease], and you can repeat it
//     as a linearizable read. See also [Config.TrustVMClock].
//   - [raft.Stale] sees whatever this server has applied, and works without a quorum. A server that has joined a
//     cluster may refuse stale reads until it has applied something. In a new cluster whose members began with
//     different bytes, a stale read waits for up to five election timeouts until this server has the cluster's initial
//     state.
//
// The function look runs in the server's goroutine, and commands and other reads wait meanwhile. So it should only copy
// what it needs, and it must not call the server. If it panics, Read returns the panic as an error. When Read returns,
// look has either returned or will never be called, even if ctx has ended.
//
// With a nil function, Read is a barrier that does not wait for the state machine to be free, unless the state
// machine's database must be committed first.
//
// The error is an [*Error]. If it matches [ErrNotLeader], repeat the read on the leader, or after an election.
func (s *Server) Read(ctx context.Context, mode raft.ReadMode, look func()) error {
	r := newRequest()
	r.mode, r.read = mode, look
	return s.submit(ctx, r)
}

// ReadWithin is [Server.Read] with bounded staleness: look sees at least every command that had been committed
// staleness ago. A follower serves the read by itself if the leader has confirmed a read that this follower began
// within that time. Otherwise, or if staleness is not positive, the read is [raft.Linearizable].
func (s *Server) ReadWithin(ctx context.Context, staleness time.Duration, look func()) error {
	if staleness <= 0 { // In a request, 0 would allow any staleness.
		return s.Read(ctx, raft.Linearizable, look)
	}
	r := newRequest()
	r.mode, r.staleness, r.read = raft.Stale, staleness, look
	return s.submit(ctx, r)
}
