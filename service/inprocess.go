package service

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/outcome"
	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/forwarding"
	"github.com/driftless-raft/driftless/service/internal/hosted"
	"github.com/driftless-raft/driftless/service/internal/poll"
)

// These methods serve the program that runs the service, without a client of itself.

// Apply has [Config.Machine] apply a command exactly once, and returns its response. Any server takes it: a follower
// forwards it, and it is repeated through elections until the context ends. Call [Service.Barrier] to see it here.
//
// A [*server.Error] says whether the command may have been applied all the same. The only other error is
// client.ErrResponseTooLong, after which it was.
func (s *Service) Apply(ctx context.Context, command []byte) ([]byte, error) {
	begun := time.Now()
	own, err := s.sessions.take(ctx)
	if err != nil {
		s.failures.CountSince(ctx, apierror.Of(err), begun)
		return nil, err
	}
	defer s.sessions.put(own)
	own.Sequence += 1 + rand.Uint64N(1<<20) // The step is random for the same reason as in package client.
	for unknown := false; ; {
		_, changed := s.forwarder.Leader()
		response, wasSent, err := s.applyIn(ctx, own, command)
		reason, _ := errorinfo.Reason(err)
		unknown = unknown || wasSent && reason == protocol.OutcomeUnknown
		switch {
		case err == nil:
			return response, nil
		case reason == protocol.ResponseTooLong:
			return nil, protocol.ErrResponseTooLong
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

// applyIn sends a command to the leader. It first opens the session if that has no number.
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

// Barrier returns when this server has applied all commands that were acknowledged before the call, and has committed
// them if its machine is [statemachine.Durable]. A read of the program's own database is linearizable then. It waits
// through elections until the context ends. Its error is a [*server.Error].
func (s *Service) Barrier(ctx context.Context) error {
	begun := time.Now()
	for {
		_, changed := s.forwarder.Leader()
		err := s.requests.ReadMachine(ctx, api.Freshness_LINEARIZABLE, 0, nil)
		if err == nil {
			return nil
		}
		if reason, _ := errorinfo.Reason(err); !awaitNextAttempt(ctx, changed, reason) {
			s.failures.CountSince(ctx, err, begun)
			return programError(ctx, err, false)
		}
	}
}

// awaitNextAttempt reports whether another attempt at this server may succeed, after a pause.
func awaitNextAttempt(ctx context.Context, changed <-chan struct{}, reason string) bool {
	passes := reason == protocol.OutcomeUnknown || apierror.Describe(reason).RetryDelay == apierror.ShortRetryDelay
	return passes && reason != protocol.Stopped && poll.AwaitChange(ctx, changed, apierror.ShortRetryDelay)
}

// causeByReason has the errors of package server that a program can look for.
var causeByReason = map[string]error{
	protocol.Stopped: server.ErrClosed, protocol.Busy: server.ErrBusy, protocol.NotUpgraded: server.ErrNotUpgraded,
	protocol.ValueTooLong: server.ErrTooLarge, protocol.TimedOut: context.DeadlineExceeded,
}

// programError converts an error for clients into one for the server's own program.
func programError(ctx context.Context, err error, unknown bool) error {
	reason, _ := errorinfo.Reason(err)
	text := strings.TrimPrefix(strings.TrimPrefix(status.Convert(err).Message(), "refused: "),
		"it may or may not have happened: ")
	cause := causeByReason[reason]
	if !unknown && errors.Is(err, server.ErrNotLeader) {
		cause = server.ErrNotLeader
	}
	return &server.Error{Unknown: unknown, Err: &causedError{text, errors.Join(outcome.Cause(ctx), cause)}}
}

// A causedError has a cause that its text covers already.
type causedError struct {
	text  string
	cause error
}

func (e *causedError) Error() string { return e.text }

func (e *causedError) Unwrap() error { return e.cause }

// ownSessionsMax is how many calls of Apply are in progress at a time. Further ones wait, so that the servers of the
// largest cluster leave half of the sessions to clients.
const ownSessionsMax = hosted.CustomSessionsMax / raft.MaxMembers / 2

// ownSessions holds the sessions that Apply uses. There are as many as there were concurrent calls.
type ownSessions struct {
	inUse chan struct{} // holds an element for each call
	mutex sync.Mutex
	idle  []*api.Session
}

// take returns a session, which may not be open yet.
func (o *ownSessions) take(ctx context.Context) (*api.Session, error) {
	select {
	case o.inUse <- struct{}{}:
	case <-ctx.Done():
		return nil, &server.Error{Err: outcome.Cause(ctx)}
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

// Lead is [server.Server.Lead] for [Config.Machine]. Its proposals need no session, since they are never repeated.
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
