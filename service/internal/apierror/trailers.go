package apierror

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// trailersOf repeats the reason of an error, and the leader's address, as text. Most gRPC libraries decode the details
// of a status only with further packages.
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

// UnaryTrailers is a [grpc.UnaryServerInterceptor] that adds the trailers of an error.
func UnaryTrailers(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	answer, err := handle(ctx, request)
	if err != nil {
		_ = grpc.SetTrailer(ctx, trailersOf(err)) // it fails only if the client is gone
	}
	return answer, err
}

// StreamTrailers is [UnaryTrailers] for streams.
func StreamTrailers(service any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
	err := handle(service, stream)
	stream.SetTrailer(trailersOf(err))
	return err
}
