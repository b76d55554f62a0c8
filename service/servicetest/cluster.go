// Package servicetest runs a cluster for integration tests. The servers run inside the test process, but use real
// sockets and disks. [New] starts three servers with your state machine, and returns the cluster and a client:
//
//	cluster, c := servicetest.New(t, func(config *service.Config) { config.Machine = typed.New(NewQueue()) })
//	response, err := c.Apply(t.Context(), command)
//	cluster.Restart(cluster.Leader())
//
// Most tests need only New. The other constructors are for tests that involve TLS or existing data directories.
//
// To test the replacement of a server's disk, restart that server. In the configuration function that you passed to
// New, delete the directory Server.Directory and set Members to the addresses of all [Cluster.Services]. The server
// then rejoins the cluster and receives a copy of the state.
//
// Stable: programs that use this package keep working in every later release.
package servicetest

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/storage/wal"
)

const (
	// Timeout is how long tests wait for anything, so that they pass on a busy machine.
	Timeout = time.Minute
	// ElectionTimeout is long enough to keep a leader on such a machine.
	ElectionTimeout = 2 * time.Second
)

// A Cluster is some services, usually three, that run until their test ends.
type Cluster struct {
	testing.TB

	Services map[raft.ID]*service.Service
	Peers    map[raft.ID]string // the peer addresses of the servers

	tls          *tls.Config
	configs      map[raft.ID]service.Config
	configure    func(*service.Config) // of [New], or nil
	closeMachine map[*service.Service]func() error

	unchecked bool // the invariants are yet to be checked
}

// New starts three servers and a client, which run until the test ends. The function is called before each start of a
// server, and sets at least a new Machine, or nothing for the store. A database belongs into Server.Directory. A machine
// that is an [io.Closer] is closed after its server.
func New(t testing.TB, configure func(*service.Config)) (*Cluster, *client.Client) {
	t.Helper()
	c := newCluster(t, nil)
	c.configure = configure
	c.open(map[raft.ID]string{1: t.TempDir(), 2: t.TempDir(), 3: t.TempDir()}, func(_ raft.ID, config *service.Config) {
		config.Server.ElectionTimeout, config.Server.Storage.SegmentBytes = 0, 16<<20
	})
	c.bootstrap(7)
	config := client.Config{Proxy: clientconn.NoProxy}
	for _, id := range slices.Sorted(maps.Keys(c.Services)) {
		config.Servers = append(config.Servers, c.Services[id].Address())
	}
	caller, err := client.New(&config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = caller.Close() })
	c.Leader()
	return c, caller
}

// StartCluster creates a cluster of three services that use TLS or differ from each other. Otherwise use [New], which
// also gives a restarted server a new machine. The TLS settings are for both sides; nil: plaintext. The function adapt
// may change the configuration of each service before its first start; nil: no changes.
func StartCluster(t testing.TB, settings *tls.Config, adapt func(raft.ID, *service.Config)) *Cluster {
	t.Helper()
	folder, directories := t.TempDir(), map[raft.ID]string{}
	for id := raft.ID(1); id <= 3; id++ {
		directories[id] = filepath.Join(folder, fmt.Sprint(id))
	}
	c := Open(t, directories, settings, adapt)
	c.bootstrap(7)
	return c
}

// bootstrap creates a cluster of the services, whose directories are empty.
func (c *Cluster) bootstrap(cluster uint64) {
	c.Helper()
	var founders []*api.Member
	for _, id := range slices.Sorted(maps.Keys(c.Services)) {
		founders = append(founders, &api.Member{Id: uint32(id), Incarnation: 100 + uint32(id)})
	}
	for id := range c.Services {
		if _, err := api.NewClusterClient(c.Dial(id)).Bootstrap(c.Context(), &api.BootstrapRequest{Cluster: cluster, Id: uint32(id), Members: founders}); err != nil {
			c.Fatal(err)
		}
	}
}

// Replace stops the cluster, empties its directories, and creates another one at the same addresses.
func (c *Cluster) Replace(cluster uint64) {
	c.Helper()
	for id := range c.Services {
		c.Kill(id)
	}
	for id, config := range c.configs {
		if err := os.RemoveAll(config.Server.Directory); err != nil {
			c.Fatal(err)
		}
		config.Address, config.Server.Listener = c.Services[id].Address(), nil
		c.Start(id, config)
	}
	c.bootstrap(cluster)
}

// Open starts services on directories, at new addresses, and creates no cluster: for that, use [New]. The directories
// may hold the data of an earlier cluster.
func Open(t testing.TB, directories map[raft.ID]string, settings *tls.Config, adapt func(raft.ID, *service.Config)) *Cluster {
	t.Helper()
	c := newCluster(t, settings)
	c.open(directories, adapt)
	return c
}

func newCluster(t testing.TB, settings *tls.Config) *Cluster {
	t.Helper()
	return &Cluster{
		TB: t, Services: map[raft.ID]*service.Service{}, Peers: map[raft.ID]string{}, tls: settings,
		configs: map[raft.ID]service.Config{}, closeMachine: map[*service.Service]func() error{},
	}
}

func (c *Cluster) open(directories map[raft.ID]string, adapt func(raft.ID, *service.Config)) {
	c.Helper()
	c.expectInvariants()
	listeners := map[raft.ID]net.Listener{}
	for id := range directories {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			c.Fatal(err)
		}
		listeners[id], c.Peers[id] = listener, listener.Addr().String()
	}
	for id, listener := range listeners {
		config := service.Config{
			TLS: c.tls,
			Server: server.Config{
				Directory: directories[id], Address: c.Peers[id], Listener: listener, Peers: maps.Clone(c.Peers),
				Storage: wal.Options{SegmentBytes: 1 << 22}, ElectionTimeout: ElectionTimeout,
				Logger: slog.New(slog.NewTextHandler(c.Output(), nil)).With("server", id),
			},
		}
		if adapt != nil {
			adapt(id, &config)
		}
		c.Start(id, config)
	}
}

// Start starts a service, which replaces the one with its ID.
func (c *Cluster) Start(id raft.ID, config service.Config) {
	c.Helper()
	if c.configure != nil {
		c.configure(&config)
	}
	s, err := service.New(&config)
	if err != nil {
		c.Fatal(err)
	}
	c.Services[id], c.configs[id] = s, config
	if closer := hosting.ProgramOf(config.Machine).Closer; c.configure != nil && closer != nil {
		c.closeMachine[s] = sync.OnceValue(closer.Close)
	}
	c.Cleanup(func() { c.stopAtEnd(s) })
}

// Kill stops a service without transferring leadership.
func (c *Cluster) Kill(id raft.ID) {
	c.Helper()
	c.kill(c.Services[id])
}

func (c *Cluster) kill(s *service.Service) {
	c.Helper()
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	err := s.Close(ended)
	if closeMachine := c.closeMachine[s]; closeMachine != nil {
		err = errors.Join(err, closeMachine())
	}
	if err != nil {
		c.Error(err)
	}
}

// Restart kills a service and starts it again at its addresses.
func (c *Cluster) Restart(id raft.ID) {
	c.Helper()
	c.Kill(id)
	config := c.configs[id]
	config.Address, config.Server.Listener = c.Services[id].Address(), nil
	c.Start(id, config)
}

// Dial connects to a service until the test ends.
func (c *Cluster) Dial(id raft.ID) *grpc.ClientConn {
	c.Helper()
	security := insecure.NewCredentials()
	if c.tls != nil {
		security = clientconn.Credentials(c.tls)
	}
	connection, err := grpc.NewClient("passthrough:///"+c.Services[id].Address(), grpc.WithTransportCredentials(security))
	if err != nil {
		c.Fatal(err)
	}
	c.Cleanup(func() { _ = connection.Close() })
	return connection
}

// Until waits for a condition, and fails the test after [Timeout].
func (c *Cluster) Until(what string, holds func() bool) {
	c.Helper()
	for end := time.Now().Add(Timeout); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		if holds() {
			return
		}
	}
	c.Fatalf("timed out after %v waiting for: %s", Timeout, what)
}

// Leader waits until a service leads, and returns its ID.
func (c *Cluster) Leader() raft.ID {
	c.Helper()
	return c.awaitStatus("a leader", func(s *server.Status) bool { return s.Role == raft.Leader })
}

// Follower waits until a service follows a leader, and returns its ID.
func (c *Cluster) Follower() raft.ID {
	c.Helper()
	return c.awaitStatus("a follower of a leader", func(s *server.Status) bool { return s.Role == raft.Follower && s.Leader.ID != 0 })
}

// awaitStatus waits until the status of a service meets a condition.
func (c *Cluster) awaitStatus(what string, is func(*server.Status) bool) (found raft.ID) {
	c.Helper()
	c.Until(what, func() bool {
		for id, s := range c.Services {
			if status, err := s.Server().Status(c.Context()); err == nil && is(&status) {
				found = id
			}
		}
		return found != 0
	})
	return found
}
