package service

import (
	"context"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
)

// Collecting a status takes two turns of the server's main loop, and clients before 0.11.0 request a status more than
// once a second. To keep many such clients from slowing the server down, concurrent callers share one status, as
// concurrent writes share one sync. One invariant ensures that sharing never makes a status older:
//
//	A caller only gets a status whose collection began after the caller's request had arrived.
//
//	collections   |---- 1 ----|   |---- 2 ----|
//	caller A      arrives ... gets 1
//	callers B, C       arrive ............... both get 2
//
// During a flood of requests, the collections are also spaced out, so that callers wait for a few milliseconds.

const (
	// statusInterval is the minimum average time between two collections during a flood.
	statusInterval = 20 * time.Millisecond
	// statusBurst is how many collections may follow each other before statusInterval applies.
	statusBurst = 50
	// statusCrowd is how many concurrent callers make a flood. Fewer callers have little to share, so a pause would only
	// slow those callers down.
	statusCrowd = 8
)

// A sharedStatus lets one caller at a time collect a status, both for itself and for the callers that are waiting.
type sharedStatus struct {
	begun   atomic.Uint64 // It counts the collections that have begun.
	callers atomic.Int64  // It counts the calls of get that are in progress.

	// turn is a lock that a caller can stop waiting for. It holds an element while it is locked, and guards the fields
	// below.
	turn       chan struct{}
	last       *api.StatusResponse
	lastNumber uint64
	notBefore  time.Time // During a flood, the next collection waits until then.
	isCrowded  bool      // There was a flood when the last collection ended.
}

func newSharedStatus() *sharedStatus { return &sharedStatus{turn: make(chan struct{}, 1)} }

// get returns a status whose collection began during the call. Errors are not shared, because an error may be due to
// the collecting caller's own context.
func (s *sharedStatus) get(
	ctx context.Context, collect func(context.Context) (*api.StatusResponse, error),
) (*api.StatusResponse, error) {
	tooOld := s.begun.Load()
	s.callers.Add(1)
	defer s.callers.Add(-1)
	select {
	case s.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, apierror.Of(&server.Error{Err: context.Cause(ctx)})
	}
	defer func() { <-s.turn }()
	if s.lastNumber <= tooOld {
		if wait := time.Until(s.notBefore); wait > 0 && s.isCrowded && !environment.Sleep(ctx, wait) {
			return nil, apierror.Of(&server.Error{Err: context.Cause(ctx)})
		}
		credit := min(max(time.Since(s.notBefore), 0), (statusBurst-1)*statusInterval)
		s.notBefore = time.Now().Add(statusInterval - credit)
		number := s.begun.Add(1)
		status, err := collect(ctx)
		if err != nil {
			return nil, err
		}
		s.last, s.lastNumber, s.isCrowded = status, number, s.callers.Load() >= statusCrowd
	}
	return proto.CloneOf(s.last), nil // A caller in this process may change its response.
}
