package store_test

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/store"
)

// Each of 20 clients holds the lock for 10 ms, again and again. In turn, each would wait for about 19 others.
func TestNoWaiterIsPassedAgainAndAgain(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		const clients = 20
		var mutex sync.Mutex
		var tasks sync.WaitGroup
		taken, passedMost, turns := 0, 0, make([]int, clients)
		for i := range clients {
			through := c.NewClient()
			tasks.Go(func() {
				for {
					mutex.Lock()
					before := taken
					mutex.Unlock()
					if before >= 200 {
						return
					}
					lock, err := through.Lock(c.Ctx, "job", nil, time.Minute)
					if err != nil {
						c.Errorf("client %d: %v", i, err)
						return
					}
					mutex.Lock()
					passedMost, taken, turns[i] = max(passedMost, taken-before), taken+1, turns[i]+1
					mutex.Unlock()
					time.Sleep(10 * time.Millisecond)
					_ = lock.Unlock(c.Ctx)
				}
			})
		}
		tasks.Wait()
		if passedMost > clients {
			c.Errorf("a waiter was passed %d times, want at most %d; clients had %d to %d turns",
				passedMost, clients, slices.Min(turns), slices.Max(turns))
		}
	})
}

func TestALockIsFreedEvenWithAContextThatHasEnded(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		through := c.NewClient()
		lock, err := through.Lock(c.Ctx, "a", nil, time.Hour)
		expect.Success(c, err)
		expect.Success(c, lock.Unlock(lock.Context()))
		if _, held, err := through.Get(c.Ctx, "a", client.Linearizable); held || err != nil {
			c.Errorf("got held = %v and %v, want a free lock", held, err)
		}
	})
}

func mustLock(c *fixtures.Cluster, through *client.Client) *client.Lock {
	lock, err := through.Lock(c.Ctx, "job", nil, time.Hour)
	expect.Success(c, err)
	return lock
}

func expectFreeLock(c *fixtures.Cluster) {
	if item, held, err := c.NewClient().Get(c.Ctx, "job", client.Linearizable); held || err != nil {
		c.Fatalf("got %+v (%v), want a free lock", item, err)
	}
}

func TestAWaiterThatGivesUpAtAnyMomentOwnsNothing(t *testing.T) {
	withCommitsOf20ms(t, func(c *fixtures.Cluster, through *client.Client) {
		for patience := time.Duration(0); patience < 50*time.Millisecond; patience += 3 * time.Millisecond {
			if lock, err := through.Lock(fixtures.WithTimeout(c, patience), "job", nil, time.Hour); err == nil {
				expect.Success(c, lock.Unlock(c.Ctx))
			}
			time.Sleep(100 * time.Millisecond)
			expectFreeLock(c)
		}
	})
}

func TestACallerOverHTTPThatGoesAwayOwnsNothing(t *testing.T) {
	withCommitsOf20ms(t, func(c *fixtures.Cluster, _ *client.Client) {
		time.Sleep(time.Second)
		fixtures.PostLock(fixtures.WithTimeout(c, 10*time.Millisecond), c.Services[c.Leader()], `{"key":"job","ttl":"1h"}`)
		if got := fixtures.KeysOf(c.Services[c.Leader()]).View(); got.Revision() != 2 || got.Items() != 0 {
			c.Errorf("got %d keys at revision %d, want a key that has come and gone", got.Items(), got.Revision())
		}
	})
}

func TestCloseFreesALockThatWasGivenUpOrSaysThatItCannot(t *testing.T) {
	for outage, wantError := range map[time.Duration]bool{5 * time.Second: false, 20 * time.Second: true} {
		fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
			through := c.NewClient()
			expect.Success(c, expect.ErrOf(through.Put(c.Ctx, "other", nil)))
			repair := c.Network.Impair(memhosts.Host(1), memcluster.ClientHost, memnet.Impairment{Cut: true})
			time.AfterFunc(outage, repair)
			_, _ = through.TryLock(fixtures.WithTimeout(c, time.Second), "job", nil, time.Hour)
			err := through.Close()
			time.Sleep(outage)
			if _, held := fixtures.KeysOf(c.Services[1]).View().Get("job"); held != wantError || (err != nil) != held {
				c.Errorf("after %v: got held = %t and %v, want both or neither: %t", outage, held, err, wantError)
			}
		})
	}
}

func TestAHolderLearnsAtOnceOfAChangeOfItsKeyAndOfNoOther(t *testing.T) {
	for _, change := range []client.Change{{Key: "job", Delete: true}, {Key: "job"}, {Key: "job/result"}} {
		fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
			lock := mustLock(c, c.NewClient())
			expect.Success(c, expect.ErrOf(c.NewClient().Transact(c.Ctx, nil, change)))
			time.Sleep(200 * time.Millisecond)
			if got, want := errors.Is(context.Cause(lock.Context()), client.ErrLockLost), change.Key == "job"; got != want {
				c.Errorf("after %+v: got lost = %t, want %t", change, got, want)
			}
		})
	}
}

func TestAFormerHolderDoesNotFreeTheLockOfTheNext(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		through := c.NewClient()
		former := mustLock(c, through)
		expect.Success(c, former.Unlock(c.Ctx))
		next := mustLock(c, through)
		expect.Success(c, former.Unlock(c.Ctx))
		if got, _, err := through.Get(c.Ctx, "job", client.Linearizable); got.Revision != next.Token() {
			c.Errorf("got %+v (%v), want the token %d", got, err, next.Token())
		}
	})
}

func TestAHolderAndAWaiterOutliveTheHistoryAndTheServer(t *testing.T) {
	fixtures.WithCluster(t, 1, func(_ raft.ID, c *service.Config) { c.Events = 2 }, func(c *fixtures.Cluster) {
		through, got := c.NewClient(), make(chan error)
		first := mustLock(c, through)
		go func() { got <- expect.ErrOf(through.Lock(c.Ctx, "job", nil, time.Hour)) }()
		putExpiring(c, through, 0, time.Second)
		c.Restart(1)
		time.Sleep(5 * time.Second)
		expect.Success(c, cmp.Or(first.Context().Err(), first.Unlock(c.Ctx), <-got))
	})
}

func TestAWaitEndsWithItsContextWhileAllServersAreDown(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		through := c.NewClient()
		mustLock(c, through)
		time.AfterFunc(time.Second, func() { c.Network.Cut(memcluster.ClientHost, memhosts.Host(1)) })
		begun := time.Now()
		_, err := through.Lock(fixtures.WithTimeout(c, 8*time.Second), "job", nil, time.Hour)
		if took := time.Since(begun); !errors.Is(err, context.DeadlineExceeded) || took != 8*time.Second {
			c.Errorf("got %v after %v, want the deadline after 8s", err, took)
		}
	})
}

func TestAWaiterThatLetsItsTurnPassHoldsUpTheOthersOnlyOnce(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		through := c.NewClient()
		expect.Success(c, mustLock(c, through).Unlock(c.Ctx))
		paused, err := api.NewLocksClient(c.Dial(1)).Wait(fixtures.WithTimeout(c, 3*time.Second))
		expect.Success(c, err)
		expect.Success(c, cmp.Or(paused.Send(&api.WaitRequest{Key: "job"}), expect.ErrOf(paused.Recv())))
		begun := time.Now()
		for range 3 {
			expect.Success(c, mustLock(c, through).Unlock(c.Ctx))
		}
		if got := time.Since(begun).Round(store.TurnTime); got != store.TurnTime {
			c.Errorf("got %v, want %v", got, store.TurnTime)
		}
		time.Sleep(3 * time.Second)
	})
}

func TestAWaitOverHTTPOutlastsItsLeader(t *testing.T) {
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		first, follower, answer := mustLock(c, c.NewClient()), c.Services[c.Follower()], make(chan string)
		go func() { answer <- fixtures.PostLock(c.Ctx, follower, `{"key":"job","ttl":"1m"}`) }()
		time.Sleep(12 * time.Second)
		expect.Success(c, expect.ErrOf(fixtures.ClusterServerOf(c, c.Leader()).Transfer(c.Ctx, &api.TransferRequest{})))
		time.Sleep(3300 * time.Millisecond)
		expect.Success(c, first.Unlock(c.Ctx))
		if got, want := <-answer, `200 {"revision":3,"waited_ms":15`; !strings.HasPrefix(got, want) {
			c.Errorf("got %s, want %s…", got, want)
		}
	})
}

func TestALockOverHTTPIsRefusedWithTheCause(t *testing.T) {
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		mustLock(c, c.NewClient())
		for body, want := range map[string]string{
			`{"key":"job","ttl":"1m","wait":"0s"}`: "412 .*not free",
			`{"key":"job","ttl":"1m","wait":"2s"}`: "412 .*not free",
			`{"key":"job","ttl":"1m","wait":""}`:   "400 .*wait is",
			`{"key":"job","ttl":"forever"}`:        "400 .*ttl is",
			`{"key":"job"}`:                        "400 .*ttl is",
			`{"ttl":"1m"}`:                         "400 .*BAD_KEY",
		} {
			if got := fixtures.PostLock(c.Ctx, c.Services[c.Follower()], body); !regexp.MustCompile(want).MatchString(got) {
				c.Errorf("%s: got %s, want %s", body, got, want)
			}
		}
	})
}

func TestAnExactWatchLeavesOutLongerKeys(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		expect.Success(c, expect.ErrOf(c.NewClient().Transact(c.Ctx, nil, client.Change{Key: "job/result"}, client.Change{Key: "job"})))
		wanted := &api.WatchRequest{Prefix: "job", Exact: true, After: new(uint64)}
		stream, err := api.NewKeyValueClient(c.Dial(1)).Watch(c.Ctx, wanted)
		expect.Success(c, err)
		if got, err := stream.Recv(); len(got.GetEvents()) != 1 || got.GetEvents()[0].GetItem().GetKey() != "job" {
			c.Errorf("got %v (%v), want only the key job", got, err)
		}
	})
}
