package service_test

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// The round trip rises to 250 ms, which is within the bounds of docs/reference/limits.md. The bandwidth has no limit.
func TestAFollowerForwardsALongValueAfterTheRoundTripHasRisen(t *testing.T) {
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		web, url := c.HTTP(nil), "http://"+memhosts.Address(c.Follower())+"/v1/keys/a"
		put := func() {
			begun := time.Now()
			request, _ := http.NewRequest(http.MethodPut, url, bytes.NewReader(make([]byte, 1<<20)))
			answer, err := web.Do(request)
			expect.Success(c, err)
			if _ = answer.Body.Close(); answer.StatusCode != http.StatusOK {
				c.Errorf("a put got the status %d after %v", answer.StatusCode, time.Since(begun))
			}
		}
		put()
		for id := range c.Services {
			fixtures.ImpairBothWays(c, id, id%3+1, memnet.Impairment{Delay: 125 * time.Millisecond})
		}
		time.Sleep(2 * time.Second)
		for range 4 {
			put()
		}
	})
}

func putOverHTTP(c *fixtures.Cluster, at raft.ID) {
	c.Helper()
	request, _ := http.NewRequest(http.MethodPut, "http://"+memhosts.Address(at)+"/v1/keys/a", nil)
	answer, err := c.HTTP(nil).Do(request)
	expect.Success(c, err)
	if _ = answer.Body.Close(); answer.StatusCode != http.StatusOK {
		c.Errorf("got %s, want 200", answer.Status)
	}
}

func expectWithin(c *fixtures.Cluster, want time.Duration, do func()) {
	c.Helper()
	begun := time.Now() // in virtual time
	if do(); time.Since(begun) > want {
		c.Errorf("got %v, want at most %v", time.Since(begun), want)
	}
}

func TestWritesResumeAtOnceWhenTheLeadersProcessEnds(t *testing.T) {
	for _, size := range []int{3, 5} {
		fixtures.WithCluster(t, size, fixtures.ShortLog, func(c *fixtures.Cluster) {
			through, follower := c.NewClient(), c.Follower()
			expect.Success(c, expect.ErrOf(through.Put(c.Ctx, "a", nil)))
			c.Kill(c.Leader())
			expectWithin(c, 30*time.Millisecond, func() {
				written := fixtures.InBackground(func() error { return expect.ErrOf(through.Put(c.Ctx, "a", nil)) })
				putOverHTTP(c, follower)
				expect.Success(c, <-written)
			})
		})
	}
}

func TestResettingAllConnectionsCausesNoElection(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		defer fixtures.ExpectSameTerm(c)()
		for i := range 100 {
			for id := range c.Services {
				c.Network.Reset(memhosts.Host(id), memhosts.Host(id%3+1))
			}
			time.Sleep(time.Duration(150+7*i) * time.Millisecond)
		}
	})
}

func TestAListOverHTTPWaitsThroughAnElection(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		follower := c.Follower()
		c.Isolate(c.Leader())
		answer, err := c.HTTP(nil).Get("http://" + memhosts.Address(follower) + "/v1/list")
		expect.Success(c, err)
		if _ = answer.Body.Close(); answer.StatusCode != http.StatusOK {
			c.Errorf("got %s, want 200", answer.Status)
		}
	})
}

func silence(c *fixtures.Cluster, id raft.ID) {
	c.Isolate(id)
	c.Network.Cut(memhosts.Host(id), memcluster.ClientHost)
}

func TestWatchesMirrorsAndWaitersLeaveASilentServerWithinThreeSeconds(t *testing.T) {
	for silent := raft.ID(1); silent <= 3; silent++ {
		fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
			through := c.NewClient()
			held, err := c.NewClient().Lock(c.Ctx, "lock", nil, time.Minute)
			expect.Success(c, err)
			var listeners sync.WaitGroup
			listeners.Go(func() { _, err = through.Lock(c.Ctx, "lock", nil, time.Minute) })
			for range 3 { // They take the servers in turn.
				listeners.Go(func() {
					for range through.Watch(c.Ctx, "lock", client.Now) {
						break
					}
				})
				listeners.Go(func() {
					for now := range through.Mirror(c.Ctx, "lock") {
						if len(now.Items) == 0 {
							break
						}
					}
				})
			}
			time.Sleep(time.Minute)
			silence(c, silent)
			expectWithin(c, 3*time.Second, func() {
				expect.Success(c, held.Unlock(c.Ctx))
				listeners.Wait()
			})
			expect.Success(c, err)
		})
	}
}

// outrunHistory writes more changes than a server with a short history keeps.
func outrunHistory(c *fixtures.Cluster, through *client.Client) {
	for range 40 {
		expect.Success(c, expect.ErrOf(through.Put(c.Ctx, "other", nil)))
	}
}

func longHistoryAt1(id raft.ID, c *service.Config) {
	if fixtures.ShortLog(id, c); id == 1 {
		c.Events = 100
	}
}

func expectFirstChange(c *fixtures.Cluster, through *client.Client) {
	for _, err := range through.Watch(c.Ctx, "a", 0) {
		if err != nil {
			c.Errorf("got %v, want the first change", err)
		}
		break
	}
}

func TestAWatchWaitsForASilentServerThatAloneHasItsNextChange(t *testing.T) {
	fixtures.WithCluster(t, 3, longHistoryAt1, func(c *fixtures.Cluster) {
		through := c.NewClient()
		expect.Success(c, expect.ErrOf(through.Put(c.Ctx, "a", nil)))
		outrunHistory(c, through)
		expectFirstChange(c, through) // It opens the connection that falls silent.
		c.Network.Cut(memhosts.Host(1), memcluster.ClientHost)
		defer time.AfterFunc(10*time.Second, c.Network.Heal).Stop()
		expectFirstChange(c, through)
	})
}

func TestEachOfManyWatchesFindsTheServerThatAloneHasItsNextChange(t *testing.T) {
	fixtures.WithCluster(t, 5, longHistoryAt1, func(c *fixtures.Cluster) {
		through := c.NewClient()
		expect.Success(c, expect.ErrOf(through.Put(c.Ctx, "a", nil)))
		outrunHistory(c, through)
		watchAtOnce := func() {
			var watchers sync.WaitGroup
			for range 200 {
				watchers.Go(func() { expectFirstChange(c, through) })
			}
			watchers.Wait()
		}
		watchAtOnce()
		c.Network.Cut(memhosts.Host(5), memcluster.ClientHost)
		expectWithin(c, 5*time.Second, watchAtOnce) // A watch may meet the silent one before its search, and during it.
	})
}

func TestAMirrorDoesNotWaitForASilentServerWhenTheOthersHaveForgotten(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		through := c.NewClient()
		var mirrors sync.WaitGroup
		for range 3 { // They take the servers in turn.
			mirrors.Go(func() {
				for now := range through.Mirror(c.Ctx, "a") {
					if len(now.Items) > 0 {
						break
					}
				}
			})
			time.Sleep(time.Second)
		}
		silence(c, c.Follower())
		expectWithin(c, 3*time.Second, func() {
			expect.Success(c, expect.ErrOf(through.Put(c.Ctx, "a", nil)))
			outrunHistory(c, through)
			mirrors.Wait()
		})
	})
}

func TestAHolderDoesNotWaitForASilentServerWhenTheOthersHaveForgotten(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		through, names := c.NewClient(), []string{"a", "b", "c"}
		var holders sync.WaitGroup
		for _, name := range names { // Their watches take the servers in turn.
			held, err := through.Lock(c.Ctx, name, nil, time.Hour)
			expect.Success(c, err)
			holders.Go(func() { <-held.Context().Done() })
			time.Sleep(time.Second)
		}
		silence(c, c.Follower())
		expectWithin(c, 3*time.Second, func() {
			for _, name := range names {
				expect.Success(c, expect.ErrOf(through.Transact(c.Ctx, nil, client.Change{Key: name, Delete: true})))
			}
			outrunHistory(c, through)
			holders.Wait()
		})
	})
}

func TestAWatchThatBeginsAtASilentServerMovesOn(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		expect.Success(c, expect.ErrOf(c.NewClient().Put(c.Ctx, "a", nil)))
		c.Network.Cut(memhosts.Host(c.Follower()), memcluster.ClientHost)
		through := c.NewClient()
		for range 3 {
			expectWithin(c, 3*time.Second, func() { expectFirstChange(c, through) })
		}
	})
}

func TestAWatchSeesAKeyExpireSoonAfterTheLeadersCrash(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		through := c.NewClient()
		expect.Success(c, expect.ErrOf(through.Transact(c.Ctx, nil, client.Change{Key: "a", TTL: 2 * time.Second})))
		c.Kill(c.Leader())
		expectWithin(c, 3*time.Second, func() {
			for event, err := range through.Watch(c.Ctx, "a", 0) {
				if expect.Success(c, err); event.Deleted {
					break
				}
			}
		})
	})
}

func TestAServerWithoutALeaderStillSendsTheChangesThatOnlyItRemembers(t *testing.T) {
	fixtures.WithCluster(t, 3, longHistoryAt1, func(c *fixtures.Cluster) {
		through := c.NewClient()
		expect.Success(c, expect.ErrOf(through.Put(c.Ctx, "a", nil)))
		outrunHistory(c, through)
		c.Network.Cut(memhosts.Host(1), memhosts.Host(2))
		c.Network.Cut(memhosts.Host(1), memhosts.Host(3))
		time.Sleep(10 * time.Second)
		expectWithin(c, time.Second, func() { expectFirstChange(c, through) })
	})
}

func TestAMirrorLeavesAServerThatIsCutOffFromItsPeers(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		cutOff := c.Follower()
		config := &client.Config{Servers: []string{memhosts.Address(cutOff)}, Dial: c.Network.Process(memcluster.ClientHost).Dial}
		through, err := client.New(config)
		expect.Success(c, err)
		defer through.Close()
		var mirror sync.WaitGroup
		mirror.Go(func() {
			for now := range through.Mirror(c.Ctx, "a") {
				if len(now.Items) > 0 {
					break
				}
			}
		})
		time.Sleep(time.Second)
		c.Network.Cut(memhosts.Host(cutOff), memhosts.Host(cutOff%3+1))
		c.Network.Cut(memhosts.Host(cutOff), memhosts.Host((cutOff+1)%3+1))
		expect.Success(c, expect.ErrOf(c.NewClient().Put(c.Ctx, "a", nil)))
		expectWithin(c, 4*time.Second, mirror.Wait)
	})
}

func TestWaitersThatFallSilentTogetherArePassedOverTogether(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		through, gone := c.NewClient(), memhosts.Host(77)
		held, err := through.Lock(c.Ctx, "a", nil, time.Hour)
		expect.Success(c, err)
		silent, err := client.New(&client.Config{Servers: []string{memhosts.Address(1)}, Dial: c.Network.Process(gone).Dial})
		expect.Success(c, err)
		var waiters sync.WaitGroup
		defer waiters.Wait()
		defer silent.Close()
		for range 20 {
			waiters.Go(func() { _, _ = silent.Lock(c.Ctx, "a", nil, time.Hour) })
		}
		time.Sleep(time.Second)
		c.Network.PowerOff(gone)
		defer c.Network.PowerOn(gone) // Then the server learns that they are gone.
		expect.Success(c, held.Unlock(c.Ctx))
		expectWithin(c, 5*time.Second, func() { expect.Success(c, expect.ErrOf(through.Lock(c.Ctx, "a", nil, time.Hour))) })
	})
}

func TestALongWriteDoesNotKeepADeadConnectionBetweenMembers(t *testing.T) {
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		follower, web := c.Follower(), c.HTTP(nil)
		isStored := func() bool {
			url, value := "http://"+memhosts.Address(follower)+"/v1/keys/a", bytes.NewReader(make([]byte, 70<<10))
			request, err := http.NewRequestWithContext(c.Ctx, http.MethodPut, url, value)
			expect.Success(c, err)
			answer, err := web.Do(request)
			expect.Success(c, err)
			expect.Success(c, answer.Body.Close())
			return answer.StatusCode == http.StatusOK
		}
		c.Until("a write is forwarded", isStored)
		c.Network.Silence(memhosts.Host(follower), memhosts.Host(c.Leader()))
		begun := time.Now()
		c.Until("another one is", isStored)
		if got, want := time.Since(begun), 7*time.Second; got > want {
			c.Errorf("got an outage of %v in virtual time, want at most %v", got, want)
		}
	})
}

func TestAStrangersRefusalDoesNotEndAWatchThatWasServedSince(t *testing.T) {
	fixtures.WithServices(t, 2, fixtures.ShortLog, func(c *fixtures.Cluster) {
		c.Start()
		c.Bootstrap(memcluster.ID, 1)
		c.Bootstrap(memcluster.ID+1, 2)
		config := c.ClientConfig(1, 2)
		config.Cluster = memcluster.ID
		watcher, err := client.New(config)
		expect.Success(c, err)
		defer watcher.Close()
		revision, err := watcher.Put(c.Ctx, "a", nil)
		expect.Success(c, err)
		ctx, cancel := context.WithTimeout(context.Background(), 90*time.Second)
		defer cancel()
		time.Sleep(3 * time.Second)
		var watches sync.WaitGroup
		for range 2 { // One of them begins at the stranger.
			watches.Go(func() {
				for _, err := range watcher.Watch(ctx, "a", revision) {
					if !errors.Is(err, context.DeadlineExceeded) {
						c.Errorf("got %v, want the end of the context", err)
					}
				}
			})
			time.Sleep(time.Millisecond)
		}
		time.Sleep(time.Minute)
		c.Network.Reset(memhosts.Host(1), memcluster.ClientHost)
		watches.Wait()
	})
}

func TestCloseEndsTheSearchOfAWatch(t *testing.T) {
	remembersMore := func(id raft.ID, c *service.Config) {
		if fixtures.ShortLog(id, c); id == 1 {
			c.Events = 100
		}
	}
	fixtures.WithCluster(t, 3, remembersMore, func(c *fixtures.Cluster) {
		watcher := c.NewClient()
		for range 40 {
			expect.Success(c, expect.ErrOf(watcher.Put(c.Ctx, "a", nil)))
		}
		for range watcher.Watch(c.Ctx, "a", 0) {
			break
		}
		c.Network.Cut(memhosts.Host(1), memcluster.ClientHost)
		c.Isolate(1)
		time.AfterFunc(6*time.Second, func() { _ = watcher.Close() })
		for _, err := range watcher.Watch(c.Ctx, "a", 0) {
			if !errors.Is(err, client.ErrClosed) {
				c.Errorf("got %v, want %v", err, client.ErrClosed)
			}
		}
	})
}
