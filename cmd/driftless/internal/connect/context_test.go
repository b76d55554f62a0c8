package connect

import (
	"net"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/contexts"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
)

func TestACommandDoesNotWaitForASilentFollower(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := memcluster.New(t, 3, func(_ raft.ID, clients net.Listener, own server.Config) (*service.Service, error) {
			return service.New(&service.Config{Listener: clients, Server: own})
		})
		c.Start()
		c.Bootstrap(memcluster.ID)
		leader, silent := c.Leader(), c.Follower()
		c.Network.Cut(memcluster.ClientHost, memhosts.Host(silent))
		for _, order := range [][]raft.ID{{leader, silent}, {silent, leader}} {
			config := c.ClientConfig(order...)
			config.Cluster = memcluster.ID
			to, err := client.New(config)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = to.Close() })
			known, began := Context{contexts.Context{Cluster: config.Cluster, Servers: config.Servers}}, time.Now()
			known.connectToFastest(c.Ctx, to)
			if err := to.Cluster(c.Ctx, func(api.ClusterClient) error { return nil }); err != nil || time.Since(began) > 0 {
				t.Errorf("with the servers %v: got %v after %v, want success at once", order, err, time.Since(began))
			}
		}
	})
}
