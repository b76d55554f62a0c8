package client

import (
	"context"
	"fmt"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// Servers of 0.6.0 ignore the cluster that a request names, and name their own only in their status. So the client
// asks for that once for each stream, and refuses in their place.

// An oldServer is a server of 0.6.0. Nil stands for a later one, which checks requests itself.
type oldServer struct{ cluster uint64 }

// identify returns the status of the route's server, or nil if that can't be asked. A stream that was opened before, and
// works afterwards, leads to the same server.
func (r route) identify(ctx context.Context) (*api.StatusResponse, error) {
	for range 2 { // a connection that has just broken may still look ready
		answer, err := r.status(ctx, &api.StatusRequest{})
		if status.Code(err) != codes.Unavailable || !errorOf(err).withoutReason() || !r.via.isReady() {
			return answer, err
		}
	}
	return nil, nil // a proxy has no route for the status
}

// statusOf returns a server's status, or nil if it offers only the store, as a proxy or a program's test may. Those
// refuse with any code.
func statusOf(ctx context.Context, connection grpc.ClientConnInterface, r *api.StatusRequest) (*api.StatusResponse, error) {
	answer, err := api.NewClusterClient(connection).Status(ctx, r)
	transient := []codes.Code{codes.Unavailable, codes.DeadlineExceeded, codes.Canceled}
	if err != nil && errorOf(err).withoutReason() && !slices.Contains(transient, status.Code(err)) {
		err = nil
	}
	return answer, err
}

func oldServerOf(answer *api.StatusResponse) *oldServer {
	if answer.GetNewestRelease() != 0 || answer.GetCore() == "" {
		return nil
	}
	return &oldServer{cluster: answer.GetCluster()}
}

// check returns the error with which a later server would refuse a request for a cluster. 0 stands for any.
func (o *oldServer) check(requested uint64) error {
	switch {
	case o == nil:
	case o.cluster == 0: // it may get any cluster while the stream is open
		return &Error{Reason: protocol.NoCluster, code: codes.FailedPrecondition, Message: "this server belongs to no cluster yet: bootstrap one, or add the server to one"}
	case requested != 0 && requested != o.cluster:
		return wrongCluster(o.cluster, requested)
	}
	return nil
}

// sameConnection refuses requests once the connection over which an old server was checked has been replaced: the next
// may lead to another cluster. gRPC asks for credentials after it has chosen the connection, and before it sends.
type sameConnection struct {
	link   *link
	socket *socket // at the time of the check
}

// GetRequestMetadata implements [credentials.PerRPCCredentials].
func (c sameConnection) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	if c.link.socket.Load() != c.socket || c.link.isReplaced() {
		return nil, status.Error(codes.Unavailable, "the connection to "+c.link.server.address+" was lost")
	}
	return nil, nil
}

// RequireTransportSecurity implements [credentials.PerRPCCredentials].
func (sameConnection) RequireTransportSecurity() bool { return false }

// checkWatch is check for a watch.
func (o *oldServer) checkWatch(r *api.WatchRequest) error {
	if o == nil || o.cluster == 0 || r.GetCluster() == 0 || r.GetCluster() == o.cluster {
		return o.check(0)
	}
	return &Error{Reason: protocol.Forgotten, code: codes.OutOfRange, cluster: o.cluster, Message: fmt.Sprintf(
		"revision %d belongs to cluster %016x, and this is cluster %016x: read again, and watch from there", r.GetAfter(), r.GetCluster(), o.cluster)}
}

// nameCluster adds the server's cluster to a response, as a later server does.
func (o *oldServer) nameCluster(response *api.PipelineResponse) {
	if o == nil {
		return
	}
	response.Cluster = o.cluster
	for _, answer := range response.GetAnswers() {
		if page := answer.GetRange(); page != nil {
			page.Cluster = o.cluster
		}
	}
}
