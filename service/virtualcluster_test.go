package service

import (
	"net"
	"testing"

	"github.com/driftless-raft/driftless/internal/memcluster"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

// A VirtualCluster is some services in virtual time. The names of this file are exported for package service_test.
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
	memcluster.VirtualTime(t, func(t *testing.T) {
		test(memcluster.New(t, size, func(id raft.ID, clients net.Listener, own server.Config) (*Service, error) {
			config := &Config{Listener: clients, Server: own}
			if adapt != nil {
				adapt(id, config)
			}
			return New(config)
		}))
	})
}
