package store

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/expiry"
	"github.com/driftless-raft/driftless/service/internal/hosted"
	"github.com/driftless-raft/driftless/service/internal/poll"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// Expiry
//
// All servers must delete an expired key at the same point in the log, although their clocks differ. So the store has a
// replicated clock, which advances only when a command called a tick is applied. A tick also starts the TTLs that its
// leader had seen set or renewed, and deletes keys whose deadlines have passed. Package expiry decides when a tick is
// due and how far it advances the clock, and this file connects that package to the store:
//
//	Machine.Apply --> expiry.Facts --> Store.keepClock --> tick in the log
//	      ^           (all servers)    (leader only)              |
//	      +-------------------------------------------------------+
//
// Two rules here keep a key from expiring early:
//
//   - The time of a tick is read after the facts, so a TTL never starts before its write was applied.
//   - A tick is proposed only in the term in which its time was measured.
//
// Followers keep the facts too, so that a new leader can count the time since the last tick that it applied.

// An expiryWatch keeps the facts that package expiry needs up to date, and lets other goroutines wake
// [Store.keepClock]. The mutex of the [Machine] guards the facts.
type expiryWatch struct {
	clock raft.Clock
	facts expiry.Facts
	// wake signals that the TTL of a key is waiting for a tick to start it.
	wake chan struct{}
	// hurry asks for a tick at once. The function that it carries is called when the proposal has ended.
	hurry chan func()
}

// applied updates the facts after a command, which is given without its headers. It reads the store's clock only after
// a tick, or after a command that may have set the first TTL that waits for a tick.
func (w *expiryWatch) applied(store *kv.Store, index raft.Index, command []byte) {
	w.facts.Applied = index
	if len(command) == 0 || command[0] < protocol.TransactCommand {
		// The older kinds of command set no TTL. A deletion may leave an outdated deadline in the facts, but that costs
		// only one needless tick.
		return
	}
	if ticked := command[0] == protocol.TickCommand; ticked || w.facts.Waiting == 0 {
		w.observe(store, ticked)
	}
}

// observe copies the store's clock into the facts, and wakes [Store.keepClock] if a TTL has yet to start. ticked says
// that the clock has just been set, by a tick or a snapshot.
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

// expiryFacts returns the present facts, and an instant that was read after them, as [expiry.Keeper] requires.
func (m *Machine) expiryFacts() (expiry.Facts, raft.Instant) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.loading == nil {
		m.expiry.facts.Keys = m.store.View().Expiring()
	}
	return m.expiry.facts, m.expiry.clock.Now()
}

// keepClock proposes ticks during one term of this leader, until the context ends. Ticks bypass admission, because they
// can only make the store smaller.
func (s *Store) keepClock(ctx context.Context, term raft.Term) {
	// Package server has the same default.
	const defaultErrorPPM = 500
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

// proposeTicks proposes tick.Count copies of a tick at once, because each copy handles only a limited number of keys.
// It waits for all of them, and returns how many are known to be applied.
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

// lastTickTimeout is the longest that [Store.SaveClock] delays a shutdown or a leadership transfer.
const lastTickTimeout = 500 * time.Millisecond

// SaveClock makes a leader record the elapsed time in the log, by proposing a tick at once. Call it before the server
// stops or transfers leadership. The next leader may have restarted since the last tick, in which case it can't count
// all the time since that tick, and keys would expire late.
//
// SaveClock waits for the tick for at most half a second, and reports no failure. It does nothing if the server does
// not lead, or if no key has a deadline.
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

// TimeLeft estimates how long a key in a view has until it expires. The key must have a TTL. The result is at least a
// millisecond, even if the key is overdue.
func (m *Machine) TimeLeft(view kv.View, key string) time.Duration {
	left := view.TTL(key)
	if deadline := view.Deadline(key); deadline != 0 {
		facts, now := m.expiryFacts()
		left = min(left, facts.Left(deadline, now))
	}
	return max(left, time.Millisecond)
}
