package client

import (
	"context"
	"fmt"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// connect waits for a connection to the server that may get requests, and returns false if the attempt fails.
func (s *server) connect(ctx context.Context) bool {
	s.isNeeded.Store(true)
	return clientconn.Connect(ctx, s.link()) && s.awaitIntroduction(ctx)
}

// connectBriefly is connect for a caller that has another way. The dial continues after the caller has stopped waiting.
func (s *server) connectBriefly(ctx context.Context) bool {
	brief, cancel := context.WithTimeout(ctx, briefWait)
	defer cancel()
	s.isNeeded.Store(true)
	return clientconn.Connect(brief, s.link()) && s.awaitIntroduction(ctx)
}

// A route leads to a server over a link: the server's own, or that of a member that forwards the requests.
type route struct {
	to  *server
	via *link
}

func (s *server) direct() route { return route{s, s.link()} }

func (r route) isDirect() bool { return r.via.server == r.to }

// route returns the direct route to the server. If its link fails or is silent, and other members may forward the
// requests, it returns a route through one of them. If the last member was unreachable, this one most likely is too.
func (s *server) route(ctx context.Context) route {
	if s.servers.isForwarded.Load() {
		return s.routeAfter(ctx, s.connectBriefly)
	}
	return s.routeAfter(ctx, s.connect)
}

func (s *server) routeAfter(ctx context.Context, connect func(context.Context) bool) route {
	if s.allowForwarding.Load() && (s.link().isSilent() || !connect(ctx)) {
		if other := s.servers.connected(); other != nil && (!s.isUsable() || !other.link().isInDoubt()) {
			return route{s, other.link()}
		}
	}
	return s.direct()
}

// quickRoute is route for callers' requests, which must not wait for a handshake while an open connection could carry
// them. A connection that was lost is left to [servers.reconnect], because all other clients have lost theirs too.
func (s *server) quickRoute(ctx context.Context) route {
	if !s.allowForwarding.Load() || s.isUsable() {
		return s.route(ctx)
	}
	other := s.servers.connected()
	switch {
	case other == nil || other.link().isInDoubt():
		return s.route(ctx)
	case s.link().isLost():
		return route{s, other.link()}
	}
	return s.routeAfter(ctx, s.connectBriefly)
}

// noteRoute takes in a route that has led to its server.
func (s *servers) noteRoute(r route) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if r.to.isMember {
		s.isForwarded.Store(!r.isDirect())
	}
}

// address returns the context that requests on the route need.
func (r route) address(ctx context.Context) context.Context {
	if r.isDirect() {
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
	return r.via.Invoke(r.addressInCluster(ctx), method, request, response, options...)
}

// NewStream implements [grpc.ClientConnInterface].
func (r route) NewStream(ctx context.Context, description *grpc.StreamDesc, method string, options ...grpc.CallOption) (grpc.ClientStream, error) {
	return r.via.NewStream(r.addressInCluster(ctx), description, method, options...)
}

// Invoke implements [grpc.ClientConnInterface].
func (s *server) Invoke(ctx context.Context, method string, request, response any, options ...grpc.CallOption) error {
	return s.route(ctx).Invoke(ctx, method, request, response, options...)
}

// NewStream implements [grpc.ClientConnInterface].
func (s *server) NewStream(ctx context.Context, description *grpc.StreamDesc, method string, options ...grpc.CallOption) (grpc.ClientStream, error) {
	return s.route(ctx).NewStream(ctx, description, method, options...)
}
