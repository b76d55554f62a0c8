package service

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

// A VirtualCluster is some services in virtual time. Some names of this file are exported for package service_test.
type VirtualCluster = memcluster.Cluster[*Service]

// WithCluster runs a test in virtual time with a new cluster that has a leader. The function adapt may change the
// configuration of a service before each of its starts; nil: no changes.
func WithCluster(t *testing.T, size int, adapt func(raft.ID, *Config), test func(c *VirtualCluster)) {
	t.Helper()
	WithServices(t, size, adapt, func(c *VirtualCluster) {
		c.Start()
		c.Bootstrap(memcluster.ID)
		test(c)
	})
}

// WithServices is WithCluster for a test that starts the services itself.
func WithServices(t *testing.T, size int, adapt func(raft.ID, *Config), test func(c *VirtualCluster)) {
	t.Helper()
	virtualtime.Test(t, func(t *testing.T) { test(memcluster.New(t, size, starterWith(adapt))) })
}

func starterWith(adapt func(raft.ID, *Config)) memcluster.Starter[*Service] {
	return func(id raft.ID, clients net.Listener, own server.Config) (*Service, error) {
		config := &Config{Listener: clients, Server: own}
		if adapt != nil {
			adapt(id, config)
		}
		return New(config)
	}
}

// StartWith starts a service once with other changes to its configuration than those of its cluster.
func StartWith(c *VirtualCluster, id raft.ID, adapt func(*Config)) *Service {
	c.Helper()
	usual := c.Starter
	defer func() { c.Starter = usual }()
	c.Starter = starterWith(func(_ raft.ID, config *Config) { adapt(config) })
	c.Start(id)
	return c.Services[id]
}

// shortLog makes a service cheaper to start. Its commands must be short.
func shortLog(_ raft.ID, c *Config) { c.Server.Storage.SegmentBytes, c.Events = 1<<16, 16 }

// shortLogAnd is shortLog with further changes.
func shortLogAnd(adapt func(*Config)) func(raft.ID, *Config) {
	return func(id raft.ID, c *Config) { shortLog(id, c); adapt(c) }
}

func clusterServerOf(c *VirtualCluster, id raft.ID) *clusterServer { return c.Services[id].cluster }

// withLeader1 runs a test with a cluster that server 1 leads.
func withLeader1(t *testing.T, size int, test func(c *VirtualCluster)) {
	t.Helper()
	WithCluster(t, size, shortLog, func(c *VirtualCluster) {
		mustSucceed(c, errOf(clusterServerOf(c, c.Leader()).Transfer(c.Ctx, &api.TransferRequest{To: 1})))
		time.Sleep(200 * time.Millisecond)
		test(c)
	})
}

// ReadDiskForRecovery is [ReadForRecovery] for the directory of a server.
func ReadDiskForRecovery(c *VirtualCluster, id raft.ID) (*RecoveredData, error) {
	return (&Config{Server: *c.ServerConfig(id)}).ReadForRecovery(0)
}

// stopServer ends the server of a service, which continues to answer.
func stopServer(c *VirtualCluster, id raft.ID) {
	ended, cancel := context.WithCancel(c.Ctx)
	cancel()
	_ = c.Services[id].Server().Close(ended)
}

// withTimeout returns a context that ends after a time.
func withTimeout(c *VirtualCluster, timeout time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(c.Ctx, timeout)
	c.Cleanup(cancel)
	return ctx
}

// inBackground starts a request, and returns once it waits.
func inBackground(request func() error) <-chan error {
	ended := make(chan error, 1)
	go func() { ended <- request() }()
	synctest.Wait()
	return ended
}

// isolateUntilLeaderless cuts a server off, and waits until it has long been without a leader.
func isolateUntilLeaderless(c *VirtualCluster, id raft.ID) {
	c.Isolate(id)
	time.Sleep(leaderSilenceMax + time.Second)
}
