package service

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/typed"
)

// A sleepyCounter sleeps for as long as each command or question says.
type sleepyCounter struct{ N int }

func (s *sleepyCounter) Apply(d time.Duration) (int, error) { time.Sleep(d); s.N++; return s.N, nil }
func (s *sleepyCounter) Query(d time.Duration) (int, error) { time.Sleep(d); return s.N, nil }

func sleepy(_ raft.ID, c *Config) { c.Machine = typed.New(&sleepyCounter{}) }

// expectSameTerm returns a function that fails the test if there was an election meanwhile.
func expectSameTerm(c *VirtualCluster) func() {
	want := c.Status(c.Leader()).Term
	return func() {
		if got := c.Status(c.Leader()).Term; got != want {
			c.Errorf("got term %d, want %d", got, want)
		}
	}
}

func impairBothWays(c *VirtualCluster, a, b raft.ID, how memnet.Impairment) {
	c.Network.Impair(memhosts.Host(a), memhosts.Host(b), how)
	c.Network.Impair(memhosts.Host(b), memhosts.Host(a), how)
}

func reports(c *VirtualCluster, id raft.ID, kind string) bool {
	return slices.ContainsFunc(c.Status(id).Impairments, func(one server.Impairment) bool { return one.Kind == kind })
}

func TestASlowMachineDelaysItsCallersAndKeepsTheLeader(t *testing.T) {
	WithCluster(t, 3, sleepy, func(c *VirtualCluster) {
		defer expectSameTerm(c)()
		through := c.NewClient()
		var callers sync.WaitGroup
		for range 256 {
			callers.Go(func() { typed.Apply[int](c.Ctx, through, 20*time.Millisecond) })
		}
		callers.Wait()
		if got, err := typed.Query[int](c.Ctx, through, 8*time.Second, client.Linearizable); got != 256 || err != nil {
			c.Errorf("got %d and %v, want 256", got, err)
		}
	})
}

func TestALeaderWhoseMachineHangsYields(t *testing.T) {
	WithCluster(t, 3, sleepy, func(c *VirtualCluster) {
		first, resume := c.Leader(), make(chan struct{})
		defer close(resume)
		go c.Services[first].Server().Read(c.Ctx, raft.Stale, func() { <-resume })
		c.Until("it says so", func() bool { return reports(c, first, protocol.SlowMachine) })
		c.Until("another leads", func() bool { return c.Leader() != first })
	})
}

func TestTwiceTheLoadIsShedAtOnceAndTheRestIsServed(t *testing.T) {
	WithCluster(t, 3, sleepy, func(c *VirtualCluster) {
		const offered, apply = 2000, 10 * time.Millisecond
		leader := c.Services[c.Leader()].cluster.host
		var served, shed atomic.Int64
		var callers sync.WaitGroup
		for range offered {
			time.Sleep(apply / 2)
			callers.Go(func() {
				ctx, cancel := context.WithTimeout(c.Ctx, time.Second)
				defer cancel()
				begun := time.Now()
				_, err := leader.Apply(ctx, &api.ApplyRequest{Command: fmt.Append(nil, int(apply))})
				if reason, _ := errorinfo.Reason(err); err == nil {
					served.Add(1)
				} else if reason == protocol.Busy && time.Since(begun) <= 2*apply {
					shed.Add(1)
				}
			})
		}
		callers.Wait()
		if served.Load() < offered*45/100 || served.Load()+shed.Load() < offered*95/100 {
			c.Errorf("of %d commands %d were served and %d shed, want about half each", offered, served.Load(), shed.Load())
		}
	})
}

func TestTheLongestValueOnNarrowLinksKeepsTheLeader(t *testing.T) {
	WithCluster(t, 3, nil, func(c *VirtualCluster) {
		defer expectSameTerm(c)()
		for id := range c.Services {
			impairBothWays(c, id, id%3+1, memnet.Impairment{Delay: 150 * time.Millisecond, ByteTime: 4 * time.Microsecond})
		}
		if _, err := c.NewClient().Put(c.Ctx, "key", make([]byte, protocol.ValueBytesMax)); err != nil {
			c.Error(err)
		}
	})
}

func TestLongForwardedRequestsAndAnswersKeepTheLeader(t *testing.T) {
	WithCluster(t, 2, nil, func(c *VirtualCluster) {
		defer expectSameTerm(c)()
		connection, err := c.Services[c.Follower()].connections.connect(c.Ctx, memhosts.Address(c.Leader()))
		if err != nil {
			c.Fatal(err)
		}
		leader, value := api.NewKeyValueClient(connection), make([]byte, protocol.ValueBytesMax)
		putAndGet := func() {
			if _, err := leader.Put(c.Ctx, &api.PutRequest{Key: "key", Value: value}); err != nil {
				c.Errorf("a put: %v", err)
			}
			if _, err := leader.Get(c.Ctx, &api.GetRequest{Key: "key"}); err != nil {
				c.Errorf("a get: %v", err)
			}
		}
		impairBothWays(c, 1, 2, memnet.Impairment{Delay: time.Millisecond})
		putAndGet() // On a wide link gRPC's own window grows, and it never shrinks.
		time.Sleep(5 * time.Second)
		impairBothWays(c, 1, 2, memnet.Impairment{ByteTime: 4 * time.Microsecond})
		var other sync.WaitGroup
		other.Go(func() {
			time.Sleep(4 * time.Second) // Both directions are then full at once.
			putAndGet()
		})
		putAndGet()
		other.Wait()
	})
}

func TestASnapshotFillsALongLink(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("it copies too many bytes for the race detector: go test without -short")
	}
	WithServices(t, 3, nil, func(c *VirtualCluster) {
		const mebibytes, byteTime = 100, 80 * time.Nanosecond // 100 Mbit/s
		c.Network.BufferBytes = 4 << 20                       // as Linux has it
		c.Start()
		c.Bootstrap(memcluster.ID)
		leader, far, through := c.Leader(), c.Follower(), c.NewClient()
		c.Kill(far)
		for n := range mebibytes {
			through.Put(c.Ctx, fmt.Sprint(n), make([]byte, 1<<20))
		}
		taken, err := clusterServerOf(c, leader).Snapshot(c.Ctx, nil)
		if err != nil {
			c.Fatal(err)
		}
		impairBothWays(c, leader, far, memnet.Impairment{Delay: 75 * time.Millisecond, ByteTime: byteTime})
		c.Start(far)
		c.Until("it follows", func() bool { return c.Status(far).Leader.ID != 0 })
		begun := time.Now()
		c.Until("it has the snapshot", func() bool { return uint64(c.Status(far).Applied) >= taken.GetIndex() })
		got := int(100 * (mebibytes << 20) * byteTime / time.Since(begun))
		if c.Logf("it used %d%% of the link", got); got < 70 || got > 100 {
			c.Errorf("got %d%%, want 70%% or more", got)
		}
	})
}

func TestALinkThatStaysSilentIsDialledAgain(t *testing.T) {
	WithCluster(t, 3, shortLog, func(c *VirtualCluster) {
		restarted := c.Follower()
		for id := range c.Services {
			c.Network.Silence(memhosts.Host(id), memhosts.Host(restarted))
		}
		c.Restart(restarted)
		c.Until("it follows again", func() bool { return c.Status(restarted).Leader.ID != 0 })
	})
}

func TestAChangeWakesOnlyTheWatchersOfItsKey(t *testing.T) {
	var s sleepers
	prefixes, all := []string{"", "a", "ab", "ab", "abc", "b"}, []*sleeper(nil)
	for _, prefix := range prefixes {
		all = append(all, s.add(prefix, 0))
	}
	s.changed("x", 1)
	s.changed("ab", 2)
	var got []string
	for _, one := range all {
		if isClosed(one.woken) {
			got = append(got, fmt.Sprint(one.prefix, "@", one.revision))
		}
	}
	if want := []string{"@0", "a@1", "ab@1", "ab@1"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestEveryIdleWatcherIsWokenBeforeTheHistoryHasPassedIt(t *testing.T) {
	s := sleepers{history: defaultEvents}
	for range 10_000 {
		s.add("idle", 0)
	}
	for revision := range uint64(defaultEvents - 1) {
		s.changed("other", revision+1)
	}
	if got := s.byAge.Len(); got != 0 {
		t.Errorf("%d still sleep, want none", got)
	}
}
