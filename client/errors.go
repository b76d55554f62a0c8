package client

import (
	"errors"
	"fmt"
	"strconv"
	"time"
	"unicode/utf8"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// An Error says why a request has failed, and whether it may have taken effect anyway. Use [errors.As] to obtain it:
//
//	if failure, ok := errors.AsType[*client.Error](err); ok && failure.Unknown {
//		// The write may have been applied.
//	}
type Error struct {
	// Reason identifies the error for programs, such as [ReasonNoLeader] or [ReasonQuotaExceeded]. The reasons are
	// stable across releases. If the client has given up retrying, Reason is that of the last attempt. It is empty
	// if no server has responded to that attempt.
	Reason string
	// Message explains the error to people. Its wording may change between releases.
	Message string
	// Unknown is true if the write may have been applied despite the error, or may still be applied later. If Unknown
	// is false, the write was not applied and never will be, unless a proxy has retried it on its own. See
	// docs/program/retries.md for how to retry after an unknown outcome.
	Unknown bool
	// Err is what made the client stop retrying, such as [context.DeadlineExceeded] or [ErrClosed]. It is nil if the
	// request was rejected.
	Err error

	code       codes.Code
	retryDelay time.Duration // It is the pause before a retry, or 0 if no retry can help.
	leader     string        // It is the leader's address, if the server has named it.
	hasNewWay  bool          // The same server can now be reached over another link.
	isFull     bool          // The connection has no room for another watch.
	// begun says that a membership change or leadership transfer has begun. Unlike Unknown, it is no reason to retry.
	begun bool

	cluster uint64 // It is the server's cluster ID, if the server has named it.
	final   bool   // No known server belongs to the client's cluster.
}

// Error returns Message, together with Err and a warning if the outcome is unknown.
func (e *Error) Error() string {
	text := "driftless: "
	if e.Unknown {
		text += "it may or may not have happened: "
	}
	text += e.Message
	if e.Err != nil {
		text = fmt.Sprintf("%s (%v)", text, e.Err)
	}
	return text
}

// Unwrap returns Err, so that [errors.Is] can match a cause such as [context.DeadlineExceeded].
func (e *Error) Unwrap() error { return e.Err }

// GRPCStatus returns the error's gRPC code and message, so that [status.FromError] and [status.Code] work with an
// Error.
func (e *Error) GRPCStatus() *status.Status { return status.New(e.code, e.Message) }

// checkItem returns the error with which a server would reject a key or value that is too long or is not UTF-8. The
// client must not send such a request, because it would break the stream that other callers share.
func checkItem(key string, value []byte) error {
	switch {
	case !utf8.ValidString(key) || len(key) > protocol.KeyBytesMax:
		return &Error{Reason: protocol.BadKey, code: codes.InvalidArgument, Message: fmt.Sprintf("keys have 1 to %d bytes of UTF-8, not %.40q, of %d", protocol.KeyBytesMax, key, len(key))}
	case len(value) > protocol.ValueBytesMax:
		return &Error{Reason: protocol.ValueTooLong, code: codes.InvalidArgument, Message: fmt.Sprintf("values have at most %d bytes, not %d: split it over several keys", protocol.ValueBytesMax, len(value))}
	}
	return nil
}

// errorOf converts a gRPC error, which comes from a server or from the connection to that server, into an Error. An
// error that already wraps an Error is unwrapped instead.
func errorOf(err error) *Error {
	if known, is := errors.AsType[*Error](err); is {
		return known
	}
	answered := status.Convert(err)
	e := &Error{Message: clientconn.Reword(answered.Message()), code: answered.Code()}
	for _, detail := range answered.Details() {
		switch d := detail.(type) {
		case *errdetails.ErrorInfo:
			if d.GetDomain() == protocol.ErrorDomain {
				e.Reason, e.leader = d.GetReason(), d.GetMetadata()[protocol.LeaderAddress]
				e.begun = d.GetMetadata()[protocol.Begun] != ""
				e.cluster, _ = strconv.ParseUint(d.GetMetadata()[protocol.ServerCluster], 16, 64) // It is 0 if absent.
			}
		case *errdetails.RetryInfo:
			e.retryDelay = d.GetRetryDelay().AsDuration()
		}
	}
	e.Unknown = e.Reason == protocol.OutcomeUnknown
	return e
}

// withoutReason reports whether no Driftless server has responded: the connection has failed, or it leads to another
// kind of server.
func (e *Error) withoutReason() bool { return e.Reason == "" }

// overloaded reports whether the right server has responded, but can't serve the request at the moment.
func (e *Error) overloaded() bool {
	return e.Reason == protocol.Busy || e.Reason == protocol.LogFull || e.Reason == protocol.ChangePending
}

// permanent reports whether further attempts are useless.
func (e *Error) permanent() bool {
	if e.withoutReason() {
		return e.code == codes.Unimplemented
	}
	// Another server may still belong to the client's cluster.
	if e.Reason == protocol.NoCluster || e.Reason == protocol.WrongCluster {
		return e.final
	}
	// OUTCOME_UNKNOWN is worth a retry even if Unknown is false, as it is when the lost response was that to a read, or
	// to the status request that precedes a request.
	return e.retryDelay == 0 && !e.Unknown && e.Reason != protocol.OutcomeUnknown
}

func init() {
	protocol.DeclareOutcomeType[*Error]()
	protocol.DeclareOutcome(ErrResponseTooLong)
}

// gaveUp returns the error of a request whose retries were ended by cause, such as the end of its context. last is the
// error of the last attempt, or nil.
func gaveUp(cause error, last *Error, unknown bool) *Error {
	e := &Error{Message: "no server has answered", Unknown: unknown, Err: cause, code: status.FromContextError(cause).Code()}
	if last != nil {
		e.Reason, e.Message = last.Reason, last.Message
	}
	return e
}

// withoutEffect converts the error of a request that changes nothing, whose outcome is therefore never unknown.
func withoutEffect(err error) *Error {
	failure := errorOf(err)
	failure.Unknown = false
	return failure
}
