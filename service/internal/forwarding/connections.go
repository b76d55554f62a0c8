package forwarding

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/failures"
	"github.com/driftless-raft/driftless/service/internal/port"
	"github.com/driftless-raft/driftless/service/internal/requests"
	"github.com/driftless-raft/driftless/service/internal/tracing"
)

// Connections lead to the services of other members, for forwarded requests.
type Connections struct {
	security    credentials.TransportCredentials
	options     []grpc.DialOption
	paths       port.PathFinder      // nil: nothing is paced
	unreachable func(address string) // is told when a member's address has refused or misdirected a request.
	doubted     chan string          // gets an address that a request has not reached: see [Forwarder.ReportUnreachableLeader].
	mutex       sync.Mutex
	byAddress   map[string]*grpc.ClientConn // nil: closed
}

// connectionsMax is how many connections are kept: more than a cluster has members.
const connectionsMax = 32

// addressScheme has gRPC dial an address as it is.
const addressScheme = "passthrough:///"

// A ConnectionsConfig has all that [Connections] use.
type ConnectionsConfig struct {
	Requests   *requests.Handler
	OwnAddress string             // this server's client address
	TLS        func() *tls.Config // nil: plaintext
	Dial       func(ctx context.Context, address string) (net.Conn, error)
	Paths      port.PathFinder
	Leader     LeaderSource
	Causes     failures.Causes
}

// NewConnections returns connections that are opened when they are needed. The caller closes them.
func NewConnections(config *ConnectionsConfig) *Connections {
	options := slices.Concat(ClusterCheck{config.Requests}.dialOptions(), clientconn.Options(config.Dial))
	c := newConnections(config.TLS, append(options, grpc.WithPerRPCCredentials(port.SenderAddress(config.OwnAddress)))...)
	c.paths = config.Paths
	c.unreachable = func(address string) {
		if leader, _ := config.Leader(); leader.Address == address {
			config.Causes.Note(recording.NotForwarded)
		}
	}
	return c
}

func newConnections(settings func() *tls.Config, options ...grpc.DialOption) *Connections {
	c := &Connections{security: insecure.NewCredentials(), options: options, byAddress: map[string]*grpc.ClientConn{}}
	c.unreachable, c.doubted = func(string) {}, make(chan string, 1)
	if settings != nil {
		c.security = reloadedCredentials{clientconn.Credentials(settings()), settings}
	}
	return c
}

// reloadedCredentials calls a function for the TLS settings of each connection.
type reloadedCredentials struct {
	credentials.TransportCredentials
	settings func() *tls.Config
}

// ClientHandshake implements [credentials.TransportCredentials].
func (r reloadedCredentials) ClientHandshake(
	ctx context.Context, authority string, plain net.Conn,
) (net.Conn, credentials.AuthInfo, error) {
	return clientconn.Credentials(r.settings()).ClientHandshake(ctx, authority, plain)
}

// Clone implements [credentials.TransportCredentials].
func (r reloadedCredentials) Clone() credentials.TransportCredentials { return r }

// At returns the connection to an address, which may not be open yet.
func (c *Connections) At(address string) (*grpc.ClientConn, error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.byAddress == nil {
		return nil, apierror.New(protocol.Stopped, "this server is about to stop")
	}
	if connection := c.byAddress[address]; connection != nil {
		return connection, nil
	}
	if len(c.byAddress) == connectionsMax {
		c.closeAll()
	}
	security := c.security
	if c.paths != nil {
		security = port.ToMember(security, address, c.paths, c.probe)
	}
	connection, err := grpc.NewClient(addressScheme+address,
		append(slices.Clip(c.options), grpc.WithTransportCredentials(linkCredentials{security}),
			grpc.WithNoProxy(),
			grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(requests.MessageBytes+protocol.ResponseLimitMax)))...)
	if err != nil {
		return nil, apierror.New(protocol.BadRequest, err.Error())
	}
	c.byAddress[address] = connection
	return connection, nil
}

// connect returns the connection to an address once it is open. A request that fails after that may have had an
// effect; one that was never sent has none.
func (c *Connections) connect(ctx context.Context, address string) (*grpc.ClientConn, error) {
	connection, err := c.At(address)
	if err != nil {
		return nil, err
	}
	for !clientconn.Connect(ctx, connection) {
		// Only a call returns the cause.
		_, err := grpc_health_v1.NewHealthClient(connection).Check(ctx, &grpc_health_v1.HealthCheckRequest{})
		if err != nil {
			c.doubt(address)
			if status.Code(err) == codes.Unavailable {
				c.unreachable(address)
			}
			return nil, apierror.New(protocol.NoLeader, fmt.Sprintf("no server can be reached at %s: %s", address,
				status.Convert(err).Message()))
		}
	}
	return connection, nil
}

func (c *Connections) probe(ctx context.Context, address string) {
	_, _ = c.StatusAt(ctx, address) // Any byte will do.
}

// closeAll closes all connections. The caller holds the mutex.
func (c *Connections) closeAll() {
	if probe.Enabled {
		probe.Locked(&c.mutex, "the mutex guards the connections to other members")
	}
	for address, connection := range c.byAddress {
		_ = connection.Close()
		delete(c.byAddress, address)
	}
}

// Close closes all connections, and refuses to open further ones.
func (c *Connections) Close() {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.closeAll()
	c.byAddress = nil
}

// StatusAt returns the status of the server at a client address. The request is not traced.
func (c *Connections) StatusAt(ctx context.Context, address string) (*api.StatusResponse, error) {
	connection, err := c.At(address)
	if err != nil {
		return nil, err
	}
	return api.NewClusterClient(connection).Status(metadata.AppendToOutgoingContext(ctx, tracing.Header,
		protocol.NotSampled), &api.StatusRequest{})
}

// noteMisdirected takes the error of a request that was forwarded to the leader's address. A server that answers
// there, and names that same address as the leader's, shows that the address leads to the wrong server.
func (c *Connections) noteMisdirected(leader string, err error) {
	reason, details := errorinfo.Reason(err)
	if reason == protocol.NotLeader && leader != "" && details[protocol.LeaderAddress] == leader {
		c.doubt(leader)
		c.unreachable(leader)
	}
}

func (c *Connections) doubt(address string) {
	select {
	case c.doubted <- address:
	default: // An earlier doubt waits, and the next request that fails raises this one again.
	}
}
