package client

import (
	"context"
	"fmt"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// connect waits for a connection to the server, and returns false if the attempt fails.
func (s *server) connect(ctx context.Context) bool { return clientconn.Connect(ctx, s.connection) }

// route returns the connection for requests to the server, and the context that they need. It is the server's own
// connection or, if that fails and other members may forward the requests, the connection to one of them.
func (s *server) route(ctx context.Context) (context.Context, *grpc.ClientConn) {
	if s.allowForwarding.Load() && !s.connect(ctx) {
		if other := s.servers.connected(); other != nil {
			return metadata.AppendToOutgoingContext(ctx, protocol.ForMetadata, s.address), other.connection
		}
	}
	return ctx, s.connection
}

// routeInCluster is route for requests without a field for the client's cluster: it names the cluster in their
// metadata.
func (s *server) routeInCluster(ctx context.Context) (context.Context, *grpc.ClientConn) {
	if cluster := s.servers.cluster.Load(); cluster != 0 {
		ctx = metadata.AppendToOutgoingContext(ctx, protocol.ClusterMetadata, fmt.Sprintf("%016x", cluster))
	}
	return s.route(ctx)
}

// Invoke implements [grpc.ClientConnInterface].
func (s *server) Invoke(ctx context.Context, method string, request, response any, options ...grpc.CallOption) error {
	ctx, connection := s.routeInCluster(ctx)
	return connection.Invoke(ctx, method, request, response, options...)
}

// NewStream implements [grpc.ClientConnInterface].
func (s *server) NewStream(ctx context.Context, description *grpc.StreamDesc, method string, options ...grpc.CallOption) (grpc.ClientStream, error) {
	ctx, connection := s.routeInCluster(ctx)
	return connection.NewStream(ctx, description, method, options...)
}
