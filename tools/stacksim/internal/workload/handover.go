package workload

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

// HandOver has clients come for a lock one after the other. Each must get it in that order and soon after the last,
// keep it while it likes, and learn in time if another deletes it.
func (l *Workload) HandOver(within time.Duration) {
	w := l.world
	if w.Plan.Load.Contenders == 0 || !l.isInForce(newWrite(model.Transact)) {
		return
	}
	first, isLate, served := l.newLastingClaim(), l.stopwatch(within), 0
	allWait := make(chan struct{})
	var all sync.WaitGroup
	for place := range 1 + w.Plan.Load.Contenders {
		all.Go(func() {
			l.process.Enter()
			h, c := seeded.OneOf(l.hosts...), &claim{key: first.key, ttl: first.ttl}
			if rand.N(3) == 0 {
				_ = h.claimOverHTTP(c, time.Minute) // The claim has the error.
			} else {
				c.ttl = seeded.OneOf(c.ttl, 2*time.Second)
				_, _ = l.claim(context.Background(), h.client.Lock, c, time.Minute)
			}
			if c.failure != nil || isLate() || served != place {
				w.Fail(result.Prompt, "waiter %d for %s is served as number %d (later than %v: %t): %v",
					place, c.key, served, within, isLate(), c.failure)
			}
			served++
			<-allWait
			if time.Sleep(rand.N(seeded.OneOf(time.Millisecond, 2*time.Second))); c.lock != nil && !c.trusts() {
				w.Fail(result.Prompt, "%s was lost in a healthy cluster", c.key)
			}
			h.checkTimeLeft(c)
			if isLate = l.stopwatch(within); c.lock != nil && rand.N(3) == 0 {
				h.oust(c, within)
			}
			h.release(c)
		})
		for hasArrived := l.stopwatch(within / 4); !hasArrived(); {
			time.Sleep(within / 16)
		}
	}
	close(allWait)
	all.Wait()
}

// oust deletes the key of a holder, as an operator may.
func (h *host) oust(c *claim, within time.Duration) {
	deletion := newWrite(model.Delete).with(c.key, nil, 0)
	err := h.perform(context.Background(), "an operator", h.viaClient, deletion, probeTimeout)
	if err == nil && seeded.Sleep(c.lock.Context(), within/2) {
		h.world.Fail(result.OneHolder, "the holder of %s is not told of its deletion within %v", c.key, within/2)
	}
}

// checkTimeLeft asks for the remaining time of a lock that is not renewed meanwhile.
func (h *host) checkTimeLeft(c *claim) {
	if c.ttl < time.Minute {
		return
	}
	got, _, err := h.client.TimeLeft(context.Background(), c.key, client.Linearizable)
	if want := c.createdAt + c.ttl - h.world.Now(); (got - want).Abs() > time.Second {
		h.world.Fail(result.ReportsTrue, "%s is said to have %v left instead of %v (%v)", c.key, got, want, err)
	}
}
