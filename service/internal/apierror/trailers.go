package apierror

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
)

// trailersOf returns gRPC trailers that repeat an error's reason and the leader's address as plain text, or nil if the
// error has no reason. The status details have the same facts, but most gRPC libraries need extra packages to decode
// them.
func trailersOf(err error) metadata.MD {
	reason, details := errorinfo.Reason(err)
	if reason == "" {
		return nil
	}
	trailers := metadata.Pairs(protocol.ReasonTrailer, reason)
	if leader := details[protocol.LeaderAddress]; leader != "" {
		trailers.Set(protocol.LeaderTrailer, leader)
	}
	return trailers
}

// UnaryTrailers is a [grpc.UnaryServerInterceptor] that repeats the reason of a failed call, and any address of the
// leader, in plain-text trailers. It serves clients that can't decode the details of a status.
func UnaryTrailers(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	answer, err := handle(ctx, request)
	if err != nil {
		// SetTrailer fails only if the client is gone.
		_ = grpc.SetTrailer(ctx, trailersOf(err))
	}
	return answer, err
}

// StreamTrailers is a [grpc.StreamServerInterceptor] that does for streams what [UnaryTrailers] does for unary calls.
func StreamTrailers(service any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
	err := handle(service, stream)
	stream.SetTrailer(trailersOf(err))
	return err
}
