package service

import (
	"context"
	"net/http"
	"slices"
	"time"

	statuspb "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/recording"
)

// Each way on which answers leave counts the failed ones, whatever their reason. So `driftless explain` also knows of
// the failures whose cause no code has foreseen. Checks of health and the requests of operators are not counted.

// A failedAnswer is an error on its way to a client.
type failedAnswer struct {
	err       error
	took      time.Duration // 0 for a request that is meant to wait, such as a watch
	isGivenUp bool          // the caller has left, or its deadline has passed
}

// isFailure leaves out the errors with which a served request can end.
func (a failedAnswer) isFailure(reason string) bool {
	switch {
	case reason == protocol.NotFound, reason == protocol.Mismatch: // These are results, which HTTP gives as errors.
		return false
	case a.isGivenUp, reason == protocol.Cancelled: // That is how a watch ends, and a call with a tiny deadline.
		return a.took >= recording.Noticeable
	}
	return true
}

// A failureCounter tells the flight recorder of failed answers. Nil counts nothing.
type failureCounter func(reason string, took time.Duration)

func (c failureCounter) count(a failedAnswer) {
	reason, _ := errorinfo.Reason(a.err)
	if c == nil || !a.isFailure(reason) {
		return
	}
	if errorReasonFor(reason).reason != reason { // A summary holds only fixed words, and another server may say any.
		reason = ""
	}
	c(reason, a.took)
}

func hasGivenUp(caller context.Context) bool {
	deadline, has := caller.Deadline()
	return caller.Err() != nil || has && time.Until(deadline) <= 0
}

func isFromMember(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, fromMetadata)) > 0
}

// isRedirect reports whether an error only tells a caller of gRPC, which chooses servers itself, to choose another. It
// does not if it names the very address that the caller has used.
func isRedirect(ctx context.Context, err error) bool {
	reason, details := errorinfo.Reason(err)
	chosen := metadata.ValueFromIncomingContext(ctx, protocol.ForMetadata)
	switch {
	case slices.Contains(chosen, protocol.ForLeader):
		return false
	case len(chosen) == 0:
		chosen = metadata.ValueFromIncomingContext(ctx, ":authority")
	case reason == protocol.NoLeader: // The chosen member is out of reach.
		return true
	}
	return reason == protocol.NotLeader && !slices.Contains(chosen, details[protocol.LeaderAddress])
}

// unary is a [grpc.UnaryServerInterceptor].
func (c failureCounter) unary(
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
func (c failureCounter) stream(
	service any, stream grpc.ServerStream, call *grpc.StreamServerInfo, handle grpc.StreamHandler,
) error {
	err := handle(service, stream)
	c.countCall(stream.Context(), call.FullMethod, err, 0)
	return err
}

// countCall leaves a forwarded call to the member that has forwarded it, which may try again.
func (c failureCounter) countCall(ctx context.Context, method string, err error, took time.Duration) {
	if err != nil && audiences[method] == byRequest && !isFromMember(ctx) && !isRedirect(ctx, err) {
		c.count(failedAnswer{err: err, took: took, isGivenUp: hasGivenUp(ctx)})
	}
}

// countPipelined also counts for a member that forwards the pipeline, since that member does not read the answers.
func (c failureCounter) countPipelined(ctx context.Context, r *pipelinedRequest, answer *api.Answer) {
	if answer.GetError() == nil {
		return
	}
	var failure statuspb.Status
	_ = proto.Unmarshal(answer.GetError(), &failure) // This server has just encoded it.
	if err := status.ErrorProto(&failure); !isRedirect(ctx, err) {
		isLate := !r.call.Deadline.IsZero() && time.Until(r.call.Deadline) <= 0
		c.count(failedAnswer{err: err, took: time.Since(r.begun), isGivenUp: isLate || hasGivenUp(ctx)})
	}
}

func (c failureCounter) countHTTP(r *http.Request, err error, begun time.Time) {
	switch r.URL.Path {
	case "/health":
	case "/v1/watch", "/v1/list", "/v1/lock":
		c.count(failedAnswer{err: err, isGivenUp: hasGivenUp(r.Context())})
	default:
		c.countSince(r.Context(), err, begun)
	}
}

// countSince takes the error of a request that any server should answer at once.
func (c failureCounter) countSince(ctx context.Context, err error, begun time.Time) {
	c.count(failedAnswer{err: err, took: time.Since(begun), isGivenUp: hasGivenUp(ctx)})
}
