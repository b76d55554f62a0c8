package store_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// A commit takes 20 ms here, as between two regions or on a slow volume.
func withCommitsOf20ms(t *testing.T, test func(c *fixtures.Cluster, through *client.Client)) {
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		for id := range c.Services {
			fixtures.ImpairBothWays(c, id, id%3+1, memnet.Impairment{Delay: 10 * time.Millisecond})
			// Proposals gather into batches while the disk works. With a disk that takes no time, they travel one by one.
			c.Disk(id).SetDelay(func(o memfs.Operation) time.Duration {
				if o.Kind == memfs.Sync && strings.Contains(o.Path, "log-") {
					return 100 * time.Microsecond
				}
				return 0
			})
		}
		test(c, c.NewClient())
	})
}

func putExpiring(c *fixtures.Cluster, through *client.Client, batch int, ttl time.Duration) {
	var changes []client.Change
	for i := range 125 {
		changes = append(changes, client.Change{Key: fmt.Sprint("cache/", batch, "/", i), TTL: ttl})
	}
	if _, err := through.Transact(c.Ctx, nil, changes...); err != nil {
		c.Error(err)
	}
}

// latenessOfALock takes a lock for a holder that dies at once, and returns how long after its time it is free.
func latenessOfALock(c *fixtures.Cluster, through *client.Client, ttl time.Duration) time.Duration {
	begun := time.Now()
	expect.Success(c, expect.ErrOf(through.Transact(c.Ctx, nil, client.Change{Key: "lock", TTL: ttl})))
	defer func() { c.Logf("the lock was late by %v", time.Since(begun)-ttl) }()
	for there := true; there && c.Ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
		_, there, _ = through.Get(c.Ctx, "lock", client.Linearizable)
	}
	return (time.Since(begun) - ttl).Round(10 * time.Millisecond)
}

func TestALockIsFreeInTimeWhileOtherKeysExpireSteadily(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("it writes too many keys for the race detector: go test without -short")
	}
	withCommitsOf20ms(t, func(c *fixtures.Cluster, through *client.Client) {
		const ttl, perSecond, seconds = 2 * time.Second, 5000, 30
		var writers sync.WaitGroup
		for batch := range perSecond / 125 * seconds {
			writers.Go(func() { putExpiring(c, through, batch, ttl) })
			time.Sleep(time.Second / (perSecond / 125))
		}
		writers.Wait()
		kept := fixtures.KeysOf(c.Services[c.Leader()]).View().Items()
		if late := latenessOfALock(c, through, ttl); late > time.Second || kept > 3*perSecond {
			c.Errorf("after %d s the store has %d keys instead of %d, and a dead holder's lock is free %v late",
				seconds, kept, 2*perSecond, late)
		}
	})
}

func TestALockIsFreeInTimeAfterManyKeysHaveExpiredTogether(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("it writes too many keys for the race detector: go test without -short")
	}
	withCommitsOf20ms(t, func(c *fixtures.Cluster, through *client.Client) {
		const ttl, keys = 10 * time.Second, 100_000
		var writers sync.WaitGroup
		for batch := range keys / 125 {
			writers.Go(func() { putExpiring(c, through, batch, ttl) })
		}
		writers.Wait()
		if late := latenessOfALock(c, through, ttl); late > time.Second {
			c.Errorf("behind %d other keys, a dead holder's lock is free %v late", keys, late)
		}
	})
}

// restartInTurn follows docs/operate/upgrade.md: one server at a time, each stopped cleanly, and the leader last.
func restartInTurn(c *fixtures.Cluster) {
	leader := c.Leader()
	for _, id := range []raft.ID{leader%3 + 1, (leader+1)%3 + 1, leader} {
		expect.Success(c, c.Services[id].Close(context.Background()))
		c.Start(id)
		c.Until("it follows", func() bool { s := c.Status(id); return s.Leader.ID != 0 && s.Applied == s.Last })
		time.Sleep(time.Second)
	}
}

// The cluster serves all the time. The proportions are those of a key with 30 days to live, and a release every 3 days.
func TestAKeyExpiresThoughTheServersAreRestartedNowAndThen(t *testing.T) {
	slow.Test(t)
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		const ttl = 5 * time.Minute
		ctx, through, begun := context.Background(), c.NewClient(), time.Now()
		expect.Success(c, expect.ErrOf(through.Transact(ctx, nil, client.Change{Key: "invitation", TTL: ttl})))
		rounds := 0
		for ; time.Since(begun) < 3*ttl; rounds++ {
			time.Sleep(ttl/10 - 3*time.Second)
			restartInTurn(c)
			if _, there, err := through.Get(ctx, "invitation", client.Linearizable); err != nil || !there {
				break
			}
		}
		if lived := time.Since(begun); lived > ttl+ttl/9 {
			facts, _ := fixtures.KeysOf(c.Services[c.Leader()]).ExpiryFacts()
			c.Errorf("a key with %v to live is there after %v and %d rolling restarts, and still has %v left",
				ttl, lived.Round(time.Second), rounds, (facts.Deadline - facts.Clock).Round(time.Second))
		}
	})
}

func TestEachServerTellsAKeysRemainingTime(t *testing.T) {
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		through := c.NewClient()
		expect.Success(c, expect.ErrOf(through.Transact(c.Ctx, nil, client.Change{Key: "a", TTL: time.Hour})))
		time.Sleep(20 * time.Second)
		for range c.Services {
			got, _, err := through.TimeLeft(c.Ctx, "a", client.Stale(0))
			if want := time.Hour - 20*time.Second; got.Round(time.Second) != want {
				c.Errorf("got %v (%v), want %v", got, err, want)
			}
		}
	})
}
