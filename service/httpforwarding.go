package service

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
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// A memberClient calls the services of another member.
type memberClient struct {
	api.KeyValueClient
	api.MachineClient
	api.CoordinationClient
	api.LocksClient
}

// serveOrForward answers a request at this server or, if only the leader can, at the leader.
func serveOrForward[Q proto.Message, A any](ctx context.Context, g *httpGateway, request Q,
	local func(context.Context, Q) (A, error),
	remote func(memberClient, context.Context, Q, ...grpc.CallOption) (A, error),
) (answer A, _ error) {
	if err := permitOf(ctx).allow(request); err != nil {
		return answer, err
	}
	err := g.retry(ctx, isRepeatable(request), func() (isForwarded bool, err error) {
		answer, err = local(ctx, request)
		reason, details := errorinfo.Reason(err)
		if isForwarded = reason == protocol.NotLeader && details[protocol.LeaderAddress] != ""; isForwarded {
			answer, err = forward(ctx, g, details[protocol.LeaderAddress], request, remote)
		}
		return isForwarded, err
	})
	return answer, permitOf(ctx).outcome(err)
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

// retry makes attempts until the context ends, and one at once when the leader changes. If the log is full it retries
// once: if that does not help, the disks are full, too. It does not retry if there has been no leader for so long that a
// majority must have failed.
func (g *httpGateway) retry(ctx context.Context, isRepeatable bool, attempt func() (isForwarded bool, _ error)) error {
	var unknown error // of an attempt that may have had an effect
	for logFull := 0; ; {
		_, changed := g.host.owned.Leader()
		isForwarded, err := attempt()
		reason, _ := errorinfo.Reason(err)
		delay := errorReasonFor(reason).retryDelay
		switch {
		case err == nil || reason == protocol.ResponseTooLong:
			return err
		case reason == protocol.OutcomeUnknown && isRepeatable:
			unknown, delay = err, shortRetryDelay
		case reason == protocol.LogFull:
			logFull++
		}
		isFinal := delay == 0 || logFull == 2 || reason == protocol.Restoring || reason == protocol.Stopped && !isForwarded
		if isFinal || reason == protocol.NoLeader && g.lacksMajority(ctx) || !awaitChange(ctx, changed, delay) {
			return cmp.Or(unknown, err)
		}
	}
}

// electionMax is for how long a request waits after this server has given up its leader.
const electionMax = 3 * time.Second

// lacksMajority reports whether there has been no leader for longer than any election takes.
func (g *httpGateway) lacksMajority(ctx context.Context) bool {
	begun := *cmp.Or(g.host.bootstrappedAt.Load(), &g.started)
	if time.Since(begun) < leaderSilenceMax || g.host.hearsLeader(ctx) {
		return false
	}
	leader, _ := g.host.owned.Leader()
	return time.Since(leader.Since) >= electionMax
}

// forward sends a request to the leader.
func forward[Q, A any](ctx context.Context, g *httpGateway, leader string, request Q,
	remote func(memberClient, context.Context, Q, ...grpc.CallOption) (A, error),
) (answer A, err error) {
	leading, end := whileLeading(ctx, g.host.owned.Leader, leader, 0)
	defer end()
	connection, err := g.connections.connect(leading, leader)
	if err != nil {
		return answer, err
	}
	_, isCommand := any(request).(*api.ApplyRequest)
	mayBeLong := isCommand && g.host.limits.response() > protocol.ResponseBytesMax // No session keeps such a response.
	if !isRepeatable(request) || mayBeLong {
		leading, end = whileLeading(ctx, g.host.owned.Leader, leader, formerLeaderTimeout)
		defer end()
	}
	member := memberClient{
		api.NewKeyValueClient(connection), api.NewMachineClient(connection),
		api.NewCoordinationClient(connection), api.NewLocksClient(connection),
	}
	if answer, err = remote(member, withTrace(leading), request); err == nil {
		return answer, nil
	}
	g.host.noteMisdirected(leader, err)
	if reason, _ := errorinfo.Reason(err); reason == "" && status.Code(err) == codes.Unimplemented {
		return answer, refuse(protocol.NotUpgraded, "the leader's program is too old for this request")
	}
	if reason, _ := errorinfo.Reason(err); reason == "" && isTooLongToReceive(err, request) {
		return answer, refuse(protocol.ValueTooLong, "the leader has a lower limit: give all servers the same settings")
	}
	if reason, _ := errorinfo.Reason(err); reason == protocol.WrongCluster {
		return answer, refuse(protocol.NoLeader, fmt.Sprintf("the leader's client address is %s, but a server of another cluster answers there: %s", leader, status.Convert(err).Message()))
	}
	return answer, forwardingError(leading, err)
}

// isTooLongToReceive reports whether gRPC has refused a request for its length. It has the same code for an answer, whose
// request was carried out.
func isTooLongToReceive(err error, request any) bool {
	message, is := request.(proto.Message)
	return is && status.Code(err) == codes.ResourceExhausted &&
		strings.Contains(err.Error(), fmt.Sprintf("(%d vs.", proto.Size(message)))
}
