package service_test

import (
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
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
