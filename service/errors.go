package service

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/protoadapt"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// A refusal describes a reason for which requests fail: a row of docs/errors.md.
type refusal struct {
	reason string        // of package protocol
	code   codes.Code    // of gRPC
	status int           // of HTTP
	retry  time.Duration // the pause before the same request may succeed; 0: it can't
	means  string
	wayOut string
}

const (
	soon  = 50 * time.Millisecond
	later = time.Second
)

// refusals are all reasons, in the order of docs/errors.md.
var refusals = []refusal{
	{protocol.NotLeader, codes.Unavailable, http.StatusServiceUnavailable, soon, "Another server leads.", "Ask the leader: the metadata `leader` and `address` have its ID and client address."},
	{protocol.NoLeader, codes.Unavailable, http.StatusServiceUnavailable, soon, "No leader is known: an election is in progress, or a majority is unreachable. Or the request is for a member that is unreachable.", "Try again, at any server."},
	{protocol.LeaderChanged, codes.Unavailable, http.StatusServiceUnavailable, soon, "The leader changed, and the request had no effect.", "Try again."},
	{protocol.Busy, codes.Unavailable, http.StatusServiceUnavailable, soon, "The server is overloaded, or its log is full until a snapshot is complete.", "Try again, with longer and longer pauses."},
	{protocol.LogFull, codes.ResourceExhausted, http.StatusInsufficientStorage, later, "The log is full until the next snapshot.", "Try again. If the error persists, check whether the disk is full."},
	{protocol.Stopped, codes.Unavailable, http.StatusServiceUnavailable, soon, "This server has stopped, or is stopping.", "Ask another server."},
	{protocol.NoCluster, codes.FailedPrecondition, http.StatusServiceUnavailable, 0, "This server belongs to no cluster yet.", "Create a cluster with `Bootstrap`, or add the server to one with `Join`."},
	{protocol.OutcomeUnknown, codes.Unknown, http.StatusGatewayTimeout, 0, "The command may have been applied, or may still be.", "With a session, send it again. Otherwise read the present state to find out."},
	{protocol.TimedOut, codes.DeadlineExceeded, http.StatusGatewayTimeout, 0, "The client's deadline passed, and the request had no effect.", "Allow more time."},
	{protocol.Cancelled, codes.Canceled, 499, 0, "The client cancelled the request, and it had no effect.", "None is needed."},
	{protocol.Restoring, codes.Unavailable, http.StatusServiceUnavailable, later, "The cluster was created for a backup, which is not fully restored yet.", "Try again. If `cluster restore` or `recover` was interrupted, run it again."},
	{protocol.QuotaExceeded, codes.ResourceExhausted, http.StatusInsufficientStorage, 0, "The write would make the store grow beyond its quota.", "Delete keys, or raise `quota-bytes`."},
	{protocol.WrongHost, codes.PermissionDenied, http.StatusForbidden, 0, "A plaintext loopback port does not serve this `Host`.", "Add the name to `hosts`."},
	{protocol.WrongMethod, codes.Unimplemented, http.StatusMethodNotAllowed, 0, "The path does not support this HTTP method.", "Use one from the header `Allow`."},
	{protocol.BadKey, codes.InvalidArgument, http.StatusBadRequest, 0, "Keys have 1 to 1,024 bytes of UTF-8.", "Choose another key."},
	{protocol.ValueTooLong, codes.InvalidArgument, http.StatusRequestEntityTooLarge, 0, "Values have at most 1,048,576 bytes, and so have the commands and questions of a program's own machine.", "Split the value over several keys."},
	{protocol.ResponseTooLong, codes.OutOfRange, http.StatusUnprocessableEntity, 0, "A program's own machine has applied the command, but its response has more than 8,192 bytes. Or its answer to a question has more than 1,048,576.", "Do not repeat the command. Read long results by questions, page by page."},
	{protocol.WrongMachine, codes.Unimplemented, http.StatusNotImplemented, 0, "The request is for the key-value store, and the server runs a program's own machine; or the reverse.", "Check the server's address."},
	{protocol.BadRequest, codes.InvalidArgument, http.StatusBadRequest, 0, "The request is invalid.", "The message says what is wrong."},
	{protocol.SessionEnded, codes.FailedPrecondition, http.StatusConflict, 0, "This cluster has no such session, or no longer. The command was not applied now, but may have been if it was sent before.", "Open another session."},
	{protocol.SessionOvertaken, codes.FailedPrecondition, http.StatusConflict, 0, "The session already has a later command. This one was not applied now, but may have been if it was sent before.", "Send a session's commands one at a time, with ascending numbers."},
	{protocol.Forgotten, codes.OutOfRange, http.StatusGone, 0, "The changes after that revision are no longer kept. Or the store has not reached that revision, or the revision belongs to another cluster, because of a restore or a new cluster.", "Read the keys again, and watch after the revision of that read. The metadata `oldest` have the first revision that is possible."},
	{protocol.TooSlow, codes.OutOfRange, http.StatusGone, 0, "The watcher was too slow, and the next change is no longer kept.", "As for `FORGOTTEN`."},
	{protocol.ChangePending, codes.Unavailable, http.StatusServiceUnavailable, soon, "Another membership change or leadership transfer is in progress.", "Try again."},
	{protocol.NotCaughtUp, codes.FailedPrecondition, http.StatusConflict, 0, "The learner lacks too much of the log to vote, and has been silent for half a minute.", "Check whether it runs, and whether the leader can reach its address."},
	{protocol.NoQuorum, codes.FailedPrecondition, http.StatusConflict, 0, "After the change, too few voters would answer: the cluster could commit nothing, not even a change back. Nothing was changed.", "Start the servers that the message names, or remove or replace them first."},
	{protocol.TooManyMembers, codes.FailedPrecondition, http.StatusConflict, 0, "A cluster has at most 16 members.", "Remove a member first."},
	{protocol.BadMembers, codes.InvalidArgument, http.StatusBadRequest, 0, "These members are invalid: for example, there is no voter, or a member is listed twice.", "The message says what is wrong."},
	{protocol.NoSuchMember, codes.NotFound, http.StatusNotFound, 0, "The cluster has no such member.", "`Status` lists the members."},
	{protocol.OtherCluster, codes.AlreadyExists, http.StatusConflict, 0, "This server already belongs to a cluster.", "Start it with an empty directory."},
	{protocol.WrongCluster, codes.FailedPrecondition, http.StatusMisdirectedRequest, 0, "The request is for another cluster than this server's. It had no effect.", "Ask a server of that cluster. If the cluster was replaced, read again: its revisions and sessions are invalid in the new one."},
	{protocol.SnapshotPending, codes.Unavailable, http.StatusServiceUnavailable, later, "A snapshot is being taken.", "Try again."},
	{protocol.BadBackup, codes.InvalidArgument, http.StatusBadRequest, 0, "The data is not a backup, is damaged, or is not the backup that the cluster was created for. Nothing was restored.", "Use another backup."},
	{protocol.NotUpgraded, codes.FailedPrecondition, http.StatusConflict, 0, "The upgrade can't be finalized: a member does not answer, or its program does not support the newest release of the others.", "Upgrade or start the server that the message names, or remove it."},
	{protocol.NotOperator, codes.PermissionDenied, http.StatusForbidden, 0, "Only operators may do that, and the client's certificate is not an operator's.", "Use an operator's certificate. The servers' setting `operators` lists their names."},
	{protocol.NotFound, codes.NotFound, http.StatusNotFound, 0, "There is no such key or path. Over gRPC, a missing key is an answer, not an error.", "None is needed."},
	{protocol.Mismatch, codes.FailedPrecondition, http.StatusPreconditionFailed, 0, "The key's item does not have the required revision. Over gRPC that is an answer, not an error.", "Read the key again, and decide anew."},
	{protocol.Internal, codes.Internal, http.StatusInternalServerError, 0, "An internal error.", "Please report it, with the server's log."},
}

// refusalFor returns the description of a reason.
func refusalFor(reason string) *refusal {
	for i := range refusals {
		if refusals[i].reason == reason {
			return &refusals[i]
		}
	}
	return &refusals[len(refusals)-1]
}

// refuse returns the error for a client. Metadata are pairs of names and values.
func refuse(reason, message string, metadata ...string) error {
	r := refusalFor(reason)
	info := &errdetails.ErrorInfo{Reason: reason, Domain: protocol.ErrorDomain}
	if len(metadata) > 0 {
		info.Metadata = map[string]string{}
		for i := 0; i < len(metadata); i += 2 {
			info.Metadata[metadata[i]] = metadata[i+1]
		}
	}
	details := []protoadapt.MessageV1{info}
	if r.retry > 0 {
		details = append(details, &errdetails.RetryInfo{RetryDelay: durationpb.New(r.retry)})
	}
	refused, err := status.New(r.code, message).WithDetails(details...)
	if err != nil {
		return status.Error(r.code, message)
	}
	return refused.Err()
}

// reasonByCode has the reasons for the codes with which the core refuses requests.
var reasonByCode = map[raft.Code]string{
	raft.NotLeader: protocol.NotLeader, raft.NoLeader: protocol.NoLeader, raft.NoRoom: protocol.LogFull, raft.TooMuchUncommitted: protocol.Busy,
	raft.TooLarge: protocol.ValueTooLong, raft.Transferring: protocol.ChangePending, raft.ChangePending: protocol.ChangePending,
	raft.TermNotCommitted: protocol.ChangePending, raft.NotCaughtUp: protocol.NotCaughtUp, raft.NoQuorum: protocol.NoQuorum, raft.NoSlot: protocol.TooManyMembers,
	raft.BadConfiguration: protocol.BadMembers, raft.NotVoter: protocol.NoSuchMember, raft.SnapshotPinned: protocol.SnapshotPending,
	raft.SnapshotPending: protocol.SnapshotPending, raft.EmptyStore: protocol.NoCluster, raft.NotEmpty: protocol.OtherCluster,
}

// clientError converts an error into one for clients, with a reason.
func clientError(err error) error {
	if err == nil {
		return nil // before the targets of errors.As are allocated
	}
	var refused *server.Error
	var key *kv.KeySizeError
	var value *kv.ValueSizeError
	var old *kv.ForgottenError
	switch {
	case errors.As(err, &refused):
		return clientErrorOfServer(refused)
	case errors.As(err, &key):
		return refuse(protocol.BadKey, err.Error())
	case errors.As(err, &value):
		return refuse(protocol.ValueTooLong, err.Error())
	case errors.As(err, &old):
		return refuse(protocol.Forgotten, err.Error(), "oldest", strconv.FormatUint(old.Oldest, 10))
	}
	if _, is := status.FromError(err); is { // of another server, for example
		return err
	}
	return refuse(protocol.Internal, err.Error())
}

func clientErrorOfServer(e *server.Error) error {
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
	case !known:
		reason = protocol.Internal
	}
	if e.Leader == 0 {
		return refuse(reason, e.Error())
	}
	return refuse(reason, e.Error(), "leader", fmt.Sprint(e.Leader), protocol.LeaderAddress, e.LeaderAddress)
}

// reasonOf returns the reason and the metadata of an error for clients. Other errors have none.
func reasonOf(err error) (string, map[string]string) {
	if err == nil {
		return "", nil
	}
	for _, detail := range status.Convert(err).Details() {
		if info, is := detail.(*errdetails.ErrorInfo); is && info.GetDomain() == protocol.ErrorDomain {
			return info.GetReason(), info.GetMetadata()
		}
	}
	return "", nil
}
