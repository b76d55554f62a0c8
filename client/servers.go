package client

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// servers are the servers that a client knows: those of its configuration, and those that were named as leaders
// or members since.
type servers struct {
	context  context.Context // ends with the client
	tasks    *sync.WaitGroup
	security credentials.TransportCredentials
	dial     dialer

	cluster             atomic.Uint64 // the client's cluster; 0: unknown
	clusterFixed        bool          // the configuration names the cluster: it never changes
	clusterRefused      atomic.Bool   // a server has refused the client's cluster since it was confirmed last
	clusterRefusedSince time.Time

	mutex   sync.Mutex
	known   []*server
	last    int // index of the server that was chosen last
	search  leaderSearch
	members map[uint64][]*api.Member // by cluster, from the last status; they are not known until they are needed
}

// A server is one that the client knows.
type server struct {
	address         string
	connection      *grpc.ClientConn
	servers         *servers
	connections     atomic.Uint64 // how often it was connected to
	allowForwarding atomic.Bool   // other members may forward requests that can't reach it
	configured      bool          // it is one of [Config.Servers]
	outsideCluster  bool          // it has answered that it does not belong to the client's cluster
	otherCluster    uint64        // the cluster that it named then; 0: none

	mutex    sync.Mutex
	pipeline *pipeline // nil: none is open
	silence  silenceWatch
}

// messageBytesMax is the size of the longest answer: a page whose last item is the longest response of a machine.
const messageBytesMax = 8<<20 + protocol.ResponseLimitMax

// windowBytes is how many bytes of answers a server may send before they are read. The size is fixed: to adapt it,
// gRPC would send a ping with most messages.
const windowBytes = 4 << 20

func (s *servers) init(ctx context.Context, tasks *sync.WaitGroup, config *Config) {
	s.context, s.tasks, s.search = ctx, tasks, newLeaderSearch()
	s.members = map[uint64][]*api.Member{}
	s.cluster.Store(config.Cluster)
	s.clusterFixed = config.Cluster != 0
	s.security = insecure.NewCredentials()
	if config.TLS != nil {
		s.security = clientconn.Credentials(config.security())
	}
}

// at returns the server at an address, which may be new.
func (s *servers) at(address string) (*server, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return s.atLocked(address)
}

// atLocked is at, for callers that hold the mutex.
func (s *servers) atLocked(address string) (*server, error) {
	for _, known := range s.known {
		if known.address == address {
			return known, nil
		}
	}
	if s.context.Err() != nil {
		return nil, ErrClosed
	}
	added := &server{address: address, servers: s}
	connection, err := grpc.NewClient("passthrough:///"+address,
		grpc.WithContextDialer(added.dial), grpc.WithTransportCredentials(s.security), grpc.WithDisableServiceConfig(), grpc.WithDisableRetry(),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 20 * time.Millisecond, Multiplier: 1.5, Jitter: 0.2, MaxDelay: time.Second},
			MinConnectTimeout: 2 * time.Second,
		}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(messageBytesMax)),
		grpc.WithStaticStreamWindowSize(windowBytes), grpc.WithStaticConnWindowSize(windowBytes),
	)
	if err != nil {
		return nil, fmt.Errorf("driftless: %q is not a server's address: %w", address, err)
	}
	added.connection = connection
	s.known = append(s.known, added)
	return added, nil
}

// dial connects to the server, and counts that.
func (s *server) dial(ctx context.Context, address string) (net.Conn, error) {
	connection, err := s.servers.dial(ctx, address)
	if err != nil {
		return nil, err
	}
	s.connections.Add(1)
	return watchedConnection{connection, &s.silence}, nil
}

// next returns the servers in turn. It skips one that has just failed, unless there is no other.
func (s *servers) next(failed *server) (*server, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.context.Err() != nil {
		return nil, ErrClosed
	}
	next := s.rotate()
	if next == failed {
		next = s.rotate()
	}
	return next, nil
}

// after returns the server that follows another. Unlike next it skips none, whatever other callers do meanwhile.
func (s *servers) after(previous *server) (*server, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.context.Err() != nil {
		return nil, ErrClosed
	}
	return s.known[(slices.Index(s.known, previous)+1)%len(s.known)], nil
}

// rotate returns the next server whose last connection attempt did not fail and that has not fallen silent, or any.
func (s *servers) rotate() *server {
	for range s.known {
		s.last = (s.last + 1) % len(s.known)
		if next := s.known[s.last]; next.connection.GetState() != connectivity.TransientFailure && !next.silence.isShunned() {
			return next
		}
	}
	s.last = (s.last + 1) % len(s.known)
	return s.known[s.last]
}

// connected returns a server whose connection is open, or nil.
func (s *servers) connected() *server {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for range s.known {
		if next := s.rotate(); next.connection.GetState() == connectivity.Ready {
			return next
		}
	}
	return nil
}

// askForNewLeader asks another server for the leader, and returns its address unless it is still the server that does
// not answer.
func (s *servers) askForNewLeader(ctx context.Context, silent *server) string {
	other, err := s.next(silent)
	if err != nil || other == silent {
		return ""
	}
	status, err := api.NewClusterClient(other.connection).Status(ctx, &api.StatusRequest{})
	if err != nil || s.cluster.Load() != 0 && status.GetCluster() != s.cluster.Load() {
		return ""
	}
	for _, m := range status.GetMembers() {
		if m.GetId() == status.GetLeader() && m.GetClientAddress() != silent.address {
			return m.GetClientAddress()
		}
	}
	return ""
}

func (s *servers) count() int {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return len(s.known)
}

// start runs a task, or returns false if the client is closed. A WaitGroup may panic if it gets a task while
// [Client.Close] waits for it. Close takes the mutex before it waits.
func (s *servers) start(task func()) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.context.Err() != nil {
		return false
	}
	s.tasks.Go(task)
	return true
}

// close ends all connections.
func (s *servers) close() error {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	var first error
	for _, known := range s.known {
		if err := known.connection.Close(); err != nil && first == nil {
			first = err
		}
	}
	return first
}
