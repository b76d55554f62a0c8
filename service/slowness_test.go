package service_test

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
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/typed"
)

func reports(c *fixtures.Cluster, id raft.ID, kind string) bool {
	return slices.ContainsFunc(c.Status(id).Impairments, func(one server.Impairment) bool { return one.Kind == kind })
}

func TestASlowMachineDelaysItsCallersAndKeepsTheLeader(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.Sleepy, func(c *fixtures.Cluster) {
		defer fixtures.ExpectSameTerm(c)()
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

func TestAServerWithAHungMachineAndNoLeaderStillGivesItsStatus(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.Sleepy, func(c *fixtures.Cluster) {
		follower, resume := c.Leader()%3+1, make(chan struct{})
		defer close(resume)
		go c.Services[follower].Server().Read(c.Ctx, raft.Stale, func() { <-resume })
		c.Until("it hangs", func() bool { return reports(c, follower, protocol.SlowMachine) })
		if _, err := c.Services[c.Leader()].Server().Propose(c.Ctx, nil); err != nil {
			c.Fatal(err)
		}
		c.Until("it is behind", func() bool { return c.Status(follower).Commit > c.Status(follower).Applied })
		c.Isolate(follower)
		time.Sleep(5 * time.Second) // It has given up its leader by then.
		if got, err := c.Services[follower].StatusAt(c.Ctx, ""); err != nil || len(got.GetProblems()) == 0 {
			c.Errorf("got the problems %v and %v, want a status with problems", got.GetProblems(), err)
		}
	})
}

func TestACompactionWaitsForASlowCallOfTheMachine(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.Sleepy, func(c *fixtures.Cluster) {
		const call = 3 * time.Second
		s, begun := c.Services[1].Server(), time.Now()
		go s.Read(c.Ctx, raft.Stale, func() { time.Sleep(call) })
		time.Sleep(time.Second)
		if err := s.Compact(c.Ctx); err != nil || time.Since(begun) < call {
			c.Errorf("got %v after %v, want success after %v", err, time.Since(begun), call)
		}
	})
}

func TestASlowDiskIsInTheSummariesOfTheFlightRecorder(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.WithRecorder, func(c *fixtures.Cluster) {
		c.Disk(1).Hang()
		time.AfterFunc(2*time.Second, c.Disk(1).Resume)
		fixtures.PutKeys(c.T, c.Services[1], "a")
		got := fixtures.CountedRefusals(c, c.Services[1])
		if _, has := got[recording.SlowDisk]; !has {
			c.Errorf("got the signs %v, want %v among them", got, recording.SlowDisk)
		}
	})
}

func TestTwiceTheLoadIsShedAtOnceAndTheRestIsServed(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.Sleepy, func(c *fixtures.Cluster) {
		const offered, apply = 2000, 10 * time.Millisecond
		leader := fixtures.RequestsOf(c.Services[c.Leader()])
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
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		defer fixtures.ExpectSameTerm(c)()
		for id := range c.Services {
			fixtures.ImpairBothWays(c, id, id%3+1, memnet.Impairment{Delay: 150 * time.Millisecond, ByteTime: 4 * time.Microsecond})
		}
		if _, err := c.NewClient().Put(c.Ctx, "key", make([]byte, protocol.ValueBytesMax)); err != nil {
			c.Error(err)
		}
	})
}

func TestASnapshotFillsALongLink(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("it copies too many bytes for the race detector: go test without -short")
	}
	fixtures.WithServices(t, 3, nil, func(c *fixtures.Cluster) {
		const mebibytes, byteTime = 100, 80 * time.Nanosecond // 100 Mbit/s
		c.Network.SetBufferBytes(4 << 20)                     // as Linux has it
		c.Start()
		c.Bootstrap(memcluster.ID)
		leader, far, through := c.Leader(), c.Follower(), c.NewClient()
		c.Kill(far)
		for n := range mebibytes {
			through.Put(c.Ctx, fmt.Sprint(n), make([]byte, 1<<20))
		}
		taken, err := fixtures.ClusterServerOf(c, leader).Snapshot(c.Ctx, nil)
		if err != nil {
			c.Fatal(err)
		}
		fixtures.ImpairBothWays(c, leader, far, memnet.Impairment{Delay: 75 * time.Millisecond, ByteTime: byteTime})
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
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		restarted := c.Follower()
		for id := range c.Services {
			c.Network.Silence(memhosts.Host(id), memhosts.Host(restarted))
		}
		c.Restart(restarted)
		c.Until("it follows again", func() bool { return c.Status(restarted).Leader.ID != 0 })
	})
}
