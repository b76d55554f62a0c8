package store_test

// These tests check the durations that the manual promises for keys that expire and for locks. Their expected times are
// copied from the manual, so that they do not follow a mistake in the product's constants.

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// withTTLs runs a subtest with a cluster for each TTL.
func withTTLs(t *testing.T, size int, ttls []time.Duration, test func(c *fixtures.Cluster, ttl time.Duration)) {
	for _, ttl := range ttls {
		t.Run(ttl.String(), func(t *testing.T) {
			fixtures.WithCluster(t, size, fixtures.ShortLog, func(c *fixtures.Cluster) { test(c, ttl) })
		})
	}
}

// latestExpiry returns the time by which a healthy cluster has deleted a key (docs/program/keys.md).
func latestExpiry(ttl time.Duration) time.Duration { return ttl + time.Second + ttl*5/10_000 }

// hasOneKey looks into the leader's store, because a cut between the clients and the servers would block a request.
func hasOneKey(c *fixtures.Cluster) error {
	if got := fixtures.KeysOf(c.Services[c.Leader()]).View().Items(); got != 1 {
		return fmt.Errorf("got %d keys, want 1", got)
	}
	return nil
}

// keepRenewing renews a key at once and then after each third of its TTL. It renews a last time when it is stopped.
func keepRenewing(c *fixtures.Cluster, through *client.Client, key string, ttl time.Duration) (stop func()) {
	stopping, cancel := context.WithCancel(c.Context())
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			_, _ = through.Renew(c.Context(), key, 0) // A renewal that fails shows as a missing key.
			if stopping.Err() != nil {
				return
			}
			select {
			case <-stopping.Done():
			case <-time.After(ttl / 3):
			}
		}
	}()
	return func() { cancel(); <-stopped }
}

func TestAKeyThatIsNotRenewedExpiresWithinASecondAfterItsTTL(t *testing.T) {
	withTTLs(t, 3, []time.Duration{2 * time.Second, 20 * time.Second}, func(c *fixtures.Cluster, ttl time.Duration) {
		through, stop := c.NewClient(), func() {}
		renew := func() { stop = keepRenewing(c, through, "a", ttl) }
		virtualtime.Limit{
			Tolerated: ttl - time.Millisecond, Deadline: latestExpiry(ttl),
			Prepare: func() {
				stop()
				expect.Success(c, expect.ErrOf(through.Transact(c.Context(), nil, client.Change{Key: "a", TTL: ttl})))
				renew()
			},
			Fault:  func() func() { stop(); return renew },
			Intact: func() error { return hasOneKey(c) },
		}.Check(c.T)
	})
}

func cutOffClients(c *fixtures.Cluster) (repair func()) {
	for id := range c.Services {
		c.Network.Cut(memcluster.ClientHost, memhosts.Host(id))
	}
	return c.Network.Heal
}

// A holder renews after each fifth of the TTL, so an outage may begin up to a fifth after the last renewal.
func TestAHolderThatIsCutOffKeepsItsLockForTwoFifthsOfTheTTLAndStopsByThreeFifths(t *testing.T) {
	withTTLs(t, 1, []time.Duration{time.Second, 20 * time.Second}, func(c *fixtures.Cluster, ttl time.Duration) {
		through := c.NewClient()
		var lock *client.Lock
		virtualtime.Limit{
			Tolerated: ttl*2/5 - time.Millisecond, Deadline: ttl * 3 / 5,
			Prepare: func() {
				var err error
				lock, err = through.Lock(c.Context(), "a", nil, ttl)
				expect.Success(c, err)
			},
			Fault: func() func() { return cutOffClients(c) },
			Intact: func() error {
				if got := context.Cause(lock.Context()); got != nil {
					return fmt.Errorf("got %w, want a lock that is held", got)
				}
				return nil
			},
			Handled: func() error {
				select {
				case <-lock.Context().Done(): // Err would read the clock itself, and so hide a late timer.
				default:
					return errors.New("got a lock that is held, want a lost lock")
				}
				if got := context.Cause(lock.Context()); !errors.Is(got, client.ErrLockLost) {
					return fmt.Errorf("got %w, want %w", got, client.ErrLockLost)
				}
				return hasOneKey(c) // The holder must stop before another client can have the lock.
			},
		}.Check(c.T)
	})
}

func TestTheLockOfAHolderThatIsGoneIsFreeWithinASecondAfterItsTTL(t *testing.T) {
	withTTLs(t, 3, []time.Duration{2 * time.Second, 20 * time.Second}, func(c *fixtures.Cluster, ttl time.Duration) {
		var holder *client.Client
		virtualtime.Limit{
			Tolerated: ttl*4/5 - time.Millisecond, Deadline: latestExpiry(ttl), // A holder renews after each fifth.
			Prepare: func() {
				holder = c.NewClient()
				expect.Success(c, expect.ErrOf(holder.Lock(c.Context(), "a", nil, ttl)))
			},
			Fault:  func() func() { expect.Success(c, holder.Close()); return nil },
			Intact: func() error { return hasOneKey(c) },
		}.Check(c.T)
	})
}
