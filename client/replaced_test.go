package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// These tests replace a cluster by another one at the same addresses, while clients and watchers continue.

// restoreAt replaces the cluster by cluster 8, which is restored at some time from the backup of an empty store.
func (c *cluster) restoreAt(now time.Time) {
	c.Helper()
	store := kv.New(1)
	backup := make([]byte, store.SnapshotBytes())
	backup = backup[:store.Save(backup)]
	initial := raft.Configuration{Voters: 0b111}
	for id := raft.ID(1); id <= 3; id++ {
		c.Kill(id)
		c.Disk(id).Wipe()
		initial.Members[id-1] = raft.Member{ID: id, Incarnation: 1}
	}
	c.Start()
	for _, self := range initial.Members[:3] {
		err := c.Services[self.ID].Server().Restore(c.Ctx, bytes.NewReader(backup), raft.Index(now.UnixMicro()),
			&raft.Identity{Cluster: 8, Self: self}, &initial)
		if err != nil {
			c.Fatal(err)
		}
	}
	c.Leader()
}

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
		c.restoreAt(time.Now())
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
		c.restoreAt(time.Now())
		fresh := c.newClient()
		taken, held, err := fresh.CompareAndSwap(t.Context(), "lock", 0, []byte("fresh"))
		if err != nil || !taken || held <= revision {
			t.Fatalf("a free lock: got %v at revision %d and %v, want it above revision %d", taken, held, err, revision)
		}
		if kept, _, err := old.CompareAndSwap(t.Context(), "lock", revision, []byte("old")); kept || reasonOf(err) != "WRONG_CLUSTER" {
			t.Errorf("the old client keeps the lock: %v, %v", kept, err)
		}
		if found, _, err := old.Delete(t.Context(), "nothing"); found || err != nil {
			t.Errorf("a key that was never there was deleted: %v, %v", found, err)
		}
		if taken, now, err := old.CompareAndSwap(t.Context(), "lock", 0, []byte("old")); taken || now != held || err != nil {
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
		c.restoreAt(time.Now())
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

// Another goroutine of the program has already used the new cluster.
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
		c.restoreAt(time.Now())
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
				c.putTimes(c.Client, 7)
				seen, ended := make(chan uint64, 100), make(chan error, 1)
				go func() {
					for event, err := range c.Watch(t.Context(), "", 0) {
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
				c.putTimes(c.newClient(), changes)
				if err := <-ended; reasonOf(err) != "FORGOTTEN" || len(seen) > 0 {
					t.Errorf("the watch saw %d changes of the new cluster, and ended with %v", len(seen), err)
				}
			})
		})
	}
}

func (c *cluster) putTimes(by *client.Client, count int) {
	c.Helper()
	for range count {
		if _, err := by.Put(c.Context(), "key", nil); err != nil {
			c.Fatal(err)
		}
	}
}

// mirror returns the error that ends a mirror, and its copies' numbers of items.
func (c *cluster) mirror(by *client.Client) (sizes chan int, ended chan error) {
	sizes, ended = make(chan int, 100), make(chan error, 1)
	go func() {
		for now, err := range by.Mirror(c.Context(), "") {
			if err != nil {
				ended <- err
				return
			}
			sizes <- len(now.Items)
		}
	}()
	return sizes, ended
}

func TestAMirrorFollowsARestore(t *testing.T) {
	t.Parallel()
	withCluster(t, nil, func(t *testing.T, c *cluster) {
		c.putTimes(c.Client, 1)
		sizes, ended := c.mirror(c.newClient())
		<-sizes
		c.restoreAt(time.Now())
		select {
		case got := <-sizes:
			if got != 0 {
				t.Errorf("got %d items, want the 0 of the backup", got)
			}
		case err := <-ended:
			t.Errorf("got %v, want a copy", err)
		}
	})
}

func TestAClientNeverUsesAnUnrelatedCluster(t *testing.T) {
	t.Parallel()
	for name, replace := range map[string]func(*cluster){
		"bootstrapped empty": func(c *cluster) { c.Replace(8) },
		"restored long ago":  func(c *cluster) { c.restoreAt(time.Now().AddDate(0, 0, -2)) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withCluster(t, nil, func(t *testing.T, c *cluster) {
				old := c.newClient()
				c.putTimes(old, 3)
				sizes, ended := c.mirror(c.newClient())
				<-sizes
				replace(c)
				for _, wait := range []time.Duration{0, 0, slow.Pick(time.Second, time.Hour)} {
					time.Sleep(wait)
					_, err := old.Put(t.Context(), "key", nil)
					if reasonOf(err) != "WRONG_CLUSTER" || !strings.Contains(err.Error(), "create a new client") {
						t.Errorf("a put: got %v, want WRONG_CLUSTER with the way out", err)
					}
					if _, _, err := old.Get(t.Context(), "key", client.Stale(0)); reasonOf(err) != "WRONG_CLUSTER" {
						t.Errorf("a stale read: got %v, want WRONG_CLUSTER", err)
					}
					if _, err := old.Lock(t.Context(), "lock", nil, 10*time.Second); reasonOf(err) != "WRONG_CLUSTER" {
						t.Errorf("a lock: got %v, want WRONG_CLUSTER", err)
					}
				}
				select {
				case size := <-sizes:
					t.Errorf("a mirror: got a copy with %d items, want WRONG_CLUSTER", size)
				case err := <-ended:
					if reasonOf(err) != "WRONG_CLUSTER" {
						t.Errorf("a mirror: got %v, want WRONG_CLUSTER", err)
					}
				}
				if page, err := c.newClient().Range(t.Context(), client.Range{}); err != nil || len(page.Items) > 0 {
					t.Errorf("a new client: got %v and %v, want no items", page.Items, err)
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
		c.restoreAt(time.Now())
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
		c.restoreAt(time.Now())
		c.Kill(c.Follower())
		if _, err := old.Put(t.Context(), "key", nil); err != nil {
			t.Error(err)
		}
		if page, err := old.Range(t.Context(), client.Range{}); err != nil || page.Cluster != 8 {
			t.Errorf("the client reads from cluster %d, %v", page.Cluster, err)
		}
	})
}
