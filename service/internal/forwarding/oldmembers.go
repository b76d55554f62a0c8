package forwarding

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/tracing"
)

// A server of 0.6.0 ignores the cluster ID in a request, so it would carry out a request that is meant for another
// cluster. It reveals its own cluster ID only in its status. The sender therefore checks the status before it sends a
// request that could do harm. gRPC may reconnect at any time, perhaps to another process, so a check is valid for only
// one TCP connection, which this file calls a link.

// A link is the [credentials.AuthInfo] of one TCP connection to a member's address. It records whether the server at
// the other end has been checked.
type link struct {
	credentials.AuthInfo
	checked atomic.Bool
}

// linkCredentials give each TCP connection a [link].
type linkCredentials struct {
	credentials.TransportCredentials
}

// ClientHandshake implements [credentials.TransportCredentials].
func (l linkCredentials) ClientHandshake(
	ctx context.Context, authority string, plain net.Conn,
) (net.Conn, credentials.AuthInfo, error) {
	connection, info, err := l.TransportCredentials.ClientHandshake(ctx, authority, plain)
	return connection, &link{AuthInfo: info}, err
}

// Clone implements [credentials.TransportCredentials].
func (l linkCredentials) Clone() credentials.TransportCredentials { return l }

var errUncheckedLink = apierror.New(protocol.NoLeader, "the connection to the member has just been replaced")

// checkedLinksOnly refuses a request that needs a checked link, if its link has not been checked. It poses as per-call
// credentials because gRPC consults those after it has chosen the link, and before it sends anything.
type checkedLinksOnly struct{}

// GetRequestMetadata implements [credentials.PerRPCCredentials].
func (checkedLinksOnly) GetRequestMetadata(ctx context.Context, _ ...string) (map[string]string, error) {
	request, _ := credentials.RequestInfoFromContext(ctx)
	if chosen, is := request.AuthInfo.(*link); needsCheck(request.Method) && (!is || !chosen.checked.Load()) {
		return nil, errUncheckedLink
	}
	return map[string]string{}, nil
}

// RequireTransportSecurity implements [credentials.PerRPCCredentials].
func (checkedLinksOnly) RequireTransportSecurity() bool { return false }

// needsCheck reports whether a method may be sent only on a checked link. That applies to the services KeyValue and
// Machine, to a restore, and to the methods that can take a member out of the cluster, as Add does when it replaces a
// member.
func needsCheck(method string) bool {
	service, _, _ := strings.Cut(strings.TrimPrefix(method, "/"), "/")
	return service == api.KeyValue_ServiceDesc.ServiceName || service == api.Machine_ServiceDesc.ServiceName ||
		method == api.Cluster_Restore_FullMethodName || method == api.Cluster_Add_FullMethodName ||
		method == api.Cluster_Remove_FullMethodName
}

// sendChecked calls send. If send is refused because its link is new, sendChecked checks the server's cluster ID on
// that link, and calls send once more.
func (c ClusterCheck) sendChecked(ctx context.Context, to *grpc.ClientConn, send func() error) error {
	if err := send(); !errors.Is(err, errUncheckedLink) {
		return err
	}
	own, err := c.Requests.Cluster(ctx)
	if err != nil {
		return err
	}
	var asked peer.Peer
	address := strings.TrimPrefix(to.Target(), addressScheme)
	other, err := api.NewClusterClient(to).Status(metadata.NewOutgoingContext(ctx,
		metadata.Pairs(tracing.Header, protocol.NotSampled)), &api.StatusRequest{}, grpc.Peer(&asked))
	// Only a refusal, a timeout or a cancellation fails the check. After any other error the link is broken, or leads
	// to a proxy that has no route for status requests.
	if reason, _ := errorinfo.Reason(err); reason != "" || status.Code(err) == codes.DeadlineExceeded ||
		status.Code(err) == codes.Canceled {
		return apierror.New(protocol.NoLeader, fmt.Sprintf("the server at %s does not name its cluster: %s", address,
			status.Convert(err).Message()))
	}
	if err == nil && other.GetNewestRelease() == 0 && other.GetCore() != "" && other.GetCluster() != own {
		return apierror.New(protocol.NoLeader,
			fmt.Sprintf("a member's client address is %s, but a server of another cluster answers there", address))
	}
	if chosen, is := asked.AuthInfo.(*link); is {
		chosen.checked.Store(true)
	}
	return send()
}
