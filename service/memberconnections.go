package service

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// memberConnections lead to the services of other members, for forwarded requests.
type memberConnections struct {
	security    credentials.TransportCredentials
	options     []grpc.DialOption
	paths       pathFinder           // nil: nothing is paced
	unreachable func(address string) // is told when connect fails; it may be nil
	mutex       sync.Mutex
	byAddress   map[string]*grpc.ClientConn // nil: closed
}

// connectionsMax is how many connections are kept: more than a cluster has members.
const connectionsMax = 32

// addressScheme has gRPC dial an address as it is.
const addressScheme = "passthrough:///"

func newMemberConnections(settings func() *tls.Config, options ...grpc.DialOption) *memberConnections {
	c := &memberConnections{security: insecure.NewCredentials(), options: options, byAddress: map[string]*grpc.ClientConn{}}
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
func (r reloadedCredentials) ClientHandshake(ctx context.Context, authority string, plain net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return clientconn.Credentials(r.settings()).ClientHandshake(ctx, authority, plain)
}

// Clone implements [credentials.TransportCredentials].
func (r reloadedCredentials) Clone() credentials.TransportCredentials { return r }

// at returns the connection to an address, which may not be open yet.
func (c *memberConnections) at(address string) (*grpc.ClientConn, error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.byAddress == nil {
		return nil, refuse(protocol.Stopped, "this server is about to stop")
	}
	if connection := c.byAddress[address]; connection != nil {
		return connection, nil
	}
	if len(c.byAddress) == connectionsMax {
		c.closeAll()
	}
	security := c.security
	if c.paths != nil {
		security = pacedCredentials{security, c.paths, address, c.closeWhenSilent}
	}
	connection, err := grpc.NewClient(addressScheme+address, append(slices.Clip(c.options), grpc.WithTransportCredentials(linkCredentials{security}),
		grpc.WithNoProxy(), grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(messageBytes+protocol.ResponseLimitMax)))...)
	if err != nil {
		return nil, refuse(protocol.BadRequest, err.Error())
	}
	c.byAddress[address] = connection
	return connection, nil
}

// connect returns the connection to an address once it is open. A request that fails after that may have had an
// effect; one that was never sent has none.
func (c *memberConnections) connect(ctx context.Context, address string) (*grpc.ClientConn, error) {
	connection, err := c.at(address)
	if err != nil {
		return nil, err
	}
	for !clientconn.Connect(ctx, connection) {
		_, err := grpc_health_v1.NewHealthClient(connection).Check(ctx, &grpc_health_v1.HealthCheckRequest{}) // only a call returns the cause
		if err != nil {
			if c.unreachable != nil && status.Code(err) == codes.Unavailable {
				c.unreachable(address)
			}
			return nil, refuse(protocol.NoLeader, fmt.Sprintf("no server can be reached at %s: %s", address, status.Convert(err).Message()))
		}
	}
	return connection, nil
}

// closeWhenSilent ends a connection that a firewall or a partition has left dead, so that the next request dials again.
// A member pings an idle connection, and one before 0.10.0 answers a probe.
func (c *memberConnections) closeWhenSilent(watched *pacedConnection) {
	for silent := range watched.silentSeconds(watched.open) {
		switch {
		case silent >= silentSecondsMax+int(clientconn.SendingTime(watched.unanswered.Load())/time.Second):
			_ = watched.Close() // gRPC fails its calls.
		case silent == silentSecondsMax-1:
			go c.probe(watched.open, *watched.member.Load()) // It ends with the connection.
		}
	}
}

func (c *memberConnections) probe(ctx context.Context, address string) {
	_, _ = c.statusAt(ctx, address) // Any byte will do.
}

// closeAll closes all connections. The caller holds the mutex.
func (c *memberConnections) closeAll() {
	for address, connection := range c.byAddress {
		_ = connection.Close()
		delete(c.byAddress, address)
	}
}

func (c *memberConnections) close() {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.closeAll()
	c.byAddress = nil
}

// StatusAt returns the status of the server at a client address, over the connections and with the certificate that
// this service forwards requests with. The empty address stands for this server. It needs no leader.
func (s *Service) StatusAt(ctx context.Context, address string) (*api.StatusResponse, error) {
	if address == "" {
		return s.cluster.Status(ctx, &api.StatusRequest{})
	}
	return s.connections.statusAt(ctx, address)
}

func (c *memberConnections) statusAt(ctx context.Context, address string) (*api.StatusResponse, error) {
	connection, err := c.at(address)
	if err != nil {
		return nil, err
	}
	return api.NewClusterClient(connection).Status(metadata.AppendToOutgoingContext(ctx, traceHeader, protocol.NotSampled), &api.StatusRequest{})
}
