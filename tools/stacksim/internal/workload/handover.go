package workload

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

// CheckLockHandover has clients queue for a lock one after the other. Each client must get the lock in order and soon after the previous
// holder, keep the lock until it unlocks, and learn promptly if somebody else deletes the lock's key.
func (wl *Workload) CheckLockHandover(within time.Duration) {
	w := wl.world
	if w.Plan.Load.Contenders == 0 || !wl.isSupported(newWrite(model.Transact)) {
		return
	}
	first, isLate, served := wl.newLastingClaim(), wl.stopwatch(within), 0
	allWait := make(chan struct{})
	var all sync.WaitGroup
	for place := range 1 + w.Plan.Load.Contenders {
		all.Go(func() {
			wl.process.Enter()
			h, c := seeded.OneOf(wl.hosts...), &claim{key: first.key, ttl: first.ttl}
			if rand.N(3) == 0 {
				_ = h.claimOverHTTP(c, time.Minute) // The error is kept in c.failure.
			} else {
				c.ttl = seeded.OneOf(c.ttl, 2*time.Second)
				_, _ = wl.claim(context.Background(), h.client.Lock, c, time.Minute)
			}
			if c.failure != nil || isLate() || served != place {
				w.Fail(result.Prompt, "waiter %d for %s is served as number %d (later than %v: %t): %v",
					place, c.key, served, within, isLate(), c.failure)
			}
			served++
			<-allWait
			if time.Sleep(rand.N(seeded.OneOf(time.Millisecond, 2*time.Second))); c.lock != nil && !c.believesHeld() {
				w.Fail(result.Prompt, "%s was lost in a healthy cluster", c.key)
			}
			h.checkTimeLeft(c)
			if isLate = wl.stopwatch(within); c.lock != nil && rand.N(3) == 0 {
				h.revoke(c, within)
			}
			h.release(c)
		})
		for hasArrived := wl.stopwatch(within / 4); !hasArrived(); {
			time.Sleep(within / 16)
		}
		if rand.N(2) == 0 {
			seeded.OneOf(wl.hosts...).leaveQueue(first.key, within/4)
		}
	}
	close(allWait)
	all.Wait()
	if rand.N(2) == 0 {
		wl.handOverPastFailures(within)
	}
}

// leaveQueue has a client wait for a lock that is held, and then give up. The abandoned wait must not delay the other waiters.
func (h *host) leaveQueue(key string, patience time.Duration) {
	c := &claim{key: key, ttl: time.Hour}
	if rand.N(2) == 0 {
		_ = h.claimOverHTTP(c, rand.N(patience)) // The error is kept in c.failure.
	} else {
		_, _ = h.claim(context.Background(), seeded.OneOf(h.client.Lock, h.client.TryLock), c, rand.N(patience))
	}
	if c.failure == nil {
		h.world.Fail(result.OneHolder, "%s was given to a second holder", key)
	}
}

// failedWaitersTime is the longest time by which any number of failed waiters may delay the handover of a free lock.
const failedWaitersTime = 5 * time.Second

// doomedHost is the machine of a client that fails while it holds a lock or waits for a lock.
var doomedHost = memhosts.Host(203)

// handOverPastFailures has a client acquire a lock, and wait for the same lock in further calls. It then freezes that
// client, and may also kill it or cut its power. A healthy waiter must get the lock soon after the lock has expired.
func (wl *Workload) handOverPastFailures(within time.Duration) {
	const ttl, arrivalTime = 2 * time.Second, 500 * time.Millisecond
	w, h, key := wl.world, seeded.OneOf(wl.hosts...), wl.newLastingClaim().key
	waiters, losesPower := rand.N(seeded.OneOf(3, 25)), rand.N(2) == 0
	within += ttl + 2*time.Second + min(time.Duration(waiters)*ttl, failedWaitersTime)
	doomed := wl.newHost(doomedHost, h.tls)
	var failing seeded.Process
	var program sync.WaitGroup
	defer doomed.close()
	defer program.Wait()
	defer doomed.network.Kill()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	program.Go(func() {
		failing.Enter()
		own := doomed.newClient(wl.entryAddresses(), w.Cluster)
		defer own.Close() //nolint:errcheck // Package world checks that no connection stays open.
		var calls sync.WaitGroup
		for range 1 + waiters {
			// HTTP waiters are used only with a power cut, because a server can't detect that an HTTP client is frozen.
			if c := (&claim{key: key, ttl: ttl}); losesPower && rand.N(2) == 0 {
				calls.Go(func() { _ = doomed.claimOverHTTP(c, time.Minute) })
			} else {
				calls.Go(func() { _, _ = wl.claim(ctx, own.Lock, c, time.Minute) })
			}
		}
		calls.Wait()
		<-ctx.Done()
	})
	time.Sleep(2 * arrivalTime)
	failing.Pause(time.Minute)
	defer failing.Resume()
	if losesPower {
		w.Network.PowerOff(doomedHost)
		defer w.Network.PowerOn(doomedHost)
	} else if rand.N(2) == 0 {
		defer time.AfterFunc(ttl/2+rand.N(ttl), doomed.network.Kill).Stop()
	}
	isLate, next := wl.stopwatch(within), &claim{key: key, ttl: time.Hour}
	if rand.N(3) == 0 {
		_ = h.claimOverHTTP(next, time.Minute) // The error is kept in next.failure.
	} else {
		_, _ = wl.claim(context.Background(), h.client.Lock, next, time.Minute)
	}
	if next.failure != nil || isLate() {
		w.Fail(result.Prompt, "behind a frozen holder and %d frozen waiters, %s takes over %v: %v", waiters, key, within, next.failure)
	}
	h.release(next)
}

// LeaveDeadWaiters has some HTTP clients wait for a lock, and then cuts the power of their machine. The caller must then change the
// leader and call the returned function, which demands that none of the dead waiters has acquired the lock.
func (wl *Workload) LeaveDeadWaiters(within time.Duration) (check func()) {
	w, h, held := wl.world, seeded.OneOf(wl.hosts...), wl.newLastingClaim()
	if w.Plan.Load.Contenders == 0 || !wl.isSupported(newWrite(model.Transact)) || h.claimOverHTTP(held, time.Second) != nil {
		return func() {}
	}
	doomed := wl.newHost(doomedHost, h.tls)
	var waiters sync.WaitGroup
	for range 1 + rand.N(4) {
		waiters.Go(func() {
			wl.process.Enter()
			_ = doomed.claimOverHTTP(&claim{key: held.key, ttl: held.ttl}, 2*time.Minute) // This call never gets a response.
		})
	}
	time.Sleep(time.Second)
	w.Network.PowerOff(doomedHost)
	time.Sleep(failedWaitersTime)
	h.release(held)
	w.Result.Events["changes of leader with dead waiters"]++
	return func() {
		defer doomed.close()
		defer waiters.Wait()
		defer doomed.network.Kill()
		defer w.Network.PowerOn(doomedHost)
		time.Sleep(within)
		if wl.locks.owners[held.key] != held {
			w.Fail(result.Prompt, "a waiter whose machine is gone has got %s after a change of leader", held.key)
		}
	}
}

// revoke deletes or overwrites the key of a held lock, as an operator might, and demands that the holder notices in time.
func (h *host) revoke(c *claim, within time.Duration) {
	send := func(r *request) error {
		return h.perform(context.Background(), "an operator", h.viaClient, r, probeTimeout)
	}
	change := newWrite(model.Delete).with(c.key, nil, 0)
	if rand.N(2) == 0 && !h.HasSmallQuota() && c.ttl > time.Minute {
		defer send(change) //nolint:errcheck // If the lock stays taken, the next waiter fails the run.
		change = h.newPut(c.key, 0)
	}
	err := send(change)
	if err == nil && seeded.Sleep(c.lock.Context(), within/2) {
		h.world.Fail(result.OneHolder, "the holder of %s is not told of its loss within %v", c.key, within/2)
	}
}

// checkTimeLeft checks the remaining TTL that the cluster reports for a lock. It skips short TTLs, which renewals keep changing.
func (h *host) checkTimeLeft(c *claim) {
	if c.ttl < time.Minute {
		return
	}
	got, _, err := h.client.TimeLeft(context.Background(), c.key, client.Linearizable)
	if want := c.createdAt + c.ttl - h.world.Now(); (got - want).Abs() > time.Second {
		h.world.Fail(result.ReportsTrue, "%s is said to have %v left instead of %v (%v)", c.key, got, want, err)
	}
}
