package service

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/service/internal/failures"
	"github.com/driftless-raft/driftless/service/internal/guard"
	"github.com/driftless-raft/driftless/service/internal/port"
)

// grpcFailures provides the interceptors that count the failed gRPC calls of clients.
type grpcFailures struct{ failures.Counter }

// unary is a [grpc.UnaryServerInterceptor].
func (c grpcFailures) unary(
	ctx context.Context, request any, call *grpc.UnaryServerInfo, handle grpc.UnaryHandler,
) (any, error) {
	begun := time.Now()
	answer, err := handle(ctx, request)
	if call.FullMethod == api.Locks_Acquire_FullMethodName {
		c.countCall(ctx, call.FullMethod, err, 0)
	} else {
		c.countCall(ctx, call.FullMethod, err, time.Since(begun))
	}
	return answer, err
}

// stream is a [grpc.StreamServerInterceptor].
func (c grpcFailures) stream(
	service any, stream grpc.ServerStream, call *grpc.StreamServerInfo, handle grpc.StreamHandler,
) error {
	err := handle(service, stream)
	c.countCall(stream.Context(), call.FullMethod, err, 0)
	return err
}

// countCall counts a call for data if it has failed. It skips a forwarded call, because the member that has forwarded
// the call may retry it, and counts the final result itself. A redirect is not a failure, and neither is the end of a
// pipeline after a change of the access rules.
func (c grpcFailures) countCall(ctx context.Context, method string, err error, took time.Duration) {
	hasFailed := err != nil && !errors.Is(err, guard.ErrRightsNarrowed)
	if hasFailed && guard.IsForData(method) && !port.IsFromMember(ctx) && !port.IsRedirect(ctx, err) {
		c.Count(failures.Answer{Err: err, Took: took, IsGivenUp: failures.HasGivenUp(ctx)})
	}
}
