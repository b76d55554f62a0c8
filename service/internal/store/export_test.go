package store

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/expiry"
	"github.com/driftless-raft/driftless/service/internal/operations"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// These names are for the tests that run whole services, which must be in another package.

const (
	MonitorInterval     = monitorInterval
	ReservationTime     = reservationTime
	ReservedTTLMax      = reservedTTLMax
	SlowWatcherInterval = slowWatcherInterval
	TurnTime            = turnTime
	WatchBatchEvents    = watchBatchEvents
)

type Sleepers = sleepers

var NewMachine = newMachine

func (m *Machine) ExpiryFacts() (expiry.Facts, raft.Instant) { return m.expiryFacts() }

func (m *Machine) QuotaReserve() *quotaReserve { return &m.reserve }

func (m *Machine) SavedHistory() *atomic.Pointer[savedWatchHistory] { return &m.savedHistory }

func (m *Machine) WithSleepers(do func(*sleepers)) { m.withSleepers(do) }

func (r *quotaReserve) Take(w operations.Write, view kv.View, now time.Time) bool {
	return r.take(w, view, now)
}

func (s *Store) CheckLeader(ctx context.Context) error { return s.checkLeader(ctx) }

func (s *sleepers) ByPrefix() map[watchedKeys]*trackedPrefix { return s.byPrefix }

func (s *sleepers) Lengths() []prefixLength { return s.lengths }

func (w *watcher) After() uint64 { return w.after }

func (w *watcher) Events() []kv.Event { return w.events }

func (w *watcher) Matched() uint64 { return w.matched }

func (w *watcher) Next(ctx context.Context) (*api.WatchResponse, error) { return w.next(ctx) }

func (w *watcher) Run(ctx context.Context, responses chan<- *api.WatchResponse, failed <-chan error) error {
	return w.run(ctx, responses, failed)
}

func NewWatcher(s *Store, prefix string) *watcher {
	return &watcher{Store: s, prefix: watchedKeys{text: prefix}}
}
