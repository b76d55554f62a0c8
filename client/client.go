package client

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/trace"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/sampling"
)

// A Config says how to reach a cluster.
type Config struct {
	// Servers are client addresses of members, or of a load balancer before them, each a host and a port.
	// One reachable server is enough: the client learns the other members from it, and follows their changes.
	Servers []string
	// Cluster is the number of the cluster to use, such as [Page.Cluster]: other clusters are
	// refused with reason WRONG_CLUSTER. 0 accepts the cluster of most servers that answer within
	// half a second of the first, even of a single one; a tie is refused. A client that begins
	// with [Client.WatchAfter] takes the page's cluster if that answers. The client follows another
	// cluster that has most of these addresses once no member of its own that it knows answers,
	// even if they are only unreachable: it can't tell a restored cluster from an unrelated one.
	// A server of 0.6.0 is checked only if a proxy in front of it passes on requests for its status.
	Cluster uint64
	// TLS secures the connections. Nil: plaintext.
	TLS *tls.Config
	// Proxy is the URL of an HTTP proxy for all connections, or "none". Empty: the proxy of HTTPS_PROXY and
	// NO_PROXY, and a direct connection if that fails.
	Proxy string
	// Dial connects to a server or the proxy, in place of TCP.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// Tracing creates a span for each request that belongs to a caller's trace. Untraced requests
	// are sampled at up to TraceRate per second. Nil: no spans, but servers still receive the
	// span context of the caller.
	Tracing   trace.TracerProvider
	TraceRate float64

	renewing *tls.Config // of the context that this was loaded from, or nil

	environmentSlot //nolint:unused // package environment reaches it through its promoted method
}

// environmentSlot lets [Config] carry an environment without exporting a name.
type environmentSlot = environment.Slot //nolint:unused // package environment reaches it through its promoted method

// A Client talks to one cluster. Its methods may be called by any goroutine.
type Client struct {
	servers         servers
	sessions        sessionPool
	acquisitions    acquisitions
	queued, watched atomic.Int32 // locks; see lockStreamsMax
	tracer          trace.Tracer // or nil
	sampler         *sampling.Sampler
	cancel          context.CancelFunc
	tasks           sync.WaitGroup
}

// ErrClosed is returned by the methods of a closed client.
var ErrClosed = errors.New("the client is closed")

var errNoServers = errors.New("driftless: Config.Servers is empty: name at least one server")

// New returns a client. It connects with the first request.
func New(config *Config) (*Client, error) {
	if len(config.Servers) == 0 {
		return nil, errNoServers
	}
	env := environment.Of(config)
	if config.Dial != nil {
		env.Dialer = config.Dial
	}
	ctx, cancel := context.WithCancel(context.Background())
	c := &Client{sessions: sessionPool{inUse: make(chan struct{}, changesMax)}, cancel: cancel}
	c.servers.direct, c.servers.proxy = env.Dial, config.Proxy
	if config.Tracing != nil {
		c.sampler = sampling.New(config.TraceRate)
		c.tracer = config.Tracing.Tracer("github.com/driftless-raft/driftless/client")
	}
	c.servers.init(ctx, &c.tasks, config)
	c.acquisitions.closing, c.acquisitions.interrupt = context.WithCancel(ctx)
	for _, address := range config.Servers {
		s, err := c.servers.at(address)
		if err != nil {
			return nil, errors.Join(err, c.Close())
		}
		s.configured = true
	}
	return c, nil
}

// Close ends all requests and connections. If a caller has given up a lock that it may have got, Close first tries for
// ten seconds to free that. It returns an [*Error] of unknown outcome if it can't.
func (c *Client) Close() error {
	defer time.AfterFunc(closingTime, c.cancel).Stop()
	undone := c.acquisitions.end()
	c.cancel()
	err := c.servers.close()
	c.tasks.Wait()
	if !undone {
		return &Error{Unknown: true, code: codes.Unavailable, Message: "a lock that was given up may stay taken until it expires"}
	}
	return err
}

// At returns the connection to one server, for requests to that server alone, such as its status.
// The client closes it. [Config.Cluster] does not apply to them.
func (c *Client) At(address string) (grpc.ClientConnInterface, error) {
	s, err := c.servers.lend(address)
	if err != nil {
		return nil, err
	}
	return presentLink{s}, nil
}

// Member is At for the address of a member of the cluster: if the client can't reach it, another
// member forwards the requests. A member of another cluster refuses them, unless it runs 0.6.0.
func (c *Client) Member(address string) (grpc.ClientConnInterface, error) {
	s, err := c.servers.lend(address)
	if err != nil {
		return nil, err
	}
	s.allowForwarding.Store(true)
	return s, nil
}

// Cluster calls a function with the leader's service for operators. It repeats the call, at the
// next leader if need be, until the function succeeds or can't succeed, or the context ends.
//
// These requests have no session: one whose answer was lost may take effect after its repetition has succeeded. Make
// one change per function, since an [Error] describes only the request that failed.
func (c *Client) Cluster(ctx context.Context, do func(api.ClusterClient) error) error {
	_, err := c.retryAtLeader(ctx, func(s *server) (*api.Answer, error) {
		observed, err := s.checkCluster(ctx)
		if err != nil {
			return nil, err
		}
		if err = do(api.NewClusterClient(observed)); err == nil {
			return nil, nil
		}
		failure := errorOf(err)
		// A request that was sent may take effect although its answer is lost.
		failure.Unknown = failure.Unknown || observed.sent.Load() && failure.withoutReason() && !failure.permanent()
		return nil, failure
	})
	if err != nil {
		return err
	}
	return nil
}

// checkCluster learns the cluster, since a redirect may lead to a server of another one, and refuses for a server of 0.6.0.
// It returns the connection that it has checked.
func (s *server) checkCluster(ctx context.Context) (*observedConnection, error) {
	ctx, end := context.WithTimeout(ctx, requestTimeout)
	defer end()
	chosen := s.route(ctx)
	defer stall{over: chosen}.endOnBetterWay(ctx, 0, end)()
	answer, err := statusOf(ctx, chosen, &api.StatusRequest{})
	if err != nil {
		failure := errorOf(err)
		failure.Unknown = false // the request itself was not sent
		if failure.Reason == protocol.TimedOut {
			failure.retryDelay = retryPause // the deadline may be this function's, and not the caller's
		}
		return nil, failure
	}
	s.servers.noteMembers(answer)
	if s.servers.cluster.Load() == 0 {
		if refusal := s.acceptCluster(ctx, answer.GetCluster()); refusal != nil {
			return nil, refusal
		}
	}
	checked := &observedConnection{ClientConnInterface: chosen}
	if own, old := s.servers.cluster.Load(), oldServerOf(answer); own != 0 && old != nil {
		checked.options = []grpc.CallOption{grpc.PerRPCCredentials(sameConnection{chosen.via, chosen.via.socket.Load()})}
		return checked, old.check(own)
	}
	return checked, nil
}
