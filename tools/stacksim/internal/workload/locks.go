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

// lockKeys are the names of the contended locks. One name is a prefix of the other, to catch code that confuses them.
var lockKeys = []string{model.LockPrefix + "a", model.LockPrefix + "ab"}

// A claim is one attempt to acquire a lock. It writes a unique value, by which locks.changed recognizes the claim's key in the model.
type claim struct {
	key, value        string
	ttl               time.Duration
	token             uint64       // token is the revision at which the claim last created the lock's key.
	generation        int          // generation identifies the cluster in which the key was created.
	lock              *client.Lock // lock is nil until the call has succeeded.
	failure           error        // failure is the error that the call returned.
	gone              bool         // The key has since been deleted or overwritten.
	revoked           bool         // The key was lost to a request or a restore, and not to expiry.
	createdAt, goneAt time.Duration
	closedCleanly     bool   // The call failed, and the client was then closed without an error.
	taken             func() // taken, unless nil, is called when the claim creates the key.
}

func (c *claim) believesHeld() bool { return c.lock != nil && c.lock.Context().Err() == nil }

// isRefused reports whether the caller was told for certain that it does not hold the lock.
func (c *claim) isRefused() bool {
	if c.closedCleanly {
		return true
	}
	if failure, is := errors.AsType[*client.Error](c.failure); is {
		return !failure.Unknown
	}
	return errors.Is(c.failure, client.ErrLocked) || outcomeOf(c.failure) == model.Refused
}

// locks tracks the lock keys in the model, and compares them with what the clients believe about their locks.
type locks struct {
	world  *world.World
	claims map[string]*claim // The map's keys are the claims' values.
	owners map[string]*claim // owners maps each lock's key to its latest holder.
}

// changed updates the claims when the model changes a key. The flag requested says that a request, not expiry, caused the change.
func (l *locks) changed(e model.Event, requested bool) {
	before := l.owners[e.Key]
	if before != nil && !before.gone {
		before.gone, before.revoked = true, requested || before.generation != l.world.Model.Generation()
		before.goneAt = l.world.Now()
	}
	if before != nil && (!before.revoked || !e.Deleted) {
		go l.check(before) // Check in another goroutine, because a paused holder may hold a mutex that check needs.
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
	case !c.believesHeld():
	case c.lock.Token() != c.token:
		w.Fail(result.OneHolder, "a holder of %s has the token %d, and its key %d", c.key, c.lock.Token(), c.token)
	case c.gone && !c.revoked:
		w.Fail(result.OneHolder, "the holder of token %d trusts %s, which is gone", c.token, c.key)
	case c.gone && l.owners[c.key] != c:
		w.Exempt(result.LockKeyChanged)
	}
}

// checkWasTaken checks that a call fails with ErrLocked only if the lock was held at some time during the call.
// It skips the check if the plan may replace the cluster.
func (l *locks) checkWasTaken(c *claim, began time.Duration) {
	w, last := l.world, l.owners[c.key]
	if errors.Is(c.failure, client.ErrLocked) && w.Plan.KeepsCluster() && (last == nil || last.gone && last.goneAt < began) {
		w.Fail(result.RefusalsTrue, "%s is said to be taken, and has been free since before %v", c.key, began)
	}
}

// checkClosed checks that a client whose Close returned no error has released the lock that its caller stopped waiting for.
func (l *locks) checkClosed(c *claim, err error) {
	defer seeded.LeaveTemporarily()()
	c.closedCleanly = c.failure != nil && err == nil && !l.world.Model.HasEndedSessions()
	l.check(c)
}

// checkHoldTime checks that a holder considers its lock lost at most three fifths of the TTL after the last renewal, as documented.
// The holder needs the rest of the TTL to stop its work.
func (l *locks) checkHoldTime(c *claim) {
	for w := l.world; c.believesHeld(); {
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
