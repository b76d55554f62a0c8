package service_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// distantClient is clientOfMembers with dials that take time, so that an answer is later than the dial that led to it.
func distantClient(c *fixtures.Cluster) *countedClient {
	return newCountedClient(c, c.ClientConfig().Servers, func(address string) string {
		time.Sleep(time.Millisecond)
		return address
	})
}

func TestAHolderKeepsItsLockWhenAFirewallForgetsAllItsConnections(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		lock, err := distantClient(c).Lock(c.Context(), "lock", nil, 5*time.Second)
		expect.Success(c, err)
		for round := range 7 {
			for id := range c.Services {
				c.Network.Silence(memhosts.Host(id), fleetHost)
			}
			if time.Sleep(30*time.Second + 300*time.Millisecond); lock.Context().Err() != nil {
				c.Fatalf("round %d: got %v, want a lock", round, context.Cause(lock.Context()))
			}
		}
	})
}

func TestAHolderKeepsItsLockIfABalancerChoosesAFrozenServerThreeMoreTimes(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		leader := c.Leader()
		frozen := leader%3 + 1
		var choices atomic.Int32
		lock, err := clientOfBalancer(c, func() raft.ID {
			if choices.Add(1) <= 4 {
				return frozen
			}
			return leader
		}).Lock(c.Context(), "lock", nil, 10*time.Second)
		expect.Success(c, err)
		time.Sleep(3500 * time.Millisecond)
		defer hold(c, memhosts.Host(frozen), fleetHost)()
		time.Sleep(10 * time.Second)
		expect.Success(c, lock.Context().Err())
	})
}

func TestAWatchResumesSoonAfterAFirewallForgetsAllItsConnections(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		watched, writer := follow(c, distantClient(c)), c.NewClient()
		for range 7 {
			for id := range c.Services {
				c.Network.Silence(memhosts.Host(id), fleetHost)
			}
			revision := change(c, writer)
			time.Sleep(3600 * time.Millisecond)
			expect.Success(c, watched.hasSeen(revision))
			time.Sleep(30*time.Second + 200*time.Millisecond)
		}
	})
}

func TestAWriteIsForwardedSoonAfterTheLinkToTheLeaderIsCut(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		through := clientOfMembers(c)
		for range 3 {
			change(c, through.Client)
			release := hold(c, memhosts.Host(c.Leader()), fleetHost)
			expectWithin(c, 2500*time.Millisecond, func() { change(c, through.Client) })
			release()
			time.Sleep(10 * time.Second)
		}
	})
}
