package service

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/expiry"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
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
	if w.facts.Applied = index; len(command) == 0 || command[0] < protocol.TransactCommand {
		return // A deletion may leave an outdated deadline in the facts, which costs one tick.
	}
	if ticked := command[0] == protocol.TickCommand; ticked || w.facts.Waiting == 0 {
		w.observe(store, ticked)
	}
}

func (w *expiryWatch) observe(store *kv.Store, ticked bool) {
	if w.facts.Clock, w.facts.Deadline, w.facts.Waiting = store.Clock(); ticked {
		w.facts.TickedAt = w.clock.Now()
	}
	if w.facts.Waiting != 0 {
		select {
		case w.wake <- struct{}{}:
		default:
		}
	}
}

func (m *storeMachine) expiryFacts() (expiry.Facts, raft.Instant) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.loading == nil {
		m.expiry.facts.Keys = m.store.View().Expiring()
	}
	return m.expiry.facts, m.expiry.clock.Now()
}

// keepClock proposes ticks during one term. They pass no admission, since they only make the store smaller.
func (h *host) keepClock(ctx context.Context, term raft.Term, clockErrorPPM uint32) {
	const defaultErrorPPM = 500 // as in package server
	m := h.store()
	facts, now := m.expiryFacts()
	keeper := expiry.NewKeeper(facts, now, cmp.Or(clockErrorPPM, defaultErrorPPM))
	for ticked := func() {}; ctx.Err() == nil; facts, now = m.expiryFacts() {
		tick, wait := keeper.Next(facts, now)
		if wait == 0 {
			applied := h.proposeTicks(ctx, tick, term)
			ticked()
			if keeper.Proposed(tick, now, applied); applied == 0 {
				_ = pause(ctx, shortRetryDelay)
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
func (h *host) proposeTicks(ctx context.Context, tick expiry.Tick, term raft.Term) int {
	command := kv.AppendTick([]byte{directCommand}, tick.Clock, tick.Seen)
	var round sync.WaitGroup
	var applied atomic.Int32
	for range tick.Count {
		round.Go(func() {
			if _, err := h.owned.Propose(ctx, command, term); err == nil {
				applied.Add(1)
			}
		})
	}
	round.Wait()
	return int(applied.Load())
}

// lastTickTimeout is how long a leader delays its end for a tick.
const lastTickTimeout = 500 * time.Millisecond

// saveClock has a leader write the passing time before it hands over. The next one may have started since the last tick.
func (h *host) saveClock(ctx context.Context) {
	m := h.store()
	if m == nil {
		return
	}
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

// timeLeft returns about how long a key of a view has left, which is never 0. The key must be one that expires.
func (m *storeMachine) timeLeft(view kv.View, key string) time.Duration {
	left := view.TTL(key)
	if deadline := view.Deadline(key); deadline != 0 {
		facts, now := m.expiryFacts()
		left = min(left, facts.Left(deadline, now))
	}
	return max(left, time.Millisecond)
}
