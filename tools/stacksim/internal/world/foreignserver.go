package world

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"syscall"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// foreignAddress is the address of another cluster's server. With [plan.Foreign], a Go client behind a tunnel or a load balancer
// reaches this address when it dials a member directly.
var foreignAddress = memhosts.Address(210)

// ClientDialer returns the dialer of a Go client that is configured with the given addresses. A client behind a tunnel or a load
// balancer is outside the members' network, so Plan.OwnAddresses decides what happens if the client dials a member directly.
func (w *World) ClientDialer(inside memnet.Dialer, given []string) memnet.Dialer {
	if !slices.Contains(slices.Collect(maps.Values(frontEnds)), given[0]) || w.Plan.OwnAddresses == plan.Reachable {
		return inside
	}
	return func(ctx context.Context, address string) (net.Conn, error) {
		switch {
		case address == given[0]:
			return inside(ctx, address)
		case w.Plan.OwnAddresses == plan.Foreign:
			return inside(ctx, foreignAddress)
		case w.Plan.OwnAddresses == plan.Dropped:
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return nil, fmt.Errorf("dial %s: %w", address, syscall.ECONNREFUSED)
	}
}

// StartForeignServer starts a stub server of another cluster, if the plan needs it. The stub serves only status requests, and any
// other request fails the run. Its certificate is valid for the addresses of all members.
func (w *World) StartForeignServer() (stop func()) {
	if w.Plan.OwnAddresses != plan.Foreign {
		return func() {}
	}
	options := []grpc.ServerOption{grpc.UnknownServiceHandler(w.serveForeignStatus)}
	var hosts []string
	for _, m := range w.Machines {
		hosts = append(hosts, m.Hosts()...)
	}
	if settings := w.TLS(OperatorName, hosts...); settings != nil {
		options = append(options, grpc.Creds(credentials.NewTLS(settings)))
	}
	foreign := grpc.NewServer(options...)
	go foreign.Serve(w.Network.Listen(foreignAddress)) //nolint:errcheck // Serve returns only after Stop.
	return foreign.Stop
}

// serveForeignStatus responds as the leader of another cluster whose members have the same IDs and addresses as the real members.
func (w *World) serveForeignStatus(_ any, stream grpc.ServerStream) error {
	w.Evaluate(result.OneCluster)
	if method, _ := grpc.MethodFromServerStream(stream); method != api.Cluster_Status_FullMethodName {
		w.Fail(result.OneCluster, "a member's address leads to another cluster, and a client has sent %s there", method)
	}
	w.Result.Events["statuses of another cluster"]++
	status := &api.StatusResponse{Cluster: 0xf0e1, Id: 1, Leader: 1, Role: "leader"}
	for i, address := range w.Addresses() {
		status.Members = append(status.Members, &api.Member{Id: uint32(i + 1), Incarnation: 1, ClientAddress: address})
	}
	return stream.SendMsg(status)
}
