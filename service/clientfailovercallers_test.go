package service_test

// These are the columns of the table of faults in clientfailover_test.go: the ways in which applications use a client.

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// A failoverCell is one use of a client under one fault.
type failoverCell struct {
	*fixtures.Cluster
	clientFault

	through *countedClient
	strike  func()

	mutex                        sync.Mutex
	writes, waiting, mostWaiting int64 // These count the calls of put: all of them, those under way, and their peak.
}

var clientUses = map[string]func(*failoverCell){
	"a call with a long deadline": (*failoverCell).callOnce,
	"calls with a short deadline": (*failoverCell).readHastily,
	"a long-lived reader":         (*failoverCell).readForLong,
	"a watch":                     (*failoverCell).watch,
	"a watch beside reads":        (*failoverCell).watchBesideReads,
	"a watch loop that blocks":    (*failoverCell).writeInWatchLoops,
	"a steady writer":             (*failoverCell).writeSteadily,
	"a rare writer":               (*failoverCell).writeRarely,
	"a lock":                      (*failoverCell).holdLock,
	"locks with a short deadline": (*failoverCell).lockHastily,
	"reads beside slow loops":     (*failoverCell).readBesideSlowLoops,
	"a hasty operator":            (*failoverCell).administerHastily,
}

// countedMark is put into the values whose copies a countedClient counts.
var countedMark = []byte("<counted>")

// put writes a value of at least the given size. The value has the mark by which a countedClient counts its copies.
func (c *failoverCell) put(timeout time.Duration, key string, size int) error {
	ctx, cancel := context.WithTimeout(c.Context(), timeout)
	defer cancel()
	c.countWrite(1)
	defer c.countWrite(-1)
	return expect.ErrOf(c.through.Put(ctx, key, append(bytes.Clone(countedMark), make([]byte, size)...)))
}

// countWrite counts the beginning of a write as 1, and its end as -1.
func (c *failoverCell) countWrite(change int64) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.writes += max(change, 0)
	c.waiting += change
	c.mostWaiting = max(c.mostWaiting, c.waiting)
}

// mostCopies returns how many copies of its writes the client may have sent to a slow cluster.
func (c *failoverCell) mostCopies() int64 {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.writes + c.resends*c.mostWaiting
}

func (c *failoverCell) read(key string, freshness client.Freshness) error {
	ctx, cancel := context.WithTimeout(c.Context(), 150*time.Millisecond)
	defer cancel()
	_, _, err := c.through.Get(ctx, key, freshness)
	return err
}

// every calls a function at an interval, each time in a goroutine of its own, until the returned function is called.
func every(interval time.Duration, call func()) (stop func()) {
	var calls sync.WaitGroup
	stopped := make(chan struct{})
	calls.Go(func() {
		for ticks := time.Tick(interval); ; {
			select {
			case <-stopped:
				return
			case <-ticks:
				calls.Go(call)
			}
		}
	})
	return func() {
		close(stopped)
		calls.Wait()
	}
}

func (c *failoverCell) callOnce() {
	c.strike()
	ctx := fixtures.WithTimeout(c.Cluster, c.within)
	expect.Success(c, c.put(c.within, "a", c.valueBytes))
	_, _, err := c.through.Get(ctx, "a", client.Linearizable)
	expect.Success(c, err)
}

func (c *failoverCell) readHastily() {
	c.strike()
	end := time.Now().Add(c.within)
	for err := c.read("a", client.Linearizable); err != nil; err = c.read("a", client.Linearizable) {
		if time.Now().After(end) {
			c.Fatalf("got %v, want a response within %v", err, c.within)
		}
		time.Sleep(300 * time.Millisecond)
	}
}

func (c *failoverCell) readForLong() {
	cancelled, cancel := context.WithCancel(c.Context())
	cancel()
	for range 15 { // The context of an application's handler may have ended before the call.
		for _, ctx := range []context.Context{c.Context(), cancelled} {
			_, _, _ = c.through.Get(ctx, "a", client.Stale(0))
		}
		time.Sleep(4 * time.Second)
	}
	c.strike()
	_, _, err := c.through.Get(fixtures.WithTimeout(c.Cluster, c.within), "a", client.Stale(0))
	expect.Success(c, err)
}

// watch has three watches, so that one of them is at the server that fails.
func (c *failoverCell) watch() {
	watched := []*follower{follow(c.Cluster, c.through), follow(c.Cluster, c.through), follow(c.Cluster, c.through)}
	c.strike()
	end := time.Now().Add(c.within)
	revision, err := c.NewClient().Put(c.Ctx, "a", make([]byte, c.valueBytes/len(watched)))
	expect.Success(c, err)
	time.Sleep(time.Until(end))
	for _, f := range watched {
		expect.Success(c, f.hasSeen(revision))
	}
}

func (c *failoverCell) watchBesideReads() {
	expect.Success(c, expect.ErrOf(c.through.Put(c.Ctx, "read", make([]byte, 5000))))
	defer every(100*time.Millisecond, func() { _ = c.read("read", client.Stale(0)) })() // Only the traffic matters.
	c.watch()
}

// writeInWatchLoops writes a key for each change, so the changes pile up while a write waits. There are three loops, so
// that one of them watches at a healthy server. Each loop must handle a change that it has received after the fault.
func (c *failoverCell) writeInWatchLoops() {
	feeder := c.NewClient()
	defer every(500*time.Millisecond, func() { _, _ = feeder.Put(c.Ctx, "feed", make([]byte, 3000)) })()
	var hasStruck atomic.Bool
	var isServed [3]atomic.Bool
	for i := range isServed {
		go func() { // The loop ends with the client.
			for _, err := range c.through.Watch(c.Context(), "feed", client.Now) {
				isAfterFault := hasStruck.Load()
				if err == nil && c.put(time.Minute, "a", 0) == nil && isAfterFault {
					isServed[i].Store(true)
				}
			}
		}()
		time.Sleep(time.Second)
	}
	c.strike()
	time.Sleep(10 * time.Millisecond)
	hasStruck.Store(true)
	time.Sleep(c.within)
	for i := range isServed {
		if !isServed[i].Load() {
			c.Errorf("loop %d: got no write within %v, want one", i, c.within)
		}
	}
}

// writeSteadily stores 8 kB twenty times a second, and waits only briefly for each write. An earlier burst has left the
// client with many sessions, so no write waits for another.
func (c *failoverCell) writeSteadily() {
	var burst sync.WaitGroup
	for range 100 {
		burst.Go(func() { expect.Success(c, c.put(time.Minute, "a", 0)) })
	}
	burst.Wait()
	var hasStruck, isServed atomic.Bool
	defer every(50*time.Millisecond, func() {
		isAfterFault := hasStruck.Load()
		if c.put(time.Second+3*c.syncTime, "a", 8000) == nil && isAfterFault {
			isServed.Store(true)
		}
	})()
	time.Sleep(2 * time.Second)
	c.strike()
	time.Sleep(10 * time.Millisecond)
	hasStruck.Store(true)
	time.Sleep(c.within)
	if !isServed.Load() {
		c.Errorf("got no write within %v, want one", c.within)
	}
}

func (c *failoverCell) writeRarely() {
	c.strike()
	for range 8 {
		expect.Success(c, c.put(c.within, "a", 0))
		time.Sleep(10 * time.Second)
	}
}

func (c *failoverCell) holdLock() {
	ttl := cmp.Or(c.lockTTL, 10*time.Second)
	lock, err := c.through.Lock(c.Context(), "lock", nil, ttl)
	expect.Success(c, err)
	time.Sleep(2*ttl/5 - 100*time.Millisecond) // The fault begins just before a renewal.
	c.strike()
	time.Sleep(2 * ttl)
	expect.Success(c, context.Cause(lock.Context()))
}

func (c *failoverCell) lockHastily() {
	c.strike()
	caller := hastyCaller{deadline: 700*time.Millisecond + 4*c.syncTime, pause: 100 * time.Millisecond}
	caller.expectService(c.Cluster, c.within, c.lockAnother)
}

// lockAnother asks for a new lock each time, because an attempt that was given up may hold its lock for a moment.
func (c *failoverCell) lockAnother(ctx context.Context) error {
	return expect.ErrOf(c.through.Lock(ctx, fmt.Sprint("lock/", time.Now().UnixNano()), nil, time.Minute))
}

// administerHastily makes a request that only the leader serves, and that changes nothing in an up-to-date cluster.
func (c *failoverCell) administerHastily() {
	c.strike()
	caller := hastyCaller{deadline: 150*time.Millisecond + 4*c.syncTime, pause: 300 * time.Millisecond}
	caller.expectService(c.Cluster, c.within, func(ctx context.Context) error {
		return c.through.Cluster(ctx, func(leader api.ClusterClient) error {
			return expect.ErrOf(leader.FinalizeUpgrade(ctx, &api.FinalizeUpgradeRequest{}))
		})
	})
}

// readBesideSlowLoops has mirrors whose loops are busy elsewhere, so their changes pile up at 20 kB a second. There are three
// mirrors, so that one of them is at a healthy server.
func (c *failoverCell) readBesideSlowLoops() {
	defer feed(c.Cluster, 20_000)()
	ctx, cancel := context.WithCancel(c.Context())
	var loops sync.WaitGroup
	defer loops.Wait()
	defer cancel()
	for range 3 {
		loops.Go(func() {
			for range c.through.Mirror(ctx, "feed") {
				if time.Sleep(2 * time.Second); ctx.Err() != nil {
					return
				}
			}
		})
		time.Sleep(2 * time.Second)
	}
	c.strike()
	_, _, err := c.through.Get(fixtures.WithTimeout(c.Cluster, c.within), "a", client.Linearizable)
	expect.Success(c, err)
}
