package forwarding

import (
	"context"
	"fmt"
	"strconv"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/requests"
)

// A ClusterCheck refuses requests for another cluster, and names this server's cluster in its own requests to others.
// A member's address may belong to a server of another cluster, because it was reassigned or mistyped, and nothing may
// be carried out there.
type ClusterCheck struct{ Requests *requests.Handler }

// admit returns an error if a request is for another cluster. Status is for everyone: it tells which cluster this is.
func (c ClusterCheck) admit(ctx context.Context, method string) error {
	if method == api.Cluster_Status_FullMethodName {
		return nil
	}
	// A client adds its own to its caller's.
	for _, value := range metadata.ValueFromIncomingContext(ctx, protocol.ClusterMetadata) {
		requested, err := strconv.ParseUint(value, 16, 64)
		if err != nil {
			return apierror.New(protocol.BadRequest,
				fmt.Sprintf("the metadata %s are %q, but must be a cluster ID in hexadecimal", protocol.ClusterMetadata,
					value))
		}
		if _, err := c.Requests.ClusterFor(ctx, requested); err != nil {
			return err
		}
	}
	return nil
}

// Unary is a [grpc.UnaryServerInterceptor].
func (c ClusterCheck) Unary(
	ctx context.Context, request any, call *grpc.UnaryServerInfo, handle grpc.UnaryHandler,
) (any, error) {
	if err := c.admit(ctx, call.FullMethod); err != nil {
		return nil, err
	}
	return handle(ctx, request)
}

// Stream is a [grpc.StreamServerInterceptor].
func (c ClusterCheck) Stream(
	service any, stream grpc.ServerStream, call *grpc.StreamServerInfo, handle grpc.StreamHandler,
) error {
	if err := c.admit(stream.Context(), call.FullMethod); err != nil {
		return err
	}
	return handle(service, stream)
}

// withCluster names the cluster in a request to another server, unless this server has none yet and asks to join.
func (c ClusterCheck) withCluster(ctx context.Context) context.Context {
	own, err := c.Requests.Cluster(ctx)
	if err != nil {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, protocol.ClusterMetadata, fmt.Sprintf("%016x", own))
}

// dialOptions apply withCluster and sendChecked to all requests of a connection.
func (c ClusterCheck) dialOptions() []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithPerRPCCredentials(checkedLinksOnly{}),
		grpc.WithUnaryInterceptor(func(
			ctx context.Context, method string, request, response any, to *grpc.ClientConn, invoke grpc.UnaryInvoker,
			options ...grpc.CallOption,
		) error {
			return c.sendChecked(ctx, to, func() error {
				return invoke(c.withCluster(ctx), method, request, response, to, options...)
			})
		}),
		grpc.WithStreamInterceptor(func(
			ctx context.Context, description *grpc.StreamDesc, to *grpc.ClientConn, method string, open grpc.Streamer,
			options ...grpc.CallOption,
		) (grpc.ClientStream, error) {
			var stream grpc.ClientStream
			err := c.sendChecked(ctx, to, func() (err error) {
				stream, err = open(c.withCluster(ctx), description, to, method, options...)
				return err
			})
			return stream, err
		}),
	}
}
