package service

import (
	"cmp"
	"context"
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
	return m.expiry.facts, m.expiry.clock.Now()
}

// keepClock proposes ticks during one term. They pass no admission, since they only make the store smaller.
func (m *storeMachine) keepClock(ctx context.Context, term raft.Term, clockErrorPPM uint32) {
	const defaultErrorPPM = 500 // as in package server
	facts, now := m.expiryFacts()
	keeper := expiry.NewKeeper(facts, now, cmp.Or(clockErrorPPM, defaultErrorPPM))
	for ; ctx.Err() == nil; facts, now = m.expiryFacts() {
		tick, wait := keeper.Next(facts, now)
		if wait == 0 {
			_, err := m.server.Propose(ctx, kv.AppendTick([]byte{directCommand}, tick.Clock, tick.Seen), term)
			if keeper.Proposed(tick, now, err == nil); err != nil {
				_ = pause(ctx, shortRetryDelay)
			}
			continue
		}
		select {
		case <-ctx.Done():
		case <-m.expiry.wake:
		case <-time.After(wait):
		}
	}
}
