package client

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// briefWait is for a member's address if that of the last one was unreachable. Most likely they all are.
const briefWait = 100 * time.Millisecond

// connect waits for a connection to the server, and returns false if the attempt fails.
func (s *server) connect(ctx context.Context) bool {
	if s.servers.isForwarded.Load() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, briefWait)
		defer cancel()
	}
	return clientconn.Connect(ctx, s.connection)
}

// A route leads to a server over the connection to one: the same, or a member that forwards the requests.
type route struct{ to, via *server }

// route returns the direct route to the server or, if that fails and other members may forward the requests, one through them.
func (s *server) route(ctx context.Context) route {
	if s.allowForwarding.Load() && !s.connect(ctx) {
		if other := s.servers.connected(); other != nil {
			return route{s, other}
		}
	}
	return route{s, s}
}

// noteRoute takes in one that has led to its server.
func (s *servers) noteRoute(r route) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if r.to.isMember {
		s.isForwarded.Store(r.via != r.to)
	}
}

// address returns the context that requests on the route need.
func (r route) address(ctx context.Context) context.Context {
	if r.via == r.to {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, protocol.ForMetadata, r.to.address)
}

// addressInCluster is address for requests without a field for the client's cluster: it names the cluster in their
// metadata.
func (r route) addressInCluster(ctx context.Context) context.Context {
	if cluster := r.to.servers.cluster.Load(); cluster != 0 {
		ctx = metadata.AppendToOutgoingContext(ctx, protocol.ClusterMetadata, fmt.Sprintf("%016x", cluster))
	}
	return r.address(ctx)
}

// Invoke implements [grpc.ClientConnInterface].
func (r route) Invoke(ctx context.Context, method string, request, response any, options ...grpc.CallOption) error {
	return r.via.connection.Invoke(r.addressInCluster(ctx), method, request, response, options...)
}

// NewStream implements [grpc.ClientConnInterface].
func (r route) NewStream(ctx context.Context, description *grpc.StreamDesc, method string, options ...grpc.CallOption) (grpc.ClientStream, error) {
	return r.via.connection.NewStream(r.addressInCluster(ctx), description, method, options...)
}

// Invoke implements [grpc.ClientConnInterface].
func (s *server) Invoke(ctx context.Context, method string, request, response any, options ...grpc.CallOption) error {
	return s.route(ctx).Invoke(ctx, method, request, response, options...)
}

// NewStream implements [grpc.ClientConnInterface].
func (s *server) NewStream(ctx context.Context, description *grpc.StreamDesc, method string, options ...grpc.CallOption) (grpc.ClientStream, error) {
	return s.route(ctx).NewStream(ctx, description, method, options...)
}
