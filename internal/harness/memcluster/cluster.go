// Package memcluster runs services in virtual time on the machines of package memhosts, for tests. It does not import
// package service, so that the tests within that package can use it.
package memcluster

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memfs"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/storage/wal"
)

const (
	// ID is the cluster ID that tests usually pass to Bootstrap.
	ID = 7
	// ClientHost is the host from which a test connects.
	ClientHost = "192.0.2.200"
	// Timeout is the virtual time after which a test's context ends, and waiting for a condition fails.
	Timeout = 5 * time.Minute
)

// A Service is a *service.Service.
type Service interface {
	Server() *server.Server
	Cluster() api.ClusterServer
	Close(ctx context.Context) error
}

// A Starter starts a service with a listener for clients and the configuration of its server.
type Starter[S Service] func(id raft.ID, clients net.Listener, config server.Config) (S, error)

// A Cluster is a set of services that run until their test ends. At that point their counters must return to zero, and
// servers that have applied the same entries must have equal states.
type Cluster[S Service] struct {
	*testing.T
	*memhosts.Hosts

	Ctx      context.Context // ends with the test, or after Timeout
	Services map[raft.ID]S   // Services includes those that were killed.
	started  []S             // started includes services that a restart has replaced.
	Starter  Starter[S]

	size int
	logs map[raft.ID]*Log

	mutex   sync.Mutex // mutex guards clients, because any goroutine may connect.
	clients []func()
}

// New returns a cluster whose servers, 1 to size, know each other's addresses for peers. None is started yet. It is
// called within virtualtime.Test.
func New[S Service](t *testing.T, size int, starter Starter[S]) *Cluster[S] {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Timeout)
	c := &Cluster[S]{
		T: t, Ctx: ctx, Hosts: memhosts.New(), Services: map[raft.ID]S{}, Starter: starter,
		size: size, logs: map[raft.ID]*Log{},
	}
	t.Cleanup(func() {
		cancel()
		c.end()
	})
	return c
}

// Logged returns what a server has logged in all its runs.
func (c *Cluster[S]) Logged(id raft.ID) *Log {
	if c.logs[id] == nil {
		c.logs[id] = &Log{}
	}
	return c.logs[id]
}

// TryStart starts a service on its directory. Its ID may be beyond the cluster's size.
func (c *Cluster[S]) TryStart(id raft.ID) error {
	config := c.ServerConfig(id)
	config.Listener, config.Peers = c.Network.Listen(memhosts.PeerAddress(id)), map[raft.ID]string{}
	config.Storage, config.JournalBytes = wal.Options{SegmentBytes: 2 << 20, Entries: 1 << 14}, -1
	config.Logger = slog.New(c.Logged(id).Handler())
	for peer := raft.ID(1); int(peer) <= c.size; peer++ {
		config.Peers[peer] = memhosts.PeerAddress(peer)
	}
	s, err := c.Starter(id, c.Network.Listen(memhosts.Address(id)), *config)
	if err != nil {
		_ = config.Listener.Close() // it may be closed already
		return err
	}
	c.Services[id], c.started = s, append(c.started, s)
	return nil
}

// Start starts services, by default all.
func (c *Cluster[S]) Start(ids ...raft.ID) {
	c.Helper()
	for _, id := range c.orAll(ids) {
		if err := c.TryStart(id); err != nil {
			c.Fatal(err)
		}
	}
}

func (c *Cluster[S]) orAll(ids []raft.ID) []raft.ID {
	if len(ids) == 0 {
		for id := raft.ID(1); int(id) <= c.size; id++ {
			ids = append(ids, id)
		}
	}
	return ids
}

// Bootstrap creates a cluster of empty services, by default all, and waits until they follow a leader. The incarnation
// of each is 100 more than its ID.
func (c *Cluster[S]) Bootstrap(cluster uint64, ids ...raft.ID) {
	c.Helper()
	ids = c.orAll(ids)
	var members []*api.Member
	for _, id := range ids {
		members = append(members, &api.Member{Id: uint32(id), Incarnation: 100 + uint32(id)})
	}
	for _, id := range ids {
		if _, err := c.Services[id].Cluster().Bootstrap(c.Ctx, &api.BootstrapRequest{Cluster: cluster, Id: uint32(id), Members: members}); err != nil {
			c.Fatal(err)
		}
	}
	for _, id := range ids {
		c.Until("a leader that has committed an entry", func() bool { s := c.Status(id); return s.Leader.ID != 0 && s.Settled && s.Applied > 0 })
	}
	time.Sleep(200 * time.Millisecond) // This lets the members' addresses spread.
	synctest.Wait()
}

// Kill stops a service without transferring leadership. If the power of its disk was cut, it may have stopped already.
func (c *Cluster[S]) Kill(id raft.ID) {
	c.Helper()
	if err := kill(c.Services[id]); err != nil && !errors.Is(err, memfs.ErrKilled) {
		c.Error(err)
	}
}

func kill(s Service) error {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	return s.Close(ended)
}

// Restart kills a service and starts it again.
func (c *Cluster[S]) Restart(id raft.ID) {
	c.Helper()
	c.Kill(id)
	c.Start(id)
}

// Replace kills servers 1 to size, empties their disks, and creates another cluster at the same addresses.
func (c *Cluster[S]) Replace(cluster uint64) {
	c.Helper()
	for _, id := range c.orAll(nil) {
		c.Kill(id)
		c.Disk(id).Wipe()
	}
	c.Start()
	c.Bootstrap(cluster)
}

// DelayMessages has each message take a millisecond. Without that, virtual time stands still while a caller sends one
// request after another. It is called before any service starts.
func (c *Cluster[S]) DelayMessages() {
	c.Network.Latency = func(_, _ string, _ []byte) time.Duration { return time.Millisecond }
}

// Cut lets nothing pass between two servers until Network.Heal. The test still reaches both.
func (c *Cluster[S]) Cut(a, b raft.ID) { c.Network.Cut(memhosts.Host(a), memhosts.Host(b)) }

// Isolate cuts the links between a server and all others.
func (c *Cluster[S]) Isolate(id raft.ID) {
	for other := range c.Services {
		if other != id {
			c.Cut(id, other)
		}
	}
}

// Dial connects to a service until the test ends, in plaintext unless an option says otherwise.
func (c *Cluster[S]) Dial(id raft.ID, options ...grpc.DialOption) *grpc.ClientConn {
	c.Helper()
	connection, err := grpc.NewClient("passthrough:///"+memhosts.Address(id), append([]grpc.DialOption{
		grpc.WithContextDialer(c.Network.Dialer(ClientHost)), grpc.WithTransportCredentials(insecure.NewCredentials()),
	}, options...)...)
	if err != nil {
		c.Fatal(err)
	}
	c.closeAtEnd(func() { _ = connection.Close() })
	return connection
}

// ClientConfig returns the configuration for a Go client of some services, by default all.
func (c *Cluster[S]) ClientConfig(ids ...raft.ID) *client.Config {
	config := &client.Config{Proxy: clientconn.NoProxy}
	for _, id := range c.orAll(ids) {
		config.Servers = append(config.Servers, memhosts.Address(id))
	}
	environment.Set(config, environment.Environment{Dialer: c.Network.Dialer(ClientHost)})
	return config
}

// NewClient returns a Go client of some services, by default all. It is closed when the test ends.
func (c *Cluster[S]) NewClient(ids ...raft.ID) *client.Client {
	c.Helper()
	made, err := client.New(c.ClientConfig(ids...))
	if err != nil {
		c.Fatal(err)
	}
	c.Cleanup(func() { _ = made.Close() })
	return made
}

// HTTP returns a client that reaches all services. The settings are for https, and may be nil.
func (c *Cluster[S]) HTTP(settings *tls.Config) *http.Client {
	dial := c.Network.Dialer(ClientHost)
	transport := &http.Transport{
		TLSClientConfig: settings,
		DialContext:     func(ctx context.Context, _, address string) (net.Conn, error) { return dial(ctx, address) },
	}
	c.closeAtEnd(transport.CloseIdleConnections)
	return &http.Client{Transport: transport, Timeout: Timeout}
}

func (c *Cluster[S]) closeAtEnd(closeClient func()) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.clients = append(c.clients, closeClient)
}

// Until waits for a condition, and fails the test after [Timeout].
func (c *Cluster[S]) Until(what string, holds func() bool) {
	c.Helper()
	for begun := time.Now(); !holds(); time.Sleep(10*time.Millisecond + time.Since(begun)/20) {
		if time.Since(begun) > Timeout {
			c.Fatalf("timed out after %v waiting for: %s", Timeout, what)
		}
	}
}

// Status returns the status of a server, which is empty if it has ended.
func (c *Cluster[S]) Status(id raft.ID) server.Status {
	status, _ := c.Services[id].Server().Status(context.Background())
	return status
}

// Leader waits until a service is the leader, and returns its ID. If several are, it returns the leader with the latest
// term.
func (c *Cluster[S]) Leader() raft.ID {
	c.Helper()
	return c.one("a leader", func(s *server.Status) bool { return s.Role == raft.Leader })
}

// Follower waits until a service follows a leader, and returns its ID.
func (c *Cluster[S]) Follower() raft.ID {
	c.Helper()
	return c.one("a follower of a leader", func(s *server.Status) bool { return s.Role == raft.Follower && s.Leader.ID != 0 })
}

func (c *Cluster[S]) one(what string, is func(*server.Status) bool) (found raft.ID) {
	c.Helper()
	c.Until(what, func() bool {
		var term raft.Term
		for _, id := range slices.Sorted(maps.Keys(c.Services)) {
			if status := c.Status(id); is(&status) && status.Term > term {
				found, term = id, status.Term
			}
		}
		return found != 0
	})
	return found
}

// end checks the invariants, and stops everything.
func (c *Cluster[S]) end() {
	c.Network.Heal()
	ExpectIdleAndEqual(c.T, c.Services)
	c.mutex.Lock()
	clients := c.clients
	c.mutex.Unlock()
	for _, closeClient := range clients {
		closeClient()
	}
	for _, s := range c.started {
		_ = kill(s) // The error is ignored, because a test may have made the service fail.
		ExpectNoConnections(c.T, s)
	}
	if c.Failed() {
		for _, id := range slices.Sorted(maps.Keys(c.logs)) {
			c.Logf("server %d has logged:\n%s", id, c.logs[id])
		}
	}
	time.Sleep(time.Minute) // time stands still after the test, and net/http waits before it closes some connections
}
