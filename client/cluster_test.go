package client_test

import (
	"net"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/leaks"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/servicetest"
)

// A cluster is three services in virtual time and a client.
type cluster struct {
	*memcluster.Cluster[*service.Service]
	*client.Client
}

// withCluster runs a test in virtual time with a cluster that has a leader. The function adapt may change the
// configuration of a service before each of its starts; nil: no changes.
func withCluster(t *testing.T, adapt func(raft.ID, *service.Config), test func(*testing.T, *cluster)) {
	t.Helper()
	start := func(id raft.ID, clients net.Listener, own server.Config) (*service.Service, error) {
		config := &service.Config{Listener: clients, Server: own}
		if adapt != nil {
			adapt(id, config)
		}
		return service.New(config)
	}
	virtualtime.Test(t, func(t *testing.T) {
		c := &cluster{Cluster: memcluster.New(t, 3, start)}
		c.DelayMessages()
		c.Start()
		c.Bootstrap(memcluster.ID)
		c.Client = c.newClient()
		test(t, c)
	})
}

// otherLeader is the server that leads the cluster of startOtherCluster.
const otherLeader = 4

// startOtherCluster starts cluster 8, with servers 4 to 6, and returns it with a client of its own. From then on, Leader
// and Follower may name a server of either cluster.
func (c *cluster) startOtherCluster() *cluster {
	c.Helper()
	c.Start(4, 5, 6)
	c.Bootstrap(8, otherLeader)
	for id := raft.ID(5); id <= 6; id++ {
		request := &api.JoinRequest{Through: memhosts.Address(otherLeader), Id: uint32(id)}
		if _, err := c.Services[id].Cluster().Join(c.Ctx, request); err != nil {
			c.Fatal(err)
		}
	}
	return &cluster{c.Cluster, c.newClient(4, 5, 6)}
}

// newClient returns another client of some services, by default 1 to 3.
func (c *cluster) newClient(ids ...raft.ID) *client.Client {
	c.Helper()
	return newCheckedClient(c.T, c.ClientConfig(ids...))
}

// newClient is newCheckedClient in real time, where no bubble checks that the client's goroutines end.
func newClient(t testing.TB, config *client.Config) *client.Client {
	t.Helper()
	leaks.Check(t)
	return newCheckedClient(t, config)
}

// newCheckedClient returns a client that is closed when the test ends. By then it must hold nothing for requests.
func newCheckedClient(t testing.TB, config *client.Config) *client.Client {
	t.Helper()
	c, err := client.New(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		for end := time.Now().Add(servicetest.Timeout / 2); !t.Failed(); time.Sleep(time.Millisecond) { // cancelled callers have yet to return
			changes, searches, calls := c.InUse()
			if changes+searches+calls == 0 {
				break
			}
			if time.Now().After(end) {
				t.Errorf("after the test, the client still counts %d changes, %d searches for the leader and %d calls", changes, searches, calls)
			}
		}
		_ = c.Close()
	})
	return c
}
