package client_test

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/leaks"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/servicetest"
)

// A cluster is three services and a client.
type cluster struct {
	*servicetest.Cluster
	*client.Client
}

func startCluster(t testing.TB, events int) *cluster {
	t.Helper()
	c := &cluster{Cluster: servicetest.StartCluster(t, nil, func(_ raft.ID, config *service.Config) {
		config.Events, config.Server.ElectionTimeout = events, 0 // the default, because leaders are killed here
	})}
	c.Client = c.newClient()
	return c
}

// startSteadyCluster starts a cluster that keeps its leader on a busy machine.
func startSteadyCluster(t testing.TB) *cluster {
	t.Helper()
	c := &cluster{Cluster: servicetest.StartCluster(t, nil, nil)}
	c.Client = c.newClient()
	return c
}

// newClient returns another client.
func (c *cluster) newClient() *client.Client {
	c.Helper()
	config := &client.Config{}
	for _, s := range c.Services {
		config.Servers = append(config.Servers, s.Address())
	}
	return newClient(c.TB, config)
}

// newClient returns a client that is closed when the test ends. By then it must hold nothing for requests, and after
// that its goroutines must end.
func newClient(t testing.TB, config *client.Config) *client.Client {
	t.Helper()
	leaks.Check(t)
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
