package client

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/resolver/manual"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// servers are the addresses that a client knows: those of its configuration, and those of its cluster's members.
type servers struct {
	context  context.Context // ends with the client
	tasks    *sync.WaitGroup
	security credentials.TransportCredentials
	direct   environment.Dialer
	proxy    string // the setting

	cluster             atomic.Uint64 // the client's cluster; 0: unknown
	clusterFixed        bool          // the configuration names the cluster: it never changes
	clusterRefused      atomic.Bool   // a server has refused the client's cluster since it was confirmed last
	clusterRefusedSince time.Time

	mutex   sync.Mutex
	known   []*server
	last    int // index of the server that was chosen last
	search  leaderSearch
	members memberLists

	// isForwarded says that the last pipeline to a member has worked only through another.
	isForwarded atomic.Bool
}

// A server is whatever answers at one address.
type server struct {
	address         string
	connection      *grpc.ClientConn
	resolver        *manual.Resolver
	servers         *servers
	dialer          dialer
	connections     atomic.Uint64 // how often it was connected to
	allowForwarding atomic.Bool   // other members may forward requests that can't reach it

	// The mutex of [servers] guards these.
	configured     bool   // it is one of [Config.Servers]
	isMember       bool   // by the last list, or since it was named as the leader
	isLent         bool   // a caller has its connection
	outsideCluster bool   // it has answered that it does not belong to the client's cluster
	otherCluster   uint64 // the cluster that it named then; 0: none

	mutex    sync.Mutex
	pipeline *pipeline // nil: none is open
	watch    connectionWatch
}

// messageBytesMax is the size of the longest answer: a page whose last item is the longest response of a machine.
const messageBytesMax = 8<<20 + protocol.ResponseLimitMax

// windowBytes is how many bytes of answers a server may send before they are read. The size is fixed: to adapt it,
// gRPC would send a ping with most messages.
const windowBytes = 4 << 20

func (s *servers) init(ctx context.Context, tasks *sync.WaitGroup, config *Config) {
	s.context, s.tasks, s.search = ctx, tasks, newLeaderSearch()
	s.members.byCluster = map[uint64]*api.StatusResponse{}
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

// lend is at for a connection that the client must keep until it is closed.
func (s *servers) lend(address string) (*server, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	lent, err := s.atLocked(address)
	if err == nil {
		lent.isLent = true
	}
	return lent, err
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
	// A Redialer has one caller for each address, and all servers may be dialled through that of one proxy.
	dial, err := dialerFor(environment.NewRedialer(s.context, s.direct).Dial, s.proxy)
	if err != nil {
		return nil, err
	}
	added := &server{address: address, servers: s, dialer: dial, resolver: manual.NewBuilderWithScheme("passthrough")}
	added.resolver.InitialState(resolved(address, 0))
	connection, err := grpc.NewClient("passthrough:///"+address, append(clientconn.Options(added.dial),
		grpc.WithResolvers(added.resolver), grpc.WithTransportCredentials(s.security), grpc.WithDisableRetry(),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(messageBytesMax)),
		grpc.WithStaticStreamWindowSize(windowBytes), grpc.WithStaticConnWindowSize(windowBytes),
	)...)
	if err != nil {
		return nil, fmt.Errorf("driftless: %q is not a server's address: %w", address, err)
	}
	added.connection = connection
	s.known = append(s.known, added)
	return added, nil
}

// dial connects to the server, and counts that.
func (s *server) dial(ctx context.Context, address string) (net.Conn, error) {
	connection, err := s.dialer(ctx, address)
	if err != nil {
		return nil, err
	}
	s.connections.Add(1)
	watched := &watchedConnection{Conn: connection, watch: &s.watch}
	s.watch.present.Store(watched)
	watched.closeIfSilenceContinues()
	return watched, nil
}

// next returns the server for a caller's next attempt, after one that has failed or nil.
func (s *servers) next(failed *server) (*server, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.context.Err() != nil {
		return nil, ErrClosed
	}
	return s.nextLocked(failed), nil
}

// nextLocked is next, for callers that hold the mutex.
func (s *servers) nextLocked(failed *server) *server {
	if probe.Enabled {
		s.probeInvariants()
	}
	s.last = choose(len(s.known), s.last, func(index int) addressFacts { return s.known[index].facts(failed) })
	if failed != nil {
		s.connectAll()
	}
	return s.known[s.last]
}

// facts needs the mutex of [servers].
func (s *server) facts(failed *server) addressFacts {
	return addressFacts{
		isConfigured: s.configured, isMember: s.isMember, state: s.connection.GetState(),
		isInDoubt: s.watch.isInDoubt(), hasJustFailed: s == failed,
	}
}

// connectAll dials in the background, so that slow lookups and dead hosts cost their time once and not each. The caller
// holds the mutex.
func (s *servers) connectAll() {
	for _, known := range s.known {
		if known.isCandidate() && known.connection.GetState() == connectivity.Idle {
			known.connection.Connect()
		}
	}
}

// isCandidate reports whether the address may lead to the client's cluster. It needs the mutex of [servers].
func (s *server) isCandidate() bool { return s.configured || s.isMember }

// candidates returns all such addresses, the most promising first.
func (s *servers) candidates() []*server {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	ranks := map[*server]rank{}
	all := slices.DeleteFunc(slices.Clone(s.known), func(known *server) bool {
		ranks[known] = rankOf(known.facts(nil))
		return !known.isCandidate()
	})
	slices.SortStableFunc(all, func(a, b *server) int { return cmp.Compare(ranks[a], ranks[b]) })
	s.connectAll()
	return all
}

// connected returns the most promising server whose connection is open, or nil.
func (s *servers) connected() *server {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.last = choose(len(s.known), s.last, func(index int) addressFacts {
		facts := s.known[index].facts(nil)
		facts.isConfigured, facts.isMember = false, s.known[index].isCandidate()
		return facts
	})
	if chosen := s.known[s.last]; chosen.isCandidate() && chosen.connection.GetState() == connectivity.Ready {
		return chosen
	}
	return nil
}

// askForNewLeader asks another server for the leader, and returns its address unless it is still the server that does
// not answer. That one may have two addresses, so it is also known by its ID, unless that is 0.
func (s *servers) askForNewLeader(ctx context.Context, silent *server, silentID uint32) string {
	other, err := s.next(silent)
	if err != nil || other == silent {
		return ""
	}
	status, err := api.NewClusterClient(other.connection).Status(ctx, &api.StatusRequest{})
	if err != nil || s.cluster.Load() != 0 && status.GetCluster() != s.cluster.Load() {
		return ""
	}
	for _, m := range status.GetMembers() {
		if m.GetId() == status.GetLeader() && m.GetId() != silentID && m.GetClientAddress() != silent.address {
			return m.GetClientAddress()
		}
	}
	return ""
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
	all := s.known
	s.mutex.Unlock() // A close may wait for its connection.
	var first error
	for _, known := range all {
		if err := known.connection.Close(); err != nil && first == nil {
			first = err
		}
	}
	return first
}
