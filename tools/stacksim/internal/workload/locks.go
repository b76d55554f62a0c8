package workload

import (
	"cmp"
	"errors"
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
	key, value        string
	ttl               time.Duration
	token             uint64       // the revision with which its key was last created
	generation        int          // of the cluster in which it was
	lock              *client.Lock // nil until the call has succeeded
	failure           error        // of the call
	gone              bool         // its key was deleted
	ousted            bool         // by a caller, or a restore
	createdAt, goneAt time.Duration
	isSettled         bool   // its client was closed without an error, after the call had failed
	taken             func() // called when its key is created; or nil
}

func (c *claim) trusts() bool { return c.lock != nil && c.lock.Context().Err() == nil }

// isRefused reports whether the caller was told that it owns nothing.
func (c *claim) isRefused() bool {
	if c.isSettled {
		return true
	}
	if failure, is := errors.AsType[*client.Error](c.failure); is {
		return !failure.Unknown
	}
	return errors.Is(c.failure, client.ErrLocked) || outcomeOf(c.failure) == model.Refused
}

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
		before.goneAt = l.world.Now()
	}
	if before != nil && (!before.ousted || !e.Deleted) {
		go l.check(before) // It may wait for a paused holder's mutex.
	}
	if next := l.claims[e.Value]; next != nil {
		next.token, next.generation, next.gone, l.owners[e.Key] = e.Revision, l.world.Model.Generation(), false, next
		next.createdAt, next.goneAt = l.world.Now(), 0
		go l.check(next)
		if next.taken != nil {
			next.taken()
		}
	}
}

func (l *locks) owns(c *claim) bool {
	return c.token != 0 && !c.gone && c.generation == l.world.Model.Generation()
}

func (l *locks) check(c *claim) {
	switch w := l.world; {
	case c.isRefused() && l.owns(c):
		w.Fail(result.RefusedNever, "%s has the token %d for a waiter that has given up: %v", c.key, c.token, c.failure)
	case !c.trusts():
	case c.lock.Token() != c.token:
		w.Fail(result.OneHolder, "a holder of %s has the token %d, and its key %d", c.key, c.lock.Token(), c.token)
	case c.gone && !c.ousted:
		w.Fail(result.OneHolder, "the holder of token %d trusts %s, which is gone", c.token, c.key)
	case c.gone && l.owners[c.key] != c:
		w.Exempt(result.HolderOusted)
	}
}

// checkWasTaken checks that ErrLocked was true at some time of a call.
func (l *locks) checkWasTaken(c *claim, began time.Duration) {
	w, last := l.world, l.owners[c.key]
	if errors.Is(c.failure, client.ErrLocked) && w.Plan.KeepsCluster() && (last == nil || last.gone && last.goneAt < began) {
		w.Fail(result.RefusalsTrue, "%s is said to be taken, and has been free since before %v", c.key, began)
	}
}

// checkClosed checks that a client which reports no error at its end has freed the lock that its caller gave up.
func (l *locks) checkClosed(c *claim, err error) {
	defer seeded.Outside()()
	c.isSettled = c.failure != nil && err == nil && !l.world.Model.HasEndedSessions()
	l.check(c)
}

// checkTrust checks that a holder stops three fifths of the time to live after its last renewal, as documented. It
// needs the rest to end its work.
func (l *locks) checkTrust(c *claim) {
	for w := l.world; c.trusts(); {
		promised := w.Now() + c.lock.TimeLeft()
		renewed := cmp.Or(c.goneAt, w.Now())
		if l.owns(c) {
			renewed = w.Model.RenewedAt(c.key)
		} else {
			c.goneAt = renewed
		}
		left := renewed + c.ttl*3/5 - w.Now()
		w.Evaluate(result.OneHolder)
		if left < 0 || promised > w.Now()+left {
			w.Fail(result.OneHolder, "the holder of token %d trusts %s for too long after its last renewal", c.token, c.key)
		}
		seeded.Sleep(c.lock.Context(), left+1)
	}
}
