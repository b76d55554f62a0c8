package service_test

// These tests hold what docs/program/failover.md and client/FAILOVER.md promise to clients that are far away, or that
// have met other faults before.

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// impairClientLinks impairs both directions between the clients' host and all servers and balancers.
func impairClientLinks(c *fixtures.Cluster, how memnet.Impairment) {
	for _, id := range []raft.ID{1, 2, 3, streamBalancer} {
		c.Network.Impair(memhosts.Host(id), fleetHost, how)
		c.Network.Impair(fleetHost, memhosts.Host(id), how)
	}
}

func TestEarlierFreezesDoNotSlowTheFailoverOfAWriterWhoseWritesAreNeverQuick(t *testing.T) {
	for name, slowDown := range map[string]func(*fixtures.Cluster){
		"round trips of 300 ms": func(c *fixtures.Cluster) { impairClientLinks(c, memnet.Impairment{Delay: 150 * time.Millisecond}) },
		"round trips of 500 ms": func(c *fixtures.Cluster) { impairClientLinks(c, memnet.Impairment{Delay: 250 * time.Millisecond}) },
		"syncs of 300 ms":       func(c *fixtures.Cluster) { slowAllSyncs(c, 300*time.Millisecond) },
	} {
		t.Run(name, func(t *testing.T) {
			fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
				through, ejected := clientOfStreamBalancer(c, inTurn())
				for round := range 24 {
					slowDown(c)
					for range 6 {
						expect.Success(c, expect.ErrOf(through.Put(c.Context(), "a", nil)))
						time.Sleep(2 * time.Second)
					}
					frozen := c.Leader()
					silence(c, frozen)
					time.AfterFunc(2*time.Second, func() { ejected.Store(uint32(frozen)) })
					ctx, cancel := context.WithTimeout(c.Context(), 2*failoverBound)
					_, err := through.Put(ctx, "a", nil)
					cancel()
					if err != nil {
						c.Fatalf("freeze %d: got %v, want a write", round, err)
					}
					time.Sleep(3 * time.Second)
					c.Network.Heal()
					ejected.Store(0)
				}
				slowAllSyncs(c, 0)
				time.Sleep(3 * time.Second)
			})
		})
	}
}

func TestAWriterFailsOverInTimeAfterItsLastWriteMetVerySlowDisks(t *testing.T) {
	for frozen := raft.ID(1); frozen <= 3; frozen++ {
		fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
			through, ejected := clientOfStreamBalancer(c, leadingRequestsTo(frozen))
			for range 4 {
				change(c, through.Client)
			}
			slowAllSyncs(c, 7*time.Second)
			expect.Success(c, expect.ErrOf(through.Put(c.Context(), "a", nil)))
			slowAllSyncs(c, 0)
			for range 30 { // The reads keep the stream open.
				time.Sleep(time.Second)
				_, _, _ = through.Get(fixtures.WithTimeout(c, time.Minute), "a", client.Linearizable)
			}
			silence(c, frozen)
			time.AfterFunc(2*time.Second, func() { ejected.Store(uint32(frozen)) })
			expect.Success(c, expect.ErrOf(through.Put(fixtures.WithTimeout(c, 2*failoverBound), "a", nil)))
			c.Network.Heal()
		})
	}
}

func TestALargeResponseIsFetchedOnceWhileAWatchWaitsForItsLoop(t *testing.T) {
	const valueBytes = 1_000_000
	for name, route := range clientRoutes {
		for _, bytesPerSecond := range []time.Duration{20_000, 250_000} {
			t.Run(fmt.Sprintf("%s, %d bytes a second", name, bytesPerSecond), func(t *testing.T) {
				t.Parallel()
				fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
					through := route.connect(c)
					expect.Success(c, expect.ErrOf(c.NewClient().Put(c.Ctx, "large", make([]byte, valueBytes))))
					blockAWatch(c, through)
					c.Network.SetBufferBytes(2 << 10) // The response arrives in packets, and not in bursts.
					impairClientLinks(c, memnet.Impairment{ByteTime: time.Second / bytesPerSecond})
					_, _, err := through.Get(fixtures.WithTimeout(c, 70*time.Second), "large", client.Linearizable)
					if got := through.read.Load(); err != nil || got > valueBytes*12/10 {
						c.Errorf("got %v after %d bytes, want the value once", err, got)
					}
				})
			})
		}
	}
}

// blockAWatch leaves a few changes waiting for a watch loop that does not return before the test ends.
func blockAWatch(c *fixtures.Cluster, through *countedClient) {
	go func() {
		for range through.Watch(c.Context(), "feed", client.Now) {
			<-c.Context().Done()
			return
		}
	}()
	for range 5 {
		time.Sleep(time.Second)
		expect.Success(c, expect.ErrOf(through.Put(c.Ctx, "feed", nil)))
	}
}

func TestAReadInAWatchLoopLeavesAFrozenServerWhileChangesTrickleIn(t *testing.T) {
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		frozen := c.Leader()
		through, ejected := clientOfStreamBalancer(c, leadingRequestsTo(frozen))
		for range 3 { // One of the watches is at a healthy server.
			blockAWatch(c, through)
		}
		feeder := c.NewClient()
		defer every(time.Second, func() { _, _ = feeder.Put(fixtures.WithTimeout(c, time.Second), "feed", make([]byte, 1500)) })()
		silence(c, frozen)
		time.AfterFunc(2*time.Second, func() { ejected.Store(uint32(frozen)) })
		_, _, err := through.Get(fixtures.WithTimeout(c, 2*failoverBound), "a", client.Linearizable)
		expect.Success(c, err)
		c.Network.Heal()
	})
}

func TestADistantClientKeepsItsFirstStream(t *testing.T) {
	const roundTrip = 900 * time.Millisecond
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		impairClientLinks(c, memnet.Impairment{Delay: roundTrip / 2})
		expect.Success(c, expect.ErrOf(tunnelToLeader(c).Put(fixtures.WithTimeout(c, 8*roundTrip), "a", nil)))
	})
}

// The client limits its connections, so those that it opened here would be missing in a later fault.
func TestASteadyWriterOpensNoConnectionsWhileTheDisksAreSlow(t *testing.T) {
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		through := clientOfMembers(c)
		change(c, through.Client)
		time.Sleep(10 * time.Second) // The client connects to all members.
		before := through.opened.Load()
		slowAllSyncs(c, time.Second)
		for range 100 {
			expect.Success(c, expect.ErrOf(through.Put(c.Ctx, "a", nil)))
		}
		if got := through.opened.Load() - before; got != 0 {
			c.Errorf("got %d new connections, want none", got)
		}
		slowAllSyncs(c, 0)
		time.Sleep(3 * time.Second)
	})
}

// A sluggishMachine takes two seconds for each command, as a database on a slow disk does.
type sluggishMachine struct{ statemachine.Machine }

func (sluggishMachine) Apply(raft.Index, []byte) []byte {
	time.Sleep(2 * time.Second)
	return nil
}

// While the follower applies a command, it answers no health check, so the client's only link is silent again and again.
// The tunnel accepts a single connection. A spare link would be answered at the same moment as the first link, and chance
// would decide whether the client changes links and resends for that reason.
func TestAWriterResendsNothingOverItsOnlyLinkToABusyFollower(t *testing.T) {
	adapt := func(_ raft.ID, config *service.Config) { config.Machine = sluggishMachine{kv.New(1)} }
	fixtures.WithCluster(t, 3, adapt, func(c *fixtures.Cluster) {
		follower := c.Follower()
		var isTaken atomic.Bool
		through := newCountedClient(c, []string{balancerAddress}, func(address string) string {
			if address != balancerAddress || isTaken.Swap(true) {
				return ""
			}
			return memhosts.Address(follower)
		})
		const writes = 20
		for range writes {
			expect.Success(c, expect.ErrOf(through.Apply(fixtures.WithTimeout(c, time.Minute), countedMark)))
			time.Sleep(5 * time.Second)
		}
		if got := through.marks.Load(); got != writes {
			c.Errorf("got %d copies of the writes, want %d", got, writes)
		}
	})
}

// No member can forward to the address that the leader advertises, so only the configured address leads there. The manual
// allows five seconds to reconnect to a server that has restarted, and five for the failover.
func TestAClientReturnsToARestartedLeaderThatAdvertisesAWrongAddress(t *testing.T) {
	advertiseWrongly := func(id raft.ID, config *service.Config) { config.Server.ClientAddress = memhosts.Address(20 + id) }
	downtime := slow.Pick(time.Minute, time.Hour)
	fixtures.WithCluster(t, 3, advertiseWrongly, func(c *fixtures.Cluster) {
		addresses := []string{memhosts.Address(1), memhosts.Address(2), memhosts.Address(3)}
		through := newCountedClient(c, addresses, func(address string) string { return address })
		change(c, through.Client)
		time.Sleep(10 * time.Second)
		for range 3 {
			restarted := c.Leader()%3 + 1
			c.Kill(restarted)
			time.Sleep(downtime + 1700*time.Millisecond)
			c.Start(restarted)
			time.Sleep(time.Second)
			transfer := &api.TransferRequest{To: uint32(restarted)}
			expect.Success(c, expect.ErrOf(c.Services[c.Leader()].Cluster().Transfer(c.Context(), transfer)))
			ctx, cancel := context.WithTimeout(c.Context(), 2*failoverBound)
			_, err := through.Put(ctx, "a", nil)
			if cancel(); err != nil {
				c.Fatalf("server %d: got %v, want a write", restarted, err)
			}
		}
	})
}
