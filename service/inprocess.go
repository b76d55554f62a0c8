package service

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/forwarding"
	"github.com/driftless-raft/driftless/service/internal/hosted"
	"github.com/driftless-raft/driftless/service/internal/poll"
)

// The methods in this file let the application that runs the service use its state machine directly, without a client
// that connects to its own process.

// Apply replicates a command, waits until [Config.Machine] has applied it on the leader, and returns the state
// machine's response. It works on any server, because a follower forwards the command to the leader. Apply retries
// through elections until ctx is done, and a session ensures that the command is applied only once. The caller may
// reuse command after Apply has returned.
//
// Apply does not wait for every failure to pass. It returns an error if a log or disk is still full after one retry, or
// if this server has stopped. If its session has ended, Apply continues in a new session, unless an earlier attempt may
// have applied the command. In that case it fails with an unknown outcome.
//
// This server's own state machine may not have applied the command yet when Apply returns. Call [Service.Barrier]
// before you read the local state.
//
// An error is a [*server.Error], whose Unknown field says whether the command may have been applied anyway. The only
// other error is [client.ErrResponseTooLong], which means that the command was
// applied.
func (s *Service) Apply(ctx context.Context, command []byte) ([]byte, error) {
	begun := time.Now()
	own, err := s.sessions.take(ctx)
	if err != nil {
		s.failures.CountSince(ctx, apierror.Of(err), begun)
		return nil, err
	}
	defer s.sessions.put(own)
	// The step is random, so that the copies of a cloned virtual machine don't give different commands the same number.
	own.Sequence += 1 + rand.Uint64N(1<<20)
	for unknown := false; ; {
		_, changed := s.forwarder.Leader()
		response, wasSent, err := s.applyIn(ctx, own, command)
		reason, _ := errorinfo.Reason(err)
		unknown = unknown || wasSent && reason == protocol.OutcomeUnknown
		switch {
		case err == nil:
			return response, nil
		case reason == protocol.ResponseTooLong:
			return nil, client.ErrResponseTooLong
		case reason == protocol.SessionEnded || reason == protocol.SessionOvertaken:
			own.Id = 0
			if !unknown {
				continue
			}
		case awaitNextAttempt(ctx, changed, reason):
			continue
		}
		s.failures.CountSince(ctx, err, begun)
		return nil, programError(ctx, err, unknown)
	}
}

// applyIn makes one attempt to apply a command at the leader, in the given session. It first opens the session if the
// session has no ID yet. wasSent is false if the attempt failed before the command itself was sent.
func (s *Service) applyIn(ctx context.Context, own *api.Session, command []byte) (_ []byte, wasSent bool, _ error) {
	if own.GetId() == 0 {
		opened, err := forwarding.Serve(ctx, s.forwarder, &api.OpenSessionRequest{}, s.requests.OpenSession,
			forwarding.Member.OpenSession)
		own.Id = opened.GetId()
		if err != nil {
			return nil, false, err
		}
	}
	request := &api.ApplyRequest{Command: command, Session: own}
	applied, err := forwarding.Serve(ctx, s.forwarder, request, s.requests.Apply, forwarding.Member.Apply)
	return applied.GetResponse(), true, err
}

// Barrier blocks until this server has applied every command that was acknowledged before the call, on any server. If
// the state machine is [statemachine.Durable], Barrier also waits until those commands are committed to its database. A
// read of the local state that follows Barrier is therefore linearizable.
//
// The server keeps applying commands after Barrier has returned. To avoid a data race on in-memory state, protect the
// state with a mutex, or read it in a callback of [server.Server.Read].
//
// Barrier works on any server, and retries through elections until ctx is done. An error is a [*server.Error].
func (s *Service) Barrier(ctx context.Context) error {
	return s.retryRead(ctx, func() error { return s.requests.ReadMachine(ctx, api.Freshness_LINEARIZABLE, 0, nil) })
}

// Query runs a read-only query on this server's copy of [Config.Machine], once that copy is as recent as freshness
// demands, and returns the result. It is served like a client's query, so it needs no mutex, and it goes to [Config.Query]
// if that is set.
//
// Query works on any server, and retries through elections until ctx is done. An error is a [*server.Error].
func (s *Service) Query(ctx context.Context, query []byte, freshness client.Freshness) ([]byte, error) {
	request := &api.QueryRequest{Question: bytes.Clone(query)} // The state machine may get it after ctx is done.
	request.Freshness, request.StalenessMaxMs = freshness.Proto()
	var result *api.QueryResponse
	err := s.retryRead(ctx, func() (err error) {
		result, err = s.requests.Ask(ctx, request, func() {})
		return err
	})
	return result.GetAnswer(), err
}

// retryRead repeats a read of this server's state machine until it succeeds, or fails for a reason that will not pass.
func (s *Service) retryRead(ctx context.Context, read func() error) error {
	begun := time.Now()
	for {
		_, changed := s.forwarder.Leader()
		err := read()
		if err == nil {
			return nil
		}
		if reason, _ := errorinfo.Reason(err); !awaitNextAttempt(ctx, changed, reason) {
			s.failures.CountSince(ctx, err, begun)
			return programError(ctx, err, false)
		}
	}
}

// awaitNextAttempt reports whether a request that has failed for the given reason is worth retrying at this server. If
// so, it first pauses briefly, or until changed signals a change of leader.
func awaitNextAttempt(ctx context.Context, changed <-chan struct{}, reason string) bool {
	passes := reason == protocol.OutcomeUnknown || apierror.Describe(reason).RetryDelay == apierror.ShortRetryDelay
	return passes && reason != protocol.Stopped && poll.AwaitChange(ctx, changed, apierror.ShortRetryDelay)
}

// causeByReason maps error reasons to the errors that an application can test for with [errors.Is].
var causeByReason = map[string]error{
	protocol.Stopped: server.ErrClosed, protocol.Busy: server.ErrBusy, protocol.NotUpgraded: server.ErrNotUpgraded,
	protocol.ValueTooLong: server.ErrTooLarge, protocol.TimedOut: context.DeadlineExceeded,
}

// programError converts a gRPC error, which is meant for clients, into the [*server.Error] that the application's
// direct calls return. unknown says whether the request may have taken effect.
func programError(ctx context.Context, err error, unknown bool) error {
	reason, _ := errorinfo.Reason(err)
	text := strings.TrimPrefix(strings.TrimPrefix(status.Convert(err).Message(), "refused: "),
		"it may or may not have happened: ")
	cause := causeByReason[reason]
	if !unknown && errors.Is(err, server.ErrNotLeader) {
		cause = server.ErrNotLeader
	}
	return &server.Error{Unknown: unknown, Err: &causedError{text, errors.Join(protocol.Cause(ctx), cause)}}
}

// A causedError wraps a cause without printing it, because its text describes the cause already.
type causedError struct {
	text  string
	cause error
}

func (e *causedError) Error() string { return e.text }

func (e *causedError) Unwrap() error { return e.cause }

// ownSessionsMax limits the concurrent calls of [Service.Apply], and further calls wait. Each call needs a session, and
// with this limit the servers of the largest cluster still leave half of all sessions to clients.
const ownSessionsMax = hosted.CustomSessionsMax / raft.MaxMembers / 2

// ownSessions is the pool of sessions for [Service.Apply]. A session carries one command at a time, so the pool grows
// to the highest number of concurrent calls.
type ownSessions struct {
	inUse chan struct{} // It holds one element for each call in progress.
	mutex sync.Mutex
	idle  []*api.Session
}

// take returns a session for the caller's exclusive use, and waits if all are taken. A new session is not open yet, and
// has the ID 0.
func (o *ownSessions) take(ctx context.Context) (*api.Session, error) {
	select {
	case o.inUse <- struct{}{}:
	case <-ctx.Done():
		return nil, &server.Error{Err: protocol.Cause(ctx)}
	}
	o.mutex.Lock()
	defer o.mutex.Unlock()
	if len(o.idle) == 0 {
		return &api.Session{}, nil
	}
	taken := o.idle[len(o.idle)-1]
	o.idle = o.idle[:len(o.idle)-1]
	return taken, nil
}

func (o *ownSessions) put(idle *api.Session) {
	o.mutex.Lock()
	if probe.Enabled {
		probe.Invariant(!slices.Contains(o.idle, idle), "a session belongs to one call of Apply at a time")
	}
	o.idle = append(o.idle, idle)
	o.mutex.Unlock()
	<-o.inUse
}

// Lead runs work on the leader only. It calls work once for each term in which this server is the leader, as soon as
// the server is ready (see [Service.Ready]) and has applied the commands of all earlier terms. The context of work is
// cancelled when the server learns that it is no longer the leader. The calls of work never overlap.
//
// A leader that is paused or cut off learns late that it has been replaced, so work may briefly run on two servers.
// Before an action that must happen only once, propose a command that claims the action with
// [server.LeaderTerm.Propose], and go ahead only if that succeeds. Propose sends a command to [Config.Machine], and is
// rejected once the term is over. It never retries a command, and therefore needs no session.
//
// Lead blocks until ctx is done or the server has stopped, and until work has returned. Its error says which of the two
// has ended it.
func (s *Service) Lead(ctx context.Context, work func(context.Context, server.LeaderTerm)) error {
	return s.server.Lead(ctx, func(ctx context.Context, l server.LeaderTerm) {
		if s.Ready(ctx) != nil {
			return
		}
		l.Propose = func(ctx context.Context, command []byte) ([]byte, error) {
			response, err := s.requests.ApplyInTerm(ctx, command, l.Term)
			if reason, _ := errorinfo.Reason(err); reason != "" {
				return nil, programError(ctx, err, false)
			}
			return response, err
		}
		work(ctx, l)
	})
}
