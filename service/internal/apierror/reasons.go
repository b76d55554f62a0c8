package apierror

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/protoadapt"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/firststate"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A Description says how one error reason is presented to clients. It is a row of docs/reference/errors.md.
type Description struct {
	// Reason is one of the reasons in package protocol.
	Reason string
	// Code is the gRPC status code of errors with this reason.
	Code codes.Code
	// HTTPStatus is the HTTP status of errors with this reason.
	HTTPStatus int
	// RetryDelay is the pause after which the same request may succeed. It is 0 if the error advises no retry.
	RetryDelay time.Duration
	// explanation says what the reason means, and what to do about it.
	explanation string
}

const (
	// ShortRetryDelay is the retry delay for conditions that usually pass quickly, such as an election.
	ShortRetryDelay = 50 * time.Millisecond
	// longRetryDelay is the retry delay for conditions that last longer, such as a full log.
	longRetryDelay = time.Second
)

// errorReasons describes all reasons, in the order of docs/reference/errors.md. INTERNAL must be last, because
// [Describe] falls back to the last entry.
var errorReasons = []Description{
	{
		protocol.NotLeader, codes.Unavailable, http.StatusServiceUnavailable, ShortRetryDelay,
		"Another server is the leader. The metadata has its ID in `leader` and, if known, its `address`.",
	},
	{
		protocol.NoLeader, codes.Unavailable, http.StatusServiceUnavailable, ShortRetryDelay,
		"An election is in progress, a majority or the requested member is unreachable, or this server is not ready.",
	},
	{
		protocol.LeaderChanged, codes.Unavailable, http.StatusServiceUnavailable, ShortRetryDelay,
		"The leader changed or was lost, and the request had no effect.",
	},
	{
		protocol.Busy, codes.Unavailable, http.StatusServiceUnavailable, ShortRetryDelay,
		"The server is overloaded, or a client waiting for a lock stopped responding. Retry with backoff.",
	},
	{
		protocol.LogFull, codes.ResourceExhausted, http.StatusInsufficientStorage, longRetryDelay,
		"A log or disk is full. If that persists, check all disks.",
	},
	{
		protocol.Stopped, codes.Unavailable, http.StatusServiceUnavailable, ShortRetryDelay,
		"This server is stopping or stopped. Try another server.",
	},
	{
		protocol.NoCluster, codes.FailedPrecondition, http.StatusServiceUnavailable, 0,
		"This server does not belong to a cluster. If it has lost its disk, replace it. Otherwise bootstrap a " +
			"cluster, or add the server to one.",
	},
	{
		protocol.OutcomeUnknown, codes.Unknown, http.StatusGatewayTimeout, 0,
		"The command may have been applied, or may still be. Retry it in the same session. A read can't prove that " +
			"it failed, because it may be applied later.",
	},
	{protocol.TimedOut, codes.DeadlineExceeded, http.StatusGatewayTimeout, 0, "The deadline passed."},
	{protocol.Cancelled, codes.Canceled, 499, 0, "The client cancelled the request."},
	{
		protocol.Restoring, codes.Unavailable, http.StatusServiceUnavailable, longRetryDelay,
		"The server has not applied all keys of the key-by-key restore that created its cluster. If that lasts, see `cluster status`.",
	},
	{
		protocol.QuotaExceeded, codes.ResourceExhausted, http.StatusInsufficientStorage, 0,
		"The store would exceed its quota. Delete keys, for example with `kv del --prefix`, or raise `quota-bytes`.",
	},
	{protocol.WrongHost, codes.PermissionDenied, http.StatusForbidden, 0, "The request's `Host` header is not listed " +
		"in the `hosts` setting."},
	{
		protocol.WrongMethod, codes.Unimplemented, http.StatusMethodNotAllowed, 0,
		"The route does not support this HTTP method. Use a method from the `Allow` header.",
	},
	{protocol.BadKey, codes.InvalidArgument, http.StatusBadRequest, 0, "The key is empty, too long, or not UTF-8."},
	{
		protocol.ValueTooLong, codes.InvalidArgument, http.StatusRequestEntityTooLarge, 0,
		"The value, command or query is too long.",
	},
	{
		protocol.ResponseTooLong, codes.OutOfRange, http.StatusUnprocessableEntity, 0,
		"A custom state machine returned a result that is too long. If the request was a command, it was " +
			"applied, so do not retry it.",
	},
	{
		protocol.WrongMachine, codes.Unimplemented, http.StatusNotImplemented, 0,
		"A key-value request was sent to a custom state machine, or the reverse.",
	},
	{protocol.BadRequest, codes.InvalidArgument, http.StatusBadRequest, 0, "The request is invalid. The " +
		"message explains why."},
	{
		protocol.SessionEnded, codes.FailedPrecondition, http.StatusConflict, 0,
		"This cluster has no such session. Open a new session. An earlier attempt of the command may have been applied.",
	},
	{
		protocol.SessionOvertaken, codes.FailedPrecondition, http.StatusConflict, 0,
		"The session has already seen a later command, or a different command with this sequence number. An earlier " +
			"attempt of this command may have been applied.",
	},
	{
		protocol.Forgotten, codes.OutOfRange, http.StatusGone, 0,
		"The changes after that revision have been compacted on this server, or the revision is from another " +
			"cluster. List the keys again, and watch after the revision of the list. The `oldest` metadata is a " +
			"revision that is still available.",
	},
	{
		protocol.TooSlow, codes.OutOfRange, http.StatusGone, 0,
		"The watcher fell behind the retained history, or a list was read too slowly. " +
			"List the keys again, and watch after the revision of the list.",
	},
	{
		protocol.ChangePending, codes.Unavailable, http.StatusServiceUnavailable, ShortRetryDelay,
		"A membership change or leadership transfer is in progress.",
	},
	{
		protocol.NotCaughtUp, codes.FailedPrecondition, http.StatusConflict, 0,
		"The learner has accepted no entries for 30 seconds, or the target of a leadership transfer is not ready. Check the " +
			"server that the message names.",
	},
	{
		protocol.NoQuorum, codes.FailedPrecondition, http.StatusConflict, 0,
		"The change would leave too few reachable voters for a quorum. First start, remove or replace the servers " +
			"listed in the message.",
	},
	{
		protocol.TooManyMembers, codes.FailedPrecondition, http.StatusConflict, 0,
		"The cluster has the maximum number of members. Remove a member first.",
	},
	{
		protocol.BadMembers, codes.InvalidArgument, http.StatusBadRequest, 0,
		"The requested membership is invalid or impossible.",
	},
	{
		protocol.NoSuchMember, codes.NotFound, http.StatusNotFound, 0,
		"The cluster has no such member, or the target of a leadership transfer is not a voter.",
	},
	{
		protocol.OtherCluster, codes.AlreadyExists, http.StatusConflict, 0,
		"This server already belongs to a cluster, and may hold the only copy of that cluster's data.",
	},
	{
		protocol.WrongCluster, codes.FailedPrecondition, http.StatusMisdirectedRequest, 0,
		"The request is for another cluster. If your cluster was replaced, read your data again, because the old " +
			"revisions and sessions are invalid. Unless it was restored, that takes a new Go client.",
	},
	{
		protocol.SnapshotPending, codes.Unavailable, http.StatusServiceUnavailable, longRetryDelay,
		"A snapshot is being taken.",
	},
	{
		protocol.BadBackup, codes.InvalidArgument, http.StatusBadRequest, 0,
		"The backup is unreadable. Nothing was restored.",
	},
	{
		protocol.NotUpgraded, codes.FailedPrecondition, http.StatusConflict, 0,
		"The upgrade has not been finalized, or a server is too old. If the message mentions a server, start, " +
			"upgrade or remove that server first.",
	},
	{
		protocol.NotOperator, codes.PermissionDenied, http.StatusForbidden, 0,
		"The client's certificate is not listed in the `operators` setting.",
	},
	{
		protocol.NotAllowed, codes.PermissionDenied, http.StatusForbidden, 0,
		"No [access rule](../operate/access.md) allows the request. The metadata has the `caller` and, where " +
			"relevant, the `key` and the missing permission (`right`).",
	},
	{
		protocol.NotFound, codes.NotFound, http.StatusNotFound, 0,
		"The key does not exist (HTTP only). If the metadata has a `path`, the route does not exist.",
	},
	{
		protocol.Mismatch, codes.FailedPrecondition, http.StatusPreconditionFailed, 0,
		"The key's revision does not match the required revision (HTTP only).",
	},
	{protocol.Internal, codes.Internal, http.StatusInternalServerError, 0, "An unexpected error occurred. Please " +
		"report it, with the server's log."},
}

// Describe returns the description of a reason. For an empty or unknown reason, it returns the description of INTERNAL.
// The caller must not modify the result.
func Describe(reason string) *Description {
	for i := range errorReasons {
		if errorReasons[i].Reason == reason {
			return &errorReasons[i]
		}
	}
	return &errorReasons[len(errorReasons)-1]
}

// Explanation returns the first sentence of the reason's explanation in the manual, without its full stop.
func (d *Description) Explanation() string {
	first, _, _ := strings.Cut(d.explanation, ". ")
	return strings.TrimSuffix(first, ".")
}

// New returns an error for a client: a gRPC status with the given message, and with the code and retry delay that
// belong to the reason. metadata holds names and values in alternation, so its length must be even.
func New(reason, message string, metadata ...string) error {
	r := Describe(reason)
	info := &errdetails.ErrorInfo{Reason: reason, Domain: protocol.ErrorDomain}
	if len(metadata) > 0 {
		info.Metadata = map[string]string{}
		for i := 0; i < len(metadata); i += 2 {
			info.Metadata[metadata[i]] = metadata[i+1]
		}
	}
	details := []protoadapt.MessageV1{info}
	if r.RetryDelay > 0 {
		details = append(details, &errdetails.RetryInfo{RetryDelay: durationpb.New(r.RetryDelay)})
	}
	refused, err := status.New(r.Code, message).WithDetails(details...)
	if err != nil {
		return status.Error(r.Code, message)
	}
	return refused.Err()
}

// reasonByCode maps the codes with which the Raft core refuses requests to the reasons that clients get.
var reasonByCode = map[raft.Code]string{
	raft.NotLeader: protocol.NotLeader, raft.NoLeader: protocol.NoLeader, raft.NoRoom: protocol.LogFull,
	raft.TooMuchUncommitted: protocol.Busy,
	raft.TooLarge:           protocol.ValueTooLong, raft.Transferring: protocol.ChangePending,
	raft.ChangePending:    protocol.ChangePending,
	raft.TermNotCommitted: protocol.ChangePending, raft.NotCaughtUp: protocol.NotCaughtUp,
	raft.NoQuorum: protocol.NoQuorum, raft.NoSlot: protocol.TooManyMembers,
	raft.BadConfiguration: protocol.BadMembers, raft.NotVoter: protocol.NoSuchMember,
	raft.SnapshotPinned:  protocol.SnapshotPending,
	raft.SnapshotPending: protocol.SnapshotPending, raft.EmptyStore: protocol.NoCluster, raft.NotEmpty: protocol.OtherCluster,
	raft.HasStopped: protocol.Stopped,
}

// Of converts an error of the server or the key-value store into an error for a client, with the matching reason. It
// returns nil and other gRPC statuses unchanged, and gives any other error the reason INTERNAL. If the error matches
// [server.ErrNotLeader], so does the result.
func Of(err error) error {
	if err == nil {
		// Returning early saves allocating the targets of errors.As for each successful request.
		return nil
	}
	var refused *server.Error
	var key *kv.KeySizeError
	var value *kv.ValueSizeError
	var old *kv.CompactedError
	switch {
	case errors.As(err, &refused) && errors.Is(refused, server.ErrNotLeader):
		return notLeaderError{ofServer(refused)}
	case errors.As(err, &refused):
		return ofServer(refused)
	case errors.As(err, &key):
		return New(protocol.BadKey, err.Error())
	case errors.As(err, &value):
		return New(protocol.ValueTooLong, err.Error())
	case errors.As(err, &old):
		return New(protocol.Forgotten, err.Error(), "oldest", strconv.FormatUint(old.Oldest, 10))
	}
	// The error is already meant for a client, for example because another server has sent it.
	if _, is := status.FromError(err); is {
		return err
	}
	return New(protocol.Internal, err.Error())
}

// ofServer converts an error of the server. An unknown outcome takes precedence over all other reasons, because they
// would tell the client that its write was not applied.
func ofServer(e *server.Error) error {
	reason, known := reasonByCode[e.Code]
	switch {
	case e.Unknown:
		reason = protocol.OutcomeUnknown
	case errors.Is(e.Err, context.DeadlineExceeded):
		reason = protocol.TimedOut
	case errors.Is(e.Err, context.Canceled):
		reason = protocol.Cancelled
	case errors.Is(e.Err, server.ErrClosed):
		reason = protocol.Stopped
	case errors.Is(e.Err, server.ErrBusy):
		reason = protocol.Busy
	case errors.Is(e.Err, server.ErrNotUpgraded):
		reason = protocol.NotUpgraded
	case errors.Is(e.Err, server.ErrSuperseded), e.Code == raft.NotLeader && e.Err != nil:
		reason = protocol.LeaderChanged
	case e.Code == raft.NotLeader && e.Leader == 0:
		reason = protocol.NoLeader
	case errors.Is(e.Err, datadir.ErrMoved), errors.Is(e.Err, firststate.ErrUnsaved):
		// The reason must not be INTERNAL, after which callers assume that the server may have joined.
		reason = protocol.BadMembers
	case !known:
		reason = protocol.Internal
	}
	if reason == protocol.NoCluster && e.Err == nil {
		// The core calls its log storage "the store", which a client would take for the key-value store.
		return New(reason, "this server belongs to no cluster yet: bootstrap a cluster, or add the server to one")
	}
	if e.Leader == 0 {
		return New(reason, e.Error())
	}
	return New(reason, e.Error(), "leader", fmt.Sprint(e.Leader), protocol.LeaderAddress, e.LeaderAddress)
}

// NotLeader returns the error for a request that only the leader can serve. It is NOT_LEADER with the leader's ID and
// client address, or NO_LEADER if no leader is known. Both match [server.ErrNotLeader]. If the server has no cluster,
// the error is NO_CLUSTER.
func NotLeader(status *server.Status) error {
	switch {
	case status.Identity.Cluster == 0:
		return New(protocol.NoCluster, "this server belongs to no cluster yet")
	case status.Leader.ID == 0:
		return notLeaderError{New(protocol.NoLeader, "no leader is known")}
	}
	return notLeaderError{New(protocol.NotLeader, fmt.Sprintf("server %d leads", status.Leader.ID), "leader",
		fmt.Sprint(status.Leader.ID), protocol.LeaderAddress, LeaderAddress(status))}
}

// A notLeaderError is an error for clients that also matches [server.ErrNotLeader], for a caller in this process. An
// error that is rebuilt from its reason no longer matches. That is right for a membership change that has begun,
// because ErrNotLeader promises that the call had no effect.
type notLeaderError struct{ error }

// GRPCStatus returns the status of the wrapped error, so that gRPC sends that status to the client unchanged.
func (e notLeaderError) GRPCStatus() *status.Status { return status.Convert(e.error) }

func (e notLeaderError) Unwrap() []error { return []error{e.error, server.ErrNotLeader} }

// LeaderAddress returns the leader's client address according to a status, or an empty string if it is unknown.
func LeaderAddress(status *server.Status) string {
	for i := range status.Members {
		if status.Leader != (raft.Member{}) && status.Members[i].Member == status.Leader {
			return status.Members[i].ClientAddress
		}
	}
	return ""
}

// IsFinal reports whether another server's error has a reason that advises no retry, which is any reason without a
// [Description.RetryDelay]. That includes OUTCOME_UNKNOWN and TIMED_OUT. An error without a reason, such as a broken
// connection, is not final.
func IsFinal(err error) bool {
	reason, _ := errorinfo.Reason(err)
	return reason != "" && Describe(reason).RetryDelay == 0
}

// Answer encodes an error as the response to a request in a pipeline. The caller sets the response's number.
func Answer(err error) *api.Answer {
	// A status can always be encoded.
	encoded, _ := proto.Marshal(status.Convert(err).Proto())
	return &api.Answer{Response: &api.Answer_Error{Error: encoded}}
}
