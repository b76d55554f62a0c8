package client

import (
	"context"
	"crypto/tls"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"go.opentelemetry.io/otel/trace"
	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/sampling"
)

// A Config says how to reach a cluster.
type Config struct {
	// Servers are client addresses of members, each a host and a port. One reachable server is
	// enough: it names the leader.
	Servers []string
	// Cluster is the number of the cluster to use, such as [Page.Cluster]: other clusters are
	// refused with reason WRONG_CLUSTER. 0 accepts the first cluster that answers and, if another
	// cluster replaces it at most of these addresses, that one.
	Cluster uint64
	// TLS secures the connections. Nil: plaintext.
	TLS *tls.Config
	// Proxy is the URL of an HTTP proxy for all connections, or "none". Empty: the proxy of HTTPS_PROXY and
	// NO_PROXY, and a direct connection if that fails.
	Proxy string
	// Tracing creates a span for each request that belongs to a caller's trace. Untraced requests
	// are sampled at up to TraceRate per second. Nil: no spans, but servers still receive the
	// span context of the caller.
	Tracing   trace.TracerProvider
	TraceRate float64
}

// A Client talks to one cluster. Its methods may be called by any goroutine.
type Client struct {
	servers  servers
	sessions sessions
	tracer   trace.Tracer // or nil
	sampler  *sampling.Sampler
	cancel   context.CancelFunc
	tasks    sync.WaitGroup
}

// ErrClosed is returned by the methods of a closed client.
var ErrClosed = errors.New("the client is closed")

var errNoServers = errors.New("driftless: Config.Servers is empty: name at least one server")

// New returns a client. It connects with the first request.
func New(config *Config) (*Client, error) {
	if len(config.Servers) == 0 {
		return nil, errNoServers
	}
	dial, err := dialerFor(config.Proxy)
	if err != nil {
		return nil, err
	}
	c := &Client{servers: servers{dial: dial}, sessions: sessions{inUse: make(chan struct{}, changesMax)}}
	if config.Tracing != nil {
		c.sampler = sampling.New(config.TraceRate)
		c.tracer = config.Tracing.Tracer("github.com/driftless-raft/driftless/client")
	}
	var ctx context.Context
	ctx, c.cancel = context.WithCancel(context.Background())
	c.servers.begin(ctx, &c.tasks, config)
	for _, address := range config.Servers {
		s, err := c.servers.at(address)
		if err != nil {
			return nil, errors.Join(err, c.Close())
		}
		s.configured = true
	}
	return c, nil
}

// Close ends all requests and connections.
func (c *Client) Close() error {
	c.cancel()
	err := c.servers.close()
	c.tasks.Wait()
	return err
}

// At returns the connection to one server, for requests to that server alone, such as its status.
// The client closes it.
func (c *Client) At(address string) (grpc.ClientConnInterface, error) {
	s, err := c.servers.at(address)
	if err != nil {
		return nil, err
	}
	return s.connection, nil
}

// Member is At for the address of a member of the cluster: if the client can't reach it, another
// member forwards the requests.
func (c *Client) Member(address string) (grpc.ClientConnInterface, error) {
	s, err := c.servers.at(address)
	if err != nil {
		return nil, err
	}
	s.forwardable.Store(true)
	return s, nil
}

// Cluster calls a function with the leader's service for operators. It repeats the call, at the
// next leader if need be, until the function succeeds or can't succeed, or the context ends.
func (c *Client) Cluster(ctx context.Context, do func(api.ClusterClient) error) error {
	_, err := c.retryAtLeader(ctx, func(s *server) (*api.Answer, error) {
		// A request that was sent may take effect although its answer is lost.
		sent := s.connect(ctx) || s.forwardable.Load() && s.servers.connected() != nil
		service := api.NewClusterClient(s)
		if s.servers.cluster.Load() == 0 { // learn the cluster first: a redirect may lead to a server of another one
			if status, err := service.Status(ctx, &api.StatusRequest{}); err == nil {
				s.servers.confirmCluster(status.GetCluster())
			}
		}
		err := do(service)
		if err == nil {
			return nil, nil
		}
		failure := errorOf(err)
		failure.Unknown = failure.Unknown || sent && failure.withoutReason() && !failure.permanent()
		return nil, failure
	})
	if err != nil {
		return err
	}
	return nil
}

// retryAtLeader makes attempts at the leader until one succeeds or no further one can. If any attempt may
// have had an effect, the outcome of a failure is unknown.
func (c *Client) retryAtLeader(ctx context.Context, attempt func(*server) (*api.Answer, error)) (*api.Answer, *Error) {
	var last *Error
	var fullSince time.Time // the leader's log; zero: it is not full
	unknown := false
	for overload := retryPause; ; {
		s, searching, err := c.servers.leader(ctx)
		if err != nil {
			return nil, gaveUp(err, last, unknown)
		}
		answer, failure := attempt(s)
		if failure == nil {
			c.servers.found(s, searching)
			return answer, nil
		}
		last = errorOf(failure)
		c.servers.checkCluster(s, last)
		unknown = unknown || last.Unknown
		if last.Reason != protocol.LogFull {
			fullSince = time.Time{}
		} else if fullSince.IsZero() {
			fullSince = time.Now()
		}
		switch {
		case ctx.Err() != nil:
			c.servers.endSearch(searching)
			return nil, gaveUp(context.Cause(ctx), last, unknown)
		case last.permanent(), !fullSince.IsZero() && time.Since(fullSince) >= logFullTimeout:
			c.servers.endSearch(searching)
			last.Unknown = unknown
			return nil, last
		case last.overloaded():
			c.servers.found(s, searching)
			overload = min(2*overload, time.Second)
			_ = pause(ctx, overload/2+rand.N(overload)) // the loop ends with the context
		default:
			c.servers.failed(ctx, s, searching, last)
		}
	}
}

// retryAtAnyServer makes attempts at one server after another until one succeeds or no further one can.
func (c *Client) retryAtAnyServer(ctx context.Context, attempt func(*server) (*api.Answer, error)) (*api.Answer, *Error) {
	for failed := (*server)(nil); ; {
		s, err := c.servers.next(failed)
		if err != nil {
			return nil, gaveUp(err, nil, false)
		}
		failed = s
		answer, failure := attempt(s)
		if failure == nil {
			return answer, nil
		}
		last := errorOf(failure)
		c.servers.checkCluster(s, last)
		if last.permanent() {
			return nil, last
		}
		if pause(ctx, max(last.retry, retryPause)) != nil {
			return nil, gaveUp(context.Cause(ctx), last, false)
		}
	}
}

// logFullTimeout is how long a change is retried while the leader's log is full. Compacting the log takes less,
// unless the disks are full, too.
const logFullTimeout = time.Second

// retryPause is the shortest pause after a failed attempt.
const retryPause = 10 * time.Millisecond

// pause waits, or returns the error of a context that ends first.
func pause(ctx context.Context, duration time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(duration):
		return nil
	}
}
