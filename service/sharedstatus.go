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

// Each status takes two turns of the server's main loop, and clients before 0.11.0 ask for one more than once a second.
// So callers share a status, as writes share a sync. A caller only gets a status that was begun after its request had
// arrived, so sharing makes no status older. A flood of requests makes them wait for a few milliseconds instead.

const (
	// statusInterval is the least time between two statuses during a flood, on average.
	statusInterval = 20 * time.Millisecond
	// statusBurst is how many statuses may follow each other without that pause.
	statusBurst = 50
	// statusCrowd is how many concurrent callers make a flood. Fewer callers have little to share, so a pause would only
	// slow those callers down.
	statusCrowd = 8
)

// A sharedStatus lets one caller at a time collect a status, for itself and for those that wait.
type sharedStatus struct {
	begun   atomic.Uint64 // how many statuses were begun
	callers atomic.Int64  // how many calls are in progress

	turn       chan struct{} // holds an element while a caller has its turn, and guards the other fields
	last       *api.StatusResponse
	lastNumber uint64
	notBefore  time.Time // for the next status
	isCrowded  bool      // when the last status was complete
}

func newSharedStatus() *sharedStatus { return &sharedStatus{turn: make(chan struct{}, 1)} }

// get returns a status that was begun during the call. Errors are not shared, since they may be the caller's own.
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
