package forwarding

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/guard"
	"github.com/driftless-raft/driftless/service/internal/poll"
	"github.com/driftless-raft/driftless/service/internal/requests"
	"github.com/driftless-raft/driftless/service/internal/tracing"
)

// A Member has the gRPC clients for the data services of another member. Its method expressions, such as Member.Put,
// are the remote functions that [Serve] takes.
type Member struct {
	api.KeyValueClient
	api.MachineClient
	api.CoordinationClient
	api.LocksClient
}

// Serve serves a request at this server or, if only the leader can serve it, at the leader. It first checks the request
// against the context's [guard.Permit]. Each attempt calls local, and then calls remote if local has refused the
// request and named the leader. Failed attempts are repeated as [Forwarder.Retry] describes.
func Serve[Q proto.Message, A any](ctx context.Context, f *Forwarder, request Q,
	local func(context.Context, Q) (A, error),
	remote func(Member, context.Context, Q, ...grpc.CallOption) (A, error),
) (answer A, _ error) {
	if err := guard.PermitOf(ctx).Allow(request); err != nil {
		return answer, err
	}
	err := f.Retry(ctx, isRepeatable(request), func() (isForwarded bool, err error) {
		answer, err = local(ctx, request)
		reason, details := errorinfo.Reason(err)
		isForwarded = reason == protocol.NotLeader && details[protocol.LeaderAddress] != ""
		if isForwarded {
			answer, err = forward(ctx, f, details[protocol.LeaderAddress], request, remote)
		}
		return isForwarded, err
	})
	return answer, guard.PermitOf(ctx).Outcome(err)
}

// isRepeatable reports whether a request may be sent again while its outcome is unknown.
func isRepeatable(request any) bool {
	switch r := request.(type) {
	case *api.OpenSessionRequest, *api.GetRequest, *api.RangeRequest:
		return true
	case interface{ GetSession() *api.Session }:
		return r.GetSession() != nil
	}
	return false
}

// Retry calls attempt until it succeeds, it fails in a way that is not worth retrying, or the context ends. Between
// attempts it waits for the retry delay of the error's reason, or until the leader changes. These cases are special:
//
//   - An attempt with an unknown outcome is repeated only if isRepeatable is set. If the request fails in the end, Retry
//     returns the unknown outcome instead of a later refusal, because the earlier attempt may have had an effect.
//     The exception is [protocol.ResponseTooLong], which settles the outcome.
//   - A full log is retried once. If that does not help, the disks are full too.
//   - A missing leader is not retried once it has been missing for so long that a majority must have failed.
//   - A restore in progress is not retried.
//   - A server that is stopping is retried only if it is the leader to which the attempt was forwarded.
func (f *Forwarder) Retry(ctx context.Context, isRepeatable bool, attempt func() (isForwarded bool, _ error)) error {
	// unknown is the error of the last attempt that may have had an effect.
	var unknown error
	for logFull := 0; ; {
		_, changed := f.Leader()
		isForwarded, err := attempt()
		reason, _ := errorinfo.Reason(err)
		delay := apierror.Describe(reason).RetryDelay
		switch {
		case err == nil || reason == protocol.ResponseTooLong:
			return err
		case reason == protocol.OutcomeUnknown && isRepeatable:
			unknown, delay = err, apierror.ShortRetryDelay
		case reason == protocol.LogFull:
			logFull++
		}
		isFinal := delay == 0 || logFull == 2 || reason == protocol.Restoring || reason == protocol.Stopped && !isForwarded
		if isFinal || reason == protocol.NoLeader && f.lacksMajority(ctx) || !poll.AwaitChange(ctx, changed, delay) {
			return cmp.Or(unknown, err)
		}
	}
}

// electionMax is how long a request waits for an election after this server has lost its leader.
const electionMax = 3 * time.Second

// lacksMajority reports whether there has been no leader for longer than any election takes.
func (f *Forwarder) lacksMajority(ctx context.Context) bool {
	if time.Since(f.Begun()) < requests.LeaderSilenceMax || f.Requests.HearsLeader(ctx) {
		return false
	}
	leader, _ := f.Leader()
	return time.Since(leader.Since) >= electionMax
}

// forward sends a request to the leader once. If another server becomes the leader meanwhile, a request that can be
// repeated is given up at once, and any other request after [formerLeaderTimeout].
func forward[Q, A any](ctx context.Context, f *Forwarder, leader string, request Q,
	remote func(Member, context.Context, Q, ...grpc.CallOption) (A, error),
) (answer A, err error) {
	leading, end := whileLeading(ctx, f.Leader, leader, 0)
	defer end()
	connection, err := f.Connections.connect(leading, leader)
	if err != nil {
		return answer, err
	}
	_, isCommand := any(request).(*api.ApplyRequest)
	// A session does not keep a long response, so a repetition of the command could not return that response.
	mayBeLong := isCommand && f.Requests.Limits().Response() > protocol.ResponseBytesMax
	if !isRepeatable(request) || mayBeLong {
		leading, end = whileLeading(ctx, f.Leader, leader, formerLeaderTimeout)
		defer end()
	}
	member := Member{
		api.NewKeyValueClient(connection), api.NewMachineClient(connection),
		api.NewCoordinationClient(connection), api.NewLocksClient(connection),
	}
	answer, err = remote(member, tracing.Outgoing(leading), request)
	if err == nil {
		return answer, nil
	}
	f.Connections.noteMisdirected(leader, err)
	// An error without a reason is not the leader's response, so the open connection may have been cut.
	if reason, _ := errorinfo.Reason(err); reason == "" {
		f.Connections.doubt(leader)
	}
	if reason, _ := errorinfo.Reason(err); reason == "" && status.Code(err) == codes.Unimplemented {
		return answer, apierror.New(protocol.NotUpgraded, "the leader's binary is too old for this request")
	}
	if reason, _ := errorinfo.Reason(err); reason == "" && isTooLongToReceive(err, request) {
		return answer, apierror.New(protocol.ValueTooLong, "the leader has a lower limit: give all servers the same settings")
	}
	if reason, _ := errorinfo.Reason(err); reason == protocol.WrongCluster {
		return answer, apierror.New(protocol.NoLeader,
			fmt.Sprintf("the leader's client address is %s, but a server of another cluster answers there: %s", leader,
				status.Convert(err).Message()))
	}
	return answer, forwardingError(leading, err)
}

// isTooLongToReceive reports whether gRPC has refused a request because of its length. gRPC uses the same code for a
// response that is too long, whose request was carried out. Only the size in the message tells the two cases apart.
func isTooLongToReceive(err error, request any) bool {
	message, is := request.(proto.Message)
	return is && status.Code(err) == codes.ResourceExhausted &&
		strings.Contains(err.Error(), fmt.Sprintf("(%d vs.", proto.Size(message)))
}
