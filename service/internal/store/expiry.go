package store

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/expiry"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/hosted"
	"github.com/driftless-raft/driftless/service/internal/poll"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// An expiryWatch keeps the facts for package expiry up to date. The store's mutex guards them.
type expiryWatch struct {
	clock raft.Clock
	facts expiry.Facts
	wake  chan struct{} // the time of a key has to start
	hurry chan func()   // asks for a tick, after which the function is called
}

func (w *expiryWatch) applied(store *kv.Store, index raft.Index, command []byte) {
	w.facts.Applied = index
	if len(command) == 0 || command[0] < protocol.TransactCommand {
		return // A deletion may leave an outdated deadline in the facts, which costs one tick.
	}
	if ticked := command[0] == protocol.TickCommand; ticked || w.facts.Waiting == 0 {
		w.observe(store, ticked)
	}
}

func (w *expiryWatch) observe(store *kv.Store, ticked bool) {
	w.facts.Clock, w.facts.Deadline, w.facts.Waiting = store.Clock()
	if ticked {
		w.facts.TickedAt = w.clock.Now()
	}
	if w.facts.Waiting != 0 {
		select {
		case w.wake <- struct{}{}:
		default:
		}
	}
}

func (m *Machine) expiryFacts() (expiry.Facts, raft.Instant) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.loading == nil {
		m.expiry.facts.Keys = m.store.View().Expiring()
	}
	return m.expiry.facts, m.expiry.clock.Now()
}

// keepClock proposes ticks during one term. They pass no admission, since they only make the store smaller.
func (s *Store) keepClock(ctx context.Context, term raft.Term) {
	const defaultErrorPPM = 500 // as in package server
	m := s.machine
	facts, now := m.expiryFacts()
	keeper := expiry.NewKeeper(facts, now, cmp.Or(s.clockErrorPPM, defaultErrorPPM))
	for ticked := func() {}; ctx.Err() == nil; facts, now = m.expiryFacts() {
		tick, wait := keeper.Next(facts, now)
		if wait == 0 {
			applied := s.proposeTicks(ctx, tick, term)
			ticked()
			keeper.Proposed(tick, now, applied)
			if applied == 0 {
				_ = poll.Pause(ctx, apierror.ShortRetryDelay)
			}
			continue
		}
		select {
		case <-ctx.Done():
		case <-m.expiry.wake:
		case ticked = <-m.expiry.hurry:
			keeper.Hurry()
		case <-time.After(wait):
		}
	}
}

// proposeTicks proposes one round, and returns how many of its ticks were applied.
func (s *Store) proposeTicks(ctx context.Context, tick expiry.Tick, term raft.Term) int {
	command := kv.AppendTick([]byte{hosted.DirectCommand}, tick.Clock, tick.Seen)
	var round sync.WaitGroup
	var applied atomic.Int32
	for range tick.Count {
		round.Go(func() {
			if _, err := s.proposer.Propose(ctx, command, term); err == nil {
				applied.Add(1)
			}
		})
	}
	round.Wait()
	return int(applied.Load())
}

// lastTickTimeout is how long a leader delays its end for a tick.
const lastTickTimeout = 500 * time.Millisecond

// SaveClock has a leader write the passing time before it hands over. The next one may have started since the last tick.
func (s *Store) SaveClock(ctx context.Context) {
	m := s.machine
	m.mutex.Lock()
	isNeeded := m.queues.termEnded != nil && m.expiry.facts.Deadline != 0
	m.mutex.Unlock()
	if !isNeeded {
		return
	}
	ctx, done := context.WithTimeout(ctx, lastTickTimeout)
	defer done()
	select {
	case m.expiry.hurry <- done:
		<-ctx.Done()
	case <-ctx.Done():
	}
}

// TimeLeft returns about how long a key of a view has left, which is never 0. The key must be one that expires.
func (m *Machine) TimeLeft(view kv.View, key string) time.Duration {
	left := view.TTL(key)
	if deadline := view.Deadline(key); deadline != 0 {
		facts, now := m.expiryFacts()
		left = min(left, facts.Left(deadline, now))
	}
	return max(left, time.Millisecond)
}
