package workload

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/history"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

// The holder of lockKey writes its token to both keys of a pair, in one transaction.
const (
	lockKey   = history.LockPrefix + "lock"
	firstKey  = history.LockPrefix + "first"
	secondKey = history.LockPrefix + "second"
)

// A holder is the last contender that has got the lock.
type holder struct {
	lock       *client.Lock
	generation int
}

func (l *Workload) startCoordination(ctx context.Context) {
	l.world.History.HasLocks = true
	last := &holder{}
	for _, h := range l.hosts {
		l.tasks.Go(func() { h.contend(ctx, last) })
	}
	l.start(func() { l.hosts[0].mirror(ctx) })
	l.start(func() { l.hosts[1].listPairs(ctx) })
	l.start(func() {
		for seeded.Sleep(ctx, rand.N(4*time.Second)) {
			l.hosts[1].outliveKey(ctx)
		}
	})
}

// contend takes the lock again and again, in a process of its own that is sometimes paused.
func (h *host) contend(ctx context.Context, last *holder) {
	var process seeded.Process
	process.Enter()
	c := h.newClient(h.world.Addresses(), 0)
	defer c.Close() //nolint:errcheck // as in host.close
	for seeded.Sleep(ctx, rand.N(3*time.Second)) {
		ttl := time.Second + rand.N(2*time.Second)
		generation, _ := h.world.History.Generation()
		lock, err := c.Lock(ctx, lockKey, nil, ttl)
		if err != nil {
			continue
		}
		h.checkSuccession(last, holder{lock, generation})
		for range 2 {
			if seeded.Sleep(ctx, rand.N(ttl/2)); rand.N(4) == 0 {
				h.world.Result.Events["holders paused"]++
				process.Pause(rand.N(2 * ttl))
			}
			h.values++
			value := fmt.Append(nil, lock.Token(), h.values)
			limited, cancel := context.WithTimeout(ctx, probeTimeout)
			done, err := c.Transact(limited, []client.Condition{lock.Held()},
				client.Change{Key: firstKey, Value: value}, client.Change{Key: secondKey, Value: value})
			if cancel(); err == nil && !done.Applied {
				h.world.Result.Events["writes fenced off"]++
			}
		}
		limited, cancel := context.WithTimeout(ctx, drawTimeout())
		_ = lock.Unlock(limited) // It expires otherwise.
		cancel()
	}
}

// checkSuccession judges a holder that trusts its lock. One whose cluster was replaced meanwhile may be of either.
func (h *host) checkSuccession(last *holder, next holder) {
	before := *last
	overlaps := before.lock != nil && before.lock.Context().Err() == nil
	trusts := next.lock.Context().Err() == nil
	present, ancestor := h.world.History.Generation()
	if !trusts || next.generation != present {
		return
	}
	h.world.Result.Events["locks acquired"]++
	switch *last = next; {
	case before.lock == nil || before.generation < ancestor:
	case overlaps && before.generation == present:
		h.world.Fail(result.OneHolder, "the holders of the tokens %d and %d both trust the lock", before.lock.Token(), next.lock.Token())
	case next.lock.Token() <= before.lock.Token():
		h.world.Fail(result.RevisionsRise, "token %d follows token %d", next.lock.Token(), before.lock.Token())
	}
}

// checkPair judges the keys of one revision.
func (h *host) checkPair(reader string, now client.Copy) {
	first, second := now.Items[firstKey], now.Items[secondKey]
	if !bytes.Equal(first.Value, second.Value) {
		h.world.Fail(result.AllOrNothing, "%s has %q and %q at revision %d", reader, first.Value, second.Value, now.Revision)
	}
}

func (h *host) mirror(ctx context.Context) {
	var before client.Item
	var revision uint64
	for now, err := range h.client.Mirror(ctx, history.LockPrefix) {
		if err != nil {
			if ctx.Err() == nil {
				h.world.Fail(result.WatchComplete, "a mirror has ended: %v", err)
			}
			return
		}
		h.checkPair("a mirror", now)
		const restoreStep = 100_000 // A restore gives old values new revisions, far ahead.
		second, token := now.Items[secondKey], now.Items[lockKey].Revision
		switch isNew := second.Revision == now.Revision && now.Revision > revision && now.Revision < revision+restoreStep; {
		case !isNew:
		case bytes.Equal(second.Value, before.Value):
			h.world.Fail(result.AppliedOnce, "%q was written as revisions %d and %d", second.Value, before.Revision, now.Revision)
		case !bytes.HasPrefix(second.Value, fmt.Append(nil, token, " ")):
			h.world.Fail(result.Fenced, "%q was written while the lock had the token %d", second.Value, token)
		}
		before, revision = second, now.Revision
	}
}

func (h *host) listPairs(ctx context.Context) {
	for seeded.Sleep(ctx, rand.N(8*time.Second)) {
		now := client.Copy{Items: map[string]client.Item{}}
		wanted := client.Range{Prefix: history.LockPrefix, Limit: 1, Freshness: seeded.OneOf(client.Linearizable, client.Stale(0))}
		for page, err := range h.client.List(ctx, wanted) {
			for _, item := range page.Items {
				now.Items[item.Key] = item
			}
			if now.Revision = page.Revision; err == nil && !page.More {
				h.checkPair("a list", now)
			}
		}
	}
}

// outliveKey stores a key, renews it for a while, and sees by true time when it is gone.
func (h *host) outliveKey(ctx context.Context) {
	h.values++
	key, ttl, sent := fmt.Sprint(history.LockPrefix, "alive-", h.values), time.Second+rand.N(2*time.Second), time.Now()
	generation, _ := h.world.History.Generation()
	_, err := h.client.Transact(ctx, nil, client.Change{Key: key, TTL: ttl})
	there := true
	for renewals := rand.N(3); err == nil && there && renewals > 0 && seeded.Sleep(ctx, rand.N(ttl)); renewals-- {
		now := time.Now()
		if there, err = h.client.Renew(ctx, key, 0); there {
			sent = now
		}
	}
	if err == nil && there && seeded.Sleep(ctx, ttl-time.Since(sent)-rand.N(100*time.Millisecond)) {
		_, there, err = h.client.Get(ctx, key, client.Linearizable)
	}
	h.world.Result.Events["keys with a time to live"]++
	switch present, _ := h.world.History.Generation(); {
	case err != nil || there || present != generation || time.Since(sent) >= ttl:
	case h.world.History.ClockSlewed && time.Since(sent) >= ttl*5/6:
		h.world.Result.Exemptions[result.ExpiryHastened]++
	default:
		h.world.Fail(result.NeverEarly, "%s had %v to live, and is gone after %v", key, ttl, time.Since(sent))
	}
}

// Register stores a key that expires, and overwrites it. The result tells whether it is still there, and is nil if a
// write has failed or was slow.
func (l *Workload) Register(ttl time.Duration) (exists func() bool) {
	ctx, cancel := context.WithTimeout(context.Background(), ttl/2)
	defer cancel()
	key, c := history.LockPrefix+"deadline", l.hosts[0].client
	if _, err := c.Transact(ctx, nil, client.Change{Key: key, TTL: ttl}); err != nil {
		return nil
	}
	if _, err := c.Put(ctx, key, nil); err != nil {
		return nil
	}
	return func() (there bool) {
		l.world.Await(result.Recovers, "a read of "+key, func() (err error) {
			ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
			defer cancel()
			_, there, err = c.Get(ctx, key, client.Linearizable)
			return err
		})
		return there
	}
}
