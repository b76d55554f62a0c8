package service

import (
	"google.golang.org/grpc"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/reflection"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/bulk"
	"github.com/driftless-raft/driftless/service/internal/forwarding"
	"github.com/driftless-raft/driftless/service/internal/keyrestore"
	"github.com/driftless-raft/driftless/service/internal/members"
	"github.com/driftless-raft/driftless/service/internal/port"
	"github.com/driftless-raft/driftless/service/internal/requests"
	"github.com/driftless-raft/driftless/service/internal/store"
)

// The services of gRPC are older than the parts, so several parts answer each. These types embed the interfaces named
// Unsafe, so that a method which no part implements fails to compile.

// A dataServer answers the calls of applications.
type dataServer struct {
	api.UnsafeKeyValueServer
	api.UnsafeMachineServer
	api.UnsafeCoordinationServer
	api.UnsafeLocksServer
	*requests.Handler
	store.API
}

// A clusterServer answers the calls of operators.
type clusterServer struct {
	api.UnsafeClusterServer
	*statusReporter
	*members.Manager
	*keyrestore.Restorer
	*bulk.Streams
	testHooks
}

// newGRPCServer returns a server whose calls pass the interceptors in the order below. A forwarded call carries this
// server's certificate, which is an operator's. So the guard comes before the forwarder.
func (s *Service) newGRPCServer(a *assembly) *grpc.Server {
	counted, check := grpcFailures{s.failures}, forwarding.ClusterCheck{Requests: s.requests}
	served := grpc.NewServer(append(port.GRPCOptions(a.owned.PathTo),
		grpc.MaxRecvMsgSize(requests.MessageBytes+s.config.CommandBytes),
		grpc.ChainUnaryInterceptor(counted.unary, port.UnaryPacing, a.traces.Unary, apierror.UnaryTrailers,
			s.guard.Unary, check.Unary, s.forwarder.Unary),
		grpc.ChainStreamInterceptor(counted.stream, port.StreamPacing, apierror.StreamTrailers,
			s.guard.Stream, check.Stream, s.forwarder.Stream),
	)...)
	data := &dataServer{Handler: s.requests, API: a.store}
	api.RegisterKeyValueServer(served, data)
	api.RegisterMachineServer(served, data)
	api.RegisterCoordinationServer(served, data)
	api.RegisterLocksServer(served, data)
	api.RegisterFlightRecorderServer(served, s.bulk)
	api.RegisterRecoveryServer(served, s.bulk)
	api.RegisterClusterServer(served, s.cluster)
	grpc_health_v1.RegisterHealthServer(served, s.requests.Health())
	reflection.Register(served)
	return served
}
