package workload

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

// A contender acquires locks repeatedly, in a simulated process of its own that is sometimes paused.
type contender struct {
	*host
	own  *lastingClient
	self seeded.Process
}

func (h *host) contend(ctx context.Context) {
	c := &contender{host: h, self: seeded.Process{AtSite: h.process.AtSite}}
	c.self.Enter()
	c.connect(ctx)
	defer func() { _ = c.own.Close() }() // Package world checks that no connection stays open.
	for h.think(ctx) {
		if h.world.Model.HasBegunEmptyAfter(c.own.createdIn) {
			_ = c.own.Close()
			c.connect(ctx)
		}
		h.busy++
		ttl := time.Second + rand.N(seeded.OneOf(time.Second, 4*time.Second))
		wanted := &claim{key: seeded.OneOf(lockKeys[0], seeded.OneOf(lockKeys...)), ttl: ttl}
		switch rand.N(6) {
		case 0:
			c.giveUpEarly(ctx)
		case 1:
			if h.claimOverHTTP(wanted, rand.N(2*time.Second)) == nil {
				h.release(wanted)
			}
		default:
			c.hold(ctx, wanted)
		}
		h.busy--
	}
}

func (c *contender) connect(ctx context.Context) {
	c.own = c.newLastingClient()
	// A new Go client ties itself to the first cluster that serves it. So read a key now, before a server of another cluster appears.
	if c.world.Plan.Has(plan.ForeignServer) {
		_, _, _ = c.own.Get(ctx, lockKeys[0], client.Linearizable)
	}
}

func (c *contender) hold(ctx context.Context, wanted *claim) {
	pauseSometimes := func() {
		if rand.N(4) == 0 {
			c.world.Result.Events["holders paused"]++
			duration := rand.N(2 * wanted.ttl)
			c.world.AllowDelays(duration)
			c.self.Pause(duration)
		}
	}
	wanted.taken = pauseSometimes
	take := seeded.OneOf(c.own.Lock, c.own.Lock, c.own.TryLock)
	held, _ := c.claim(ctx, take, wanted, seeded.OneOf(c.drawTimeout(), probeTimeout))
	if held == nil {
		return
	}
	for range rand.N(3) {
		seeded.Sleep(ctx, rand.N(wanted.ttl))
		pauseSometimes()
		write := newWrite(model.Transact, model.Condition(held.Held())).with(c.drawKey(), c.newValue(0), 0)
		_ = c.perform(ctx, "a holder", c.viaClient, write, c.drawTimeout())
	}
	limited, cancel := context.WithTimeout(ctx, seeded.OneOf(0, c.drawTimeout()))
	defer cancel()
	if held.Unlock(limited) == nil && c.locks.owns(wanted) { // If Unlock fails, the lock is left to expire.
		c.world.Fail(result.OneHolder, "%s still has the token %d after Unlock has succeeded", wanted.key, wanted.token)
	}
}

// newLastingClaim returns a claim for a new lock, whose TTL is so long that it neither expires nor is renewed during the run.
func (wl *Workload) newLastingClaim() *claim {
	return &claim{key: model.LockPrefix + string(wl.newValue(0)), ttl: time.Hour}
}

// giveUpEarly cancels a lock request at about the time when the response arrives. The client must then release the lock.
func (c *contender) giveUpEarly(ctx context.Context) {
	w, wanted := c.world, c.newLastingClaim()
	patience := rand.N(6*w.Plan.Timing.Network + 2*w.Plan.Timing.Sync)
	own, isScript := c.own.Client, rand.N(3) == 0 && w.Cluster != 0
	if isScript { // Act like a short-lived program, which closes its client as soon as the call returns.
		own, patience = c.newClient(w.Addresses(), w.Cluster), patience+rand.N(12*w.Plan.Timing.Network)
		defer func() { c.locks.checkClosed(wanted, own.Close()) }()
	}
	if held, _ := c.claim(ctx, seeded.OneOf(own.Lock, own.TryLock), wanted, patience); held != nil {
		limited, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		_ = held.Unlock(limited) // The error does not matter, because nobody else wants this lock.
		return
	}
	if isScript {
		return
	}
	defer seeded.LeaveTemporarily()()
	c.tasks.Go(func() {
		seeded.Sleep(ctx, probeTimeout) // The cancelled request may still be in flight.
		w.Await(result.RefusedNever, "the release of "+wanted.key, func() error {
			if c.locks.owns(wanted) && !w.Model.HasEndedSessions() {
				return fmt.Errorf("its waiter has given up: %w", wanted.failure)
			}
			return nil
		})
		if c.locks.owns(wanted) {
			w.Exempt(result.LockOrphaned)
		}
	})
}

// A locker is the method Lock or TryLock of a Go client.
type locker = func(context.Context, string, []byte, time.Duration) (*client.Lock, error)

func (wl *Workload) claim(ctx context.Context, take locker, c *claim, timeout time.Duration) (*client.Lock, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	defer wl.mayGiveUp(cancel)()
	c.value = string(wl.newValue(0))
	wl.locks.claims[c.value] = c
	began := wl.world.Now()
	if c.lock, c.failure = take(ctx, c.key, []byte(c.value), c.ttl); c.failure == nil {
		wl.world.Result.Events["locks acquired"]++
	}
	defer seeded.LeaveTemporarily()()
	wl.locks.check(c)
	wl.locks.checkWasTaken(c, began)
	wl.tasks.Go(func() { wl.locks.checkHoldTime(c) })
	return c.lock, c.failure
}

// claimOverHTTP waits for a lock at a random server, and checks the fencing token and the waiting time in the response.
func (h *host) claimOverHTTP(c *claim, wait time.Duration) error {
	w, t := h.world, httpTransport{h}
	if w.Cluster == 0 {
		return errClusterUnknown
	}
	ctx, cancel := context.WithTimeout(context.Background(), wait+time.Second)
	defer cancel()
	defer h.mayGiveUp(cancel)()
	c.value = string(h.newValue(0))
	h.locks.claims[c.value] = c
	body := fmt.Appendf(nil, `{"key":%q,"value":%q,"ttl":"%v","wait":"%v"}`, c.key, c.value, c.ttl, wait)
	sent, to := w.Now(), destination{address: h.anyServer(), cluster: w.Cluster}
	body, _, c.failure = t.roundTrip(ctx, t.newRequest(to, http.MethodPost, "/v1/lock", url.Values{}, body))
	defer seeded.LeaveTemporarily()()
	if h.locks.check(c); c.failure != nil {
		return c.failure
	}
	var got map[string]uint64
	err := json.Unmarshal(body, &got)
	if err != nil || got["revision"] != c.token || sent+time.Duration(got["waited_ms"])*time.Millisecond > c.createdAt {
		w.Fail(result.OneHolder, "%s got the token %d after %v, and the answer is %s", c.key, c.token, c.createdAt-sent, body)
	}
	w.Result.Events["locks acquired"]++
	return nil
}

// release tries to unlock a lock. It ignores errors, because a lock that is not released expires after its TTL.
func (h *host) release(c *claim) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if c.lock != nil {
		if rand.N(3) == 0 { // A deferred Unlock often runs with a context that is already cancelled.
			cancel()
		}
		_ = c.lock.Unlock(ctx)
	} else if h.locks.owns(c) && h.world.Cluster != 0 {
		deletion := newWrite(model.Transact, model.Condition{Key: c.key, Revision: c.token}).with(c.key, nil, 0)
		_ = httpTransport{h}.send(ctx, destination{address: h.anyServer(), cluster: h.world.Cluster}, deletion)
	}
}
