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

	"github.com/driftless-raft/driftless/internal/outcome"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// An Error says why a request failed.
type Error struct {
	// Reason is a reason from docs/reference/errors.md, or empty if no server has answered.
	Reason string
	// Message explains the error to people.
	Message string
	// Unknown: a change may have been made all the same, or may still be.
	Unknown bool
	// Err is what ended the attempts, such as [context.DeadlineExceeded]; or nil.
	Err error

	code       codes.Code
	retryDelay time.Duration // the pause before another attempt; 0: no attempt can help
	leader     string        // the leader's address, if the server named it
	hasNewWay  bool          // The same server can now be reached over another link.
	isFull     bool          // The connection has no room for another watch.
	begun      bool          // a change of members or leader has begun; unlike Unknown, that is no reason to retry

	cluster uint64 // of the server, if it named it
	final   bool   // no known server belongs to the client's cluster
}

// Error implements error.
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

// Unwrap returns Err.
func (e *Error) Unwrap() error { return e.Err }

// GRPCStatus returns the server's status, for [status.FromError].
func (e *Error) GRPCStatus() *status.Status { return status.New(e.code, e.Message) }

// checkItem returns the error with which a server would refuse a key or a value. The client must not send such a
// request: it would break the connection that other callers use.
func checkItem(key string, value []byte) error {
	switch {
	case !utf8.ValidString(key) || len(key) > protocol.KeyBytesMax:
		return &Error{Reason: protocol.BadKey, code: codes.InvalidArgument, Message: fmt.Sprintf("keys have 1 to %d bytes of UTF-8, not %.40q, of %d", protocol.KeyBytesMax, key, len(key))}
	case len(value) > protocol.ValueBytesMax:
		return &Error{Reason: protocol.ValueTooLong, code: codes.InvalidArgument, Message: fmt.Sprintf("values have at most %d bytes, not %d: split it over several keys", protocol.ValueBytesMax, len(value))}
	}
	return nil
}

// errorOf converts an error of gRPC, which comes from a server or from the connection to it.
func errorOf(err error) *Error {
	if known, is := errors.AsType[*Error](err); is {
		return known
	}
	answered := status.Convert(err)
	e := &Error{Message: answered.Message(), code: answered.Code()}
	for _, detail := range answered.Details() {
		switch d := detail.(type) {
		case *errdetails.ErrorInfo:
			if d.GetDomain() == protocol.ErrorDomain {
				e.Reason, e.leader = d.GetReason(), d.GetMetadata()[protocol.LeaderAddress]
				e.begun = d.GetMetadata()[protocol.Begun] != ""
				e.cluster, _ = strconv.ParseUint(d.GetMetadata()[protocol.ServerCluster], 16, 64) // or 0
			}
		case *errdetails.RetryInfo:
			e.retryDelay = d.GetRetryDelay().AsDuration()
		}
	}
	e.Unknown = e.Reason == protocol.OutcomeUnknown
	return e
}

// withoutReason reports whether no Driftless server has answered: the connection failed, or it leads to another
// kind of server.
func (e *Error) withoutReason() bool { return e.Reason == "" }

// overloaded reports whether the right server has answered, but can't serve the request for now.
func (e *Error) overloaded() bool {
	return e.Reason == protocol.Busy || e.Reason == protocol.LogFull || e.Reason == protocol.ChangePending
}

// permanent reports whether further attempts are useless.
func (e *Error) permanent() bool {
	if e.withoutReason() {
		return e.code == codes.Unimplemented
	}
	if e.Reason == protocol.NoCluster || e.Reason == protocol.WrongCluster { // another server may belong to the client's cluster
		return e.final
	}
	// The lost answer may be that to a read, or to the status that precedes a request: then Unknown is false.
	return e.retryDelay == 0 && !e.Unknown && e.Reason != protocol.OutcomeUnknown
}

func init() {
	outcome.DeclareType[*Error]()
	outcome.Declare(ErrResponseTooLong)
}

// gaveUp returns the error of a request whose attempts were ended by a cause, such as the context. The last attempt
// may have failed with an error of its own.
func gaveUp(cause error, last *Error, unknown bool) *Error {
	e := &Error{Message: "no server has answered", Unknown: unknown, Err: cause, code: status.FromContextError(cause).Code()}
	if last != nil {
		e.Reason, e.Message = last.Reason, last.Message
	}
	return e
}

// withoutEffect returns the error of a request that changes nothing.
func withoutEffect(err error) *Error {
	failure := errorOf(err)
	failure.Unknown = false
	return failure
}
