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

// An API serves the key-value requests that are more than a single read or write: watches, lists and waits for a lock.
// [Store] implements it, and documents its methods. [Absent] refuses them all.
type API interface {
	Watch(r *api.WatchRequest, stream api.KeyValue_WatchServer) error
	List(r *api.RangeRequest, stream api.Coordination_ListServer) error
	Wait(stream api.Locks_WaitServer) error
	Acquire(ctx context.Context, r *api.AcquireRequest) (*api.AcquireResponse, error)

	// FirstRevision, SendChanges and SendPages are the steps of Watch and List. The HTTP gateway calls them separately,
	// because it has no gRPC stream and retries the first step itself.
	FirstRevision(ctx context.Context, r *api.WatchRequest) (uint64, error)
	SendChanges(ctx context.Context, r *api.WatchRequest, keepAlive bool, send func(*api.WatchResponse) error) error
	SendPages(view kv.View, r *api.RangeRequest, send func(*api.RangeResponse) error) error
}

// A Config holds the dependencies and settings of a [Store].
type Config struct {
	// Machine is the state machine that Server runs.
	Machine *Machine
	Server  *server.Server
	// Proposer proposes commands to Server. The store uses it for the ticks that make keys expire.
	Proposer requests.Proposer
	// ClusterID returns the ID of Server's cluster, or 0 while Server belongs to none.
	ClusterID func() uint64
	// Requests admits the requests of clients, and carries out the store's reads and its writes of locks.
	Requests *requests.Handler
	// Problems is the list in which the store reports that it is near its quota.
	Problems *problems.List
	// Causes tells the flight recorder why a client was refused.
	Causes failures.Causes
	// Events is how many changes the watch history holds. It must be the number that was passed to [OpenMachine].
	Events int
	// ClockErrorPPM is how much too fast this server's clock may run, in parts per million. The store deducts this
	// error from the time that it measures, so that no key expires early. 0 means 500.
	ClockErrorPPM uint32
}

// A Store implements [API] for a [Machine], and makes keys expire while its server leads. It is safe for concurrent
// use.
type Store struct {
	machine  *Machine
	server   *server.Server
	proposer requests.Proposer
	requests *requests.Handler
	cluster  func() uint64
	problems *problems.List
	causes   failures.Causes
	// remembered is how many changes the watch history holds.
	remembered    int
	clockErrorPPM uint32

	progress   watchProgress
	heartbeats *heartbeats
	// leaderSilences counts how often the sleeping watchers were woken because no leader was heard. A watcher ends if
	// the count has changed during its sleep.
	leaderSilences atomic.Uint64
	// lists counts the lists of several pages that are being sent.
	lists atomic.Int32
}

// New returns the store of a running server. The caller must also call [Store.Run], without which no key expires, no
// client can wait for a lock, and no watch gets heartbeats.
func New(c *Config) *Store {
	return &Store{
		machine: c.Machine, server: c.Server, proposer: c.Proposer, requests: c.Requests, cluster: c.ClusterID,
		problems: c.Problems, causes: c.Causes, remembered: min(c.Events, eventsMax), clockErrorPPM: c.ClockErrorPPM,
		heartbeats: newHeartbeats(),
	}
}

// Run runs the store's background tasks, and returns when the context has ended. On every server, these tasks look
// after the watchers and report on the quota. During each term in which the server leads, Run also keeps the lock
// queues open, and proposes the ticks that make keys expire.
func (s *Store) Run(ctx context.Context) {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	tasks.Go(func() { s.tendWatchers(ctx) })
	tasks.Go(func() { s.sendHeartbeats(ctx) })
	tasks.Go(func() { s.monitor(ctx) })
	// Lead fails only when the context or the server has ended, so its error needs no handling.
	_ = s.server.Lead(ctx, func(ctx context.Context, l server.LeaderTerm) {
		closeQueues := s.machine.openQueues(ctx.Done())
		defer closeQueues()
		s.keepClock(ctx, l.Term)
	})
}

// monitorInterval is how often [Store.monitor] checks the quota and the saved watch history.
const monitorInterval = 2 * time.Second

// monitor reports a problem while the store is near its quota, and frees the saved watch history once it is no longer
// needed. It returns when the context ends.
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
