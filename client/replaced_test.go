package client_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
)

// These tests replace a cluster by another one at the same addresses, as a restore does, while clients
// and watchers continue.

func reasonOf(err error) string {
	if failure, is := errors.AsType[*client.Error](err); is {
		return failure.Reason
	}
	return fmt.Sprint(err)
}

// has reports whether a key has a value.
func (c *cluster) has(key, value string) bool {
	c.Helper()
	item, found, err := c.Get(c.Context(), key, client.Linearizable)
	if err != nil {
		c.Fatal(err)
	}
	return found && string(item.Value) == value
}

// burst puts a number of keys at the same time, so that the client has as many sessions, whose indexes in
// the log are close together. It returns the keys that were acknowledged.
func (c *cluster) burst(by *client.Client, name string) (acknowledged []string) {
	c.Helper()
	var mutex sync.Mutex
	var tasks sync.WaitGroup
	for i := range 50 {
		tasks.Go(func() {
			key := fmt.Sprintf("%s %d", name, i)
			if _, err := by.Put(c.Context(), key, []byte(key)); err != nil {
				c.Errorf("put %s: %v", key, err)
				return
			}
			mutex.Lock()
			defer mutex.Unlock()
			acknowledged = append(acknowledged, key)
		})
	}
	tasks.Wait()
	return acknowledged
}

func TestPutsOfOldAndNewClientsAreStoredAfterTheClusterWasReplaced(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	withCluster(t, nil, func(t *testing.T, c *cluster) {
		old := c.newClient()
		c.burst(old, "before")
		c.burst(old, "before")
		c.Replace(8)
		fresh := c.newClient()
		var keys []string
		for round := range 4 { // the counters of both meet
			keys = append(keys, c.burst(fresh, fmt.Sprint("fresh ", round))...)
			keys = append(keys, c.burst(old, fmt.Sprint("old ", round))...)
		}
		for _, key := range keys {
			if !c.has(key, key) {
				t.Errorf("put %s was acknowledged, and is not stored", key)
			}
		}
	})
}

func TestALockFromTheReplacedClusterIsNotHeldInTheNewOne(t *testing.T) {
	t.Parallel()
	withCluster(t, nil, func(t *testing.T, c *cluster) {
		old := c.newClient()
		_, revision, err := old.CompareAndSwap(t.Context(), "lock", 0, []byte("old"))
		if err != nil {
			t.Fatal(err)
		}
		c.Replace(8)
		fresh := c.newClient()
		if taken, now, err := fresh.CompareAndSwap(t.Context(), "lock", 0, []byte("fresh")); err != nil || !taken || now != revision {
			t.Fatalf("a free lock: %v at revision %d, %v", taken, now, err)
		}
		// The lock has the revision that the old client knows, and is another client's.
		if kept, _, err := old.CompareAndSwap(t.Context(), "lock", revision, []byte("old")); kept || reasonOf(err) != "WRONG_CLUSTER" {
			t.Errorf("the old client keeps the lock: %v, %v", kept, err)
		}
		if found, _, err := old.Delete(t.Context(), "nothing"); found || err != nil {
			t.Errorf("a key that was never there was deleted: %v, %v", found, err)
		}
		if taken, now, err := old.CompareAndSwap(t.Context(), "lock", 0, []byte("old")); taken || now != revision || err != nil {
			t.Errorf("the old client takes a lock that is held: %v at revision %d, %v", taken, now, err)
		}
		if !c.has("lock", "fresh") {
			t.Error("the lock was taken from the client that holds it")
		}
	})
}

func TestClientsUnderLoadLoseNoChangeThatBeginsAfterTheClusterWasReplaced(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	withCluster(t, nil, func(t *testing.T, c *cluster) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		var replaced atomic.Bool
		var stored sync.Map
		var puts counter
		var tasks sync.WaitGroup
		for caller := range 4 {
			one := c.newClient()
			for task := range 4 {
				tasks.Go(func() {
					for i := 0; ctx.Err() == nil; i++ {
						key, later := fmt.Sprintf("%d by %d of %d", i, task, caller), replaced.Load()
						_, err := one.Put(t.Context(), key, []byte(key))
						if failure, is := errors.AsType[*client.Error](err); err != nil && (later || !is || !failure.Unknown) {
							t.Errorf("put %s: %v", key, err)
							return
						}
						if later {
							stored.Store(key, true)
						}
						puts.add()
					}
				})
			}
		}
		more := func() {
			before := puts.get()
			c.Until("callers go on", func() bool { return puts.get() >= before+500 })
		}
		more()
		c.Replace(8)
		replaced.Store(true)
		more()
		stop()
		tasks.Wait()
		stored.Range(func(key, _ any) bool {
			if !c.has(fmt.Sprint(key), fmt.Sprint(key)) {
				t.Errorf("put %s was acknowledged, and is not stored", key)
			}
			return true
		})
	})
}

// Another goroutine of the program has already used the new cluster, and that has reached the page's revision.
func TestAWatchAfterAPageOfAReplacedClusterIsRefused(t *testing.T) {
	t.Parallel()
	withCluster(t, nil, func(t *testing.T, c *cluster) {
		one := c.newClient()
		put := func() {
			if _, err := one.Put(t.Context(), "key", nil); err != nil {
				t.Fatal(err)
			}
		}
		put()
		page, err := one.Range(t.Context(), client.Range{})
		if err != nil {
			t.Fatal(err)
		}
		c.Replace(8)
		put()
		put()
		for event, err := range one.WatchAfter(t.Context(), "", page) {
			if reasonOf(err) != "FORGOTTEN" {
				t.Errorf("the watch got %+v, %v", event, err)
			}
			return
		}
	})
}

func TestAWatchEndsWhenItsClusterWasReplaced(t *testing.T) {
	t.Parallel()
	for name, changes := range map[string]int{"which has not come as far": 1, "which has come as far": 7, "which has come further": 20} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withCluster(t, nil, func(t *testing.T, c *cluster) {
				for range 7 {
					if _, err := c.Put(t.Context(), "key", nil); err != nil {
						t.Fatal(err)
					}
				}
				watcher := c.newClient()
				seen, ended := make(chan uint64, 100), make(chan error, 1)
				go func() {
					for event, err := range watcher.Watch(t.Context(), "", 0) {
						if err != nil {
							ended <- err
							return
						}
						seen <- event.Revision
					}
				}()
				for revision := uint64(0); revision < 7; {
					revision = <-seen
				}
				c.Replace(8)
				writer := c.newClient()
				for range changes {
					if _, err := writer.Put(t.Context(), "key", nil); err != nil {
						t.Fatal(err)
					}
				}
				if err := <-ended; reasonOf(err) != "FORGOTTEN" || len(seen) > 0 {
					t.Errorf("the watch saw %d changes of the new cluster, and ended with %v", len(seen), err)
				}
				page, err := watcher.Range(t.Context(), client.Range{})
				if err != nil || page.Revision != uint64(changes) || page.Cluster != 8 {
					t.Fatalf("read again: %+v, %v", page, err)
				}
				go func() { _, _ = writer.Put(t.Context(), "next", nil) }() // the watch sees whether it was done
				for event, err := range watcher.Watch(t.Context(), "", page.Revision) {
					if err != nil || event.Key != "next" {
						t.Errorf("the next change is %+v, %v", event, err)
					}
					break
				}
			})
		})
	}
}

func TestAClientWithAConfiguredClusterIsRefusedByOthers(t *testing.T) {
	t.Parallel()
	withCluster(t, nil, func(t *testing.T, c *cluster) {
		bound := func(cluster uint64) *client.Client {
			config := c.ClientConfig()
			config.Cluster = cluster
			return newCheckedClient(t, config)
		}
		own, foreign := bound(7), bound(9)
		if _, err := own.Put(t.Context(), "key", nil); err != nil {
			t.Error(err)
		}
		_, err := foreign.Put(t.Context(), "key", nil)
		if failure, is := errors.AsType[*client.Error](err); !is || failure.Reason != "WRONG_CLUSTER" || failure.Unknown {
			t.Errorf("a put for another cluster: %v", err)
		}
		for _, err := range foreign.Watch(t.Context(), "", 0) {
			if reasonOf(err) != "FORGOTTEN" {
				t.Errorf("a watch resumed from another cluster: %v", err)
			}
		}
		c.Replace(8)
		if _, err := own.Put(t.Context(), "key", nil); reasonOf(err) != "WRONG_CLUSTER" {
			t.Errorf("a put after the cluster was replaced: %v", err)
		}
	})
}

func TestAClientWaitsForItsClusterThoughOneAddressBelongsToAnother(t *testing.T) {
	t.Parallel()
	withCluster(t, nil, func(t *testing.T, c *cluster) {
		other := c.startOtherCluster()
		own := c.newClient(otherLeader, 1, 2)
		if _, err := own.Put(t.Context(), "first", nil); err != nil || !c.has("first", "") { // the second address is asked first
			t.Fatalf("the client belongs to the other cluster: %v", err)
		}
		for id := raft.ID(1); id <= 3; id++ {
			c.Kill(id)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second) // longer than servers may be away that are not gone
		defer cancel()
		if _, err := own.Put(ctx, "key", nil); err == nil {
			t.Error("a put succeeds while no server of the cluster runs")
		}
		if other.has("key", "") {
			t.Error("the other cluster has the key")
		}
		for id := raft.ID(1); id <= 3; id++ {
			c.Restart(id)
		}
		if _, err := own.Put(t.Context(), "key", nil); err != nil || !c.has("key", "") {
			t.Errorf("a put once the cluster is back is not there: %v", err)
		}
	})
}

func TestAClientIgnoresAnAddressThatNowBelongsToAnotherCluster(t *testing.T) {
	t.Parallel()
	withCluster(t, nil, func(t *testing.T, c *cluster) {
		own := c.newClient()
		if _, err := own.Put(t.Context(), "key", []byte("own")); err != nil {
			t.Fatal(err)
		}
		lost := c.Leader()
		c.Kill(lost)
		c.Disk(lost).Wipe()
		c.Start(lost)
		c.Bootstrap(9, lost)
		foreign := c.newClient(lost)
		if _, err := foreign.Put(t.Context(), "key", []byte("foreign")); err != nil {
			t.Fatal(err)
		}
		for i := range 20 {
			if _, err := own.Put(t.Context(), fmt.Sprint(i), nil); err != nil {
				t.Errorf("put %d: %v", i, err)
			}
			for _, freshness := range []client.Freshness{client.Linearizable, client.Stale(0)} {
				if item, _, err := own.Get(t.Context(), "key", freshness); err != nil || string(item.Value) != "own" {
					t.Errorf("read %d: %q, %v", i, item.Value, err)
				}
			}
		}
		if page, err := foreign.Range(t.Context(), client.Range{}); err != nil || len(page.Items) != 1 {
			t.Errorf("the other cluster has %v, %v", page.Items, err)
		}
	})
}

func TestAClientChangesToTheNewClusterWithOneServerDown(t *testing.T) {
	t.Parallel()
	withCluster(t, nil, func(t *testing.T, c *cluster) {
		old := c.newClient()
		if _, err := old.Put(t.Context(), "key", nil); err != nil {
			t.Fatal(err)
		}
		c.Replace(8)
		c.Leader()
		c.Kill(c.Follower())
		if _, err := old.Put(t.Context(), "key", nil); err != nil {
			t.Error(err)
		}
		if page, err := old.Range(t.Context(), client.Range{}); err != nil || page.Cluster != 8 {
			t.Errorf("the client reads from cluster %d, %v", page.Cluster, err)
		}
	})
}
