package operator

import (
	"errors"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
)

// MessageOf returns the message of an error from the client or from gRPC.
func MessageOf(err error) string {
	if known, is := errors.AsType[*client.Error](err); is {
		return known.Message
	}
	return clientconn.Reword(status.Convert(err).Message())
}

// isOutcomeUnknown reports whether a failed request may still have taken effect. gRPC reports a stream that was reset as Internal.
func isOutcomeUnknown(err error) bool {
	if _, details := errorinfo.Reason(err); details[protocol.Begun] != "" {
		return true
	}
	failed, is := status.FromError(err)
	return is && slices.Contains([]codes.Code{codes.DeadlineExceeded, codes.Canceled, codes.Unavailable, codes.Unknown, codes.Internal}, failed.Code())
}

// A PartialError means that a procedure was done in part. Its message says what is left to do.
type PartialError struct{ error }

// Partial marks an error as a [PartialError].
func Partial(err error) error { return PartialError{error: err} }

// MayHaveHappened reports whether a procedure that has failed may have had an effect all the same.
func MayHaveHappened(err error) bool {
	refused, is := errors.AsType[*client.Error](err)
	return is && refused.Unknown || errors.As(err, new(PartialError))
}

// An OutputError means that a result could not be written, which is no fault of the cluster.
type OutputError struct{ error }

// Unwrap returns the error of the write.
func (e *OutputError) Unwrap() error { return e.error }

// OutputFailed marks an error as an [OutputError].
func OutputFailed(err error) error { return &OutputError{error: err} }
