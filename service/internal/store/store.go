package store

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/failures"
	"github.com/driftless-raft/driftless/service/internal/poll"
	"github.com/driftless-raft/driftless/service/internal/requests"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// An API serves the requests that only a key-value store has, and that are no single read or write.
type API interface {
	Watch(r *api.WatchRequest, stream api.KeyValue_WatchServer) error
	List(r *api.RangeRequest, stream api.Coordination_ListServer) error
	Wait(stream api.Locks_WaitServer) error
	Acquire(ctx context.Context, r *api.AcquireRequest) (*api.AcquireResponse, error)

	// HTTP needs the steps of Watch and List one by one.
	FirstRevision(ctx context.Context, r *api.WatchRequest) (uint64, error)
	SendChanges(ctx context.Context, r *api.WatchRequest, keepAlive bool, send func(*api.WatchResponse) error) error
	SendPages(view kv.View, r *api.RangeRequest, send func(*api.RangeResponse) error) error
}

// A Config has all that a [Store] uses.
type Config struct {
	Machine       *Machine
	Server        *server.Server
	Proposer      requests.Proposer // the same server
	ClusterID     func() uint64     // of the same server
	Requests      *requests.Handler
	Problems      *problems.List
	Causes        failures.Causes
	Events        int // how many changes are kept for watchers
	ClockErrorPPM uint32
}

// A Store implements [API] for a [Machine], and lets its keys expire.
type Store struct {
	machine       *Machine
	server        *server.Server
	proposer      requests.Proposer
	requests      *requests.Handler
	cluster       func() uint64
	problems      *problems.List
	causes        failures.Causes
	remembered    int
	clockErrorPPM uint32

	progress       watchProgress
	heartbeats     *heartbeats
	leaderSilences atomic.Uint64 // how often sleeping watchers were woken because no leader was heard
	lists          atomic.Int32  // that are being sent
}

// New returns the store of a running server. The caller calls [Store.Run].
func New(c *Config) *Store {
	return &Store{
		machine: c.Machine, server: c.Server, proposer: c.Proposer, requests: c.Requests, cluster: c.ClusterID,
		problems: c.Problems, causes: c.Causes, remembered: c.Events, clockErrorPPM: c.ClockErrorPPM,
		heartbeats: newHeartbeats(),
	}
}

// Run does the store's own work until the context ends.
func (s *Store) Run(ctx context.Context) {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	tasks.Go(func() { s.tendWatchers(ctx) })
	tasks.Go(func() { s.sendHeartbeats(ctx) })
	tasks.Go(func() { s.monitor(ctx) })
	_ = s.server.Lead(ctx, func(ctx context.Context, l server.LeaderTerm) { // It ends with the server.
		closeQueues := s.machine.openQueues(ctx.Done())
		defer closeQueues()
		s.keepClock(ctx, l.Term)
	})
}

const monitorInterval = 2 * time.Second

// monitor reports when the store nears its quota, and frees saved events that are no longer needed.
func (s *Store) monitor(ctx context.Context) {
	for poll.Pause(ctx, monitorInterval) == nil {
		s.dropSavedEvents(s.remembered)
		if stored, limit := s.machine.Usage(); limit > 0 && stored >= limit/100*protocol.QuotaWarningPercent {
			s.problems.Set(problems.NearQuota, "", stored, limit)
		} else {
			s.problems.Clear(problems.NearQuota, "")
		}
	}
}
