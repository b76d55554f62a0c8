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

// serveOrForward answers a request at this server or, if only the leader can, at the leader. It retries until the
// context ends, but only if the request has had no effect. If the log is full it retries once: if that does not
// help, the disks are full, too. It does not retry if there has been no leader for so long that a majority must have
// failed.
func serveOrForward[Q, A any](ctx context.Context, g *httpGateway, request Q, local func(context.Context, Q) (A, error),
	remote func(memberClient, context.Context, Q, ...grpc.CallOption) (A, error),
) (A, error) {
	for logFull := 0; ; {
		answer, err := local(ctx, request)
		switch reason, details := errorinfo.Reason(err); {
		case reason == protocol.Stopped:
			return answer, err
		case reason == protocol.NotLeader && details[protocol.LeaderAddress] != "":
			answer, err = forward(ctx, g, details[protocol.LeaderAddress], request, remote)
		}
		reason, _ := errorinfo.Reason(err)
		if reason == protocol.LogFull {
			logFull++
		}
		noMajority := reason == protocol.NoLeader && time.Since(*cmp.Or(g.host.bootstrappedAt.Load(), &g.started)) >= leaderSilenceMax && !g.host.hearsLeader(ctx)
		if err == nil || logFull == 2 || reason == protocol.Restoring || noMajority || errorReasonFor(reason).retryDelay == 0 || pause(ctx, errorReasonFor(reason).retryDelay) != nil {
			return answer, err
		}
	}
}

// forward sends a request to the leader.
func forward[Q, A any](ctx context.Context, g *httpGateway, leader string, request Q,
	remote func(memberClient, context.Context, Q, ...grpc.CallOption) (A, error),
) (answer A, err error) {
	connection, err := g.connections.connect(ctx, leader)
	if err != nil {
		return answer, err
	}
	leading, end := g.host.whileLeading(ctx, leader)
	defer end()
	member := memberClient{
		api.NewKeyValueClient(connection), api.NewMachineClient(connection),
		api.NewCoordinationClient(connection), api.NewLocksClient(connection),
	}
	if answer, err = remote(member, withTrace(leading), request); err == nil {
		return answer, nil
	}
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
