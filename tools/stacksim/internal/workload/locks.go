package workload

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// lockKeys are the names of the locks. One is a prefix of the other.
var lockKeys = []string{model.LockPrefix + "a", model.LockPrefix + "ab"}

// A claim is one call for a lock. Its value tells it from all others.
type claim struct {
	key, value string
	ttl        time.Duration
	token      uint64       // the revision with which its key was last created
	generation int          // of the cluster in which it was
	lock       *client.Lock // nil until the call has succeeded
	failure    error        // of the call
	gone       bool         // its key was deleted
	ousted     bool         // by a caller
	taken      func()       // called when its key is created; or nil
}

func (c *claim) trusts() bool { return c.lock != nil && c.lock.Context().Err() == nil }

// locks follows the keys of the locks in the model, and compares them with what the contenders believe.
type locks struct {
	world  *world.World
	claims map[string]*claim // by value
	owners map[string]*claim // by key; the last one
}

// changed takes in an event of the model.
func (l *locks) changed(e model.Event, requested bool) {
	before := l.owners[e.Key]
	if before != nil && !before.gone {
		before.gone, before.ousted = true, requested || before.generation != l.world.Model.Generation()
	}
	if before != nil && (!before.ousted || !e.Deleted) {
		go l.check(before) // It may wait for a paused holder's mutex.
	}
	if next := l.claims[e.Value]; next != nil {
		next.token, next.generation, next.gone, l.owners[e.Key] = e.Revision, l.world.Model.Generation(), false, next
		go l.check(next)
		if next.taken != nil {
			next.taken()
		}
	}
}

func (l *locks) check(c *claim) {
	switch w := l.world; {
	case errors.Is(c.failure, client.ErrLocked) && c.token != 0 && !c.gone && c.generation == w.Model.Generation():
		w.Fail(result.AppliedOnce, "the caller that has created %s is told that another has it", c.key)
	case c.failure != nil && c.token != 0 && !c.gone:
		w.Known(result.AbandonedLock, "%s has the token %d for a waiter that has given up: %v", c.key, c.token, c.failure)
	case !c.trusts():
	case c.lock.Token() != c.token:
		w.Fail(result.OneHolder, "a holder of %s has the token %d, and its key %d", c.key, c.lock.Token(), c.token)
	case c.gone && !c.ousted:
		w.Fail(result.OneHolder, "the holder of token %d trusts %s, which is gone", c.token, c.key)
	case c.gone && l.owners[c.key] != c:
		w.Known(result.UntoldHolder, "the holder of token %d trusts %s, which another has", c.token, c.key)
	}
}

// checkTrust checks that a holder stops three fifths of the time to live after its last renewal, as documented. It
// needs the rest to end its work.
func (l *locks) checkTrust(c *claim) {
	for w := l.world; c.trusts() && !c.gone && c.generation == w.Model.Generation(); {
		left := w.Model.RenewedAt(c.key) + c.ttl*3/5 - w.Now()
		if left < 0 {
			w.Fail(result.OneHolder, "the holder of token %d trusts %s for too long after its last renewal", c.token, c.key)
		}
		time.Sleep(left + 1)
	}
}

// contend takes locks again and again, in a process of its own that is sometimes paused.
func (h *host) contend(ctx context.Context) {
	process := seeded.Process{AtSite: h.process.AtSite}
	process.Enter()
	c := h.newClient(h.world.Addresses(), 0)
	defer c.Close() //nolint:errcheck // as in host.close
	for h.think(ctx) {
		h.busy++
		ttl := time.Second + rand.N(seeded.OneOf(time.Second, 4*time.Second))
		take := seeded.OneOf(c.Lock, c.Lock, c.TryLock)
		timeout := seeded.OneOf(h.drawTimeout(), probeTimeout)
		pauseSometimes := func() {
			if rand.N(4) == 0 {
				h.world.Result.Events["holders paused"]++
				process.Pause(rand.N(2 * ttl))
			}
		}
		wanted := &claim{key: seeded.OneOf(lockKeys[0], seeded.OneOf(lockKeys...)), ttl: ttl, taken: pauseSometimes}
		if held, _ := h.claim(ctx, take, wanted, timeout); held != nil {
			for range rand.N(3) {
				seeded.Sleep(ctx, rand.N(ttl))
				pauseSometimes()
				write := newWrite(model.Transact, model.Condition(held.Held())).with(h.drawKey(), h.newValue(0), 0)
				_ = h.perform(ctx, "a holder", h.viaClient, write, h.drawTimeout()) // The model has the error.
			}
			limited, cancel := context.WithTimeout(ctx, seeded.OneOf(0, h.drawTimeout()))
			_ = held.Unlock(limited) // It expires otherwise.
			cancel()
		}
		h.busy--
	}
}

// A locker is Lock or TryLock.
type locker = func(context.Context, string, []byte, time.Duration) (*client.Lock, error)

func (l *Workload) claim(ctx context.Context, take locker, c *claim, timeout time.Duration) (*client.Lock, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c.value = string(l.newValue(0))
	l.locks.claims[c.value] = c
	if c.lock, c.failure = take(ctx, c.key, []byte(c.value), c.ttl); c.failure == nil {
		l.world.Result.Events["locks acquired"]++
	}
	defer seeded.Outside()()
	l.locks.check(c)
	l.tasks.Go(func() { l.locks.checkTrust(c) })
	return c.lock, c.failure
}
