package service_test

import (
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

func TestSilentConnectionsToThePeerPortsAreLimitedAndDisturbNoPeer(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		leader, follower := c.Leader(), c.Follower()
		term, dials := c.Status(leader).Term, c.Network.Dials(memhosts.PeerAddress(leader))
		const strangers = 500
		for id := range c.Services {
			var open atomic.Int32
			for range strangers {
				connection, err := c.Network.Dialer(memcluster.ClientHost)(c.Ctx, memhosts.PeerAddress(id))
				expect.Success(c, err)
				open.Add(1)
				go func() {
					_, _ = io.Copy(io.Discard, connection)
					_ = connection.Close()
					open.Add(-1)
				}()
				synctest.Wait()
			}
			if got := open.Load(); got != 64 {
				c.Errorf("server %d keeps %d silent connections, want 64", id, got)
			}
		}
		time.Sleep(time.Second)
		if got := c.Network.Dials(memhosts.PeerAddress(leader)) - dials - strangers; got != 0 {
			c.Errorf("the peers have dialled the leader %d times, want 0", got)
		}
		c.Restart(follower)
		time.Sleep(500 * time.Millisecond)
		if got := c.Status(follower); got.Leader.ID != leader || got.Term != term {
			c.Errorf("a restarted follower has leader %d in term %d, want %d in term %d", got.Leader.ID, got.Term, leader, term)
		}
	})
}

func TestSilentConnectionsToAllPeerPortsForAnHourCauseNoElection(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.ShortLog, func(c *fixtures.Cluster) {
		c.Ctx = c.Context() // The cluster's own context would end too soon.
		defer fixtures.ExpectSameTerm(c)()
		writer := c.NewClient()
		for range slow.Pick(3, 360) {
			for id := range c.Services {
				for range 70 {
					connection, err := c.Network.Dialer(memcluster.ClientHost)(c.Ctx, memhosts.PeerAddress(id))
					expect.Success(c, err)
					go func() {
						_, _ = io.Copy(io.Discard, connection)
						_ = connection.Close()
					}()
				}
			}
			expect.Success(c, expect.ErrOf(writer.Put(fixtures.WithTimeout(c, time.Second), "key", nil)))
			time.Sleep(10 * time.Second)
		}
		for id := range c.Services {
			open, lines := c.Network.Open(memcluster.ClientHost, memhosts.PeerAddress(id)), len(c.Logged(id).Lines(""))
			if open != 0 || lines > 200 {
				c.Errorf("server %d: got %d silent connections and %d lines in the log, want 0 and at most 200", id, open, lines)
			}
		}
	})
}
