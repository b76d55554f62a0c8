package service

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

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
	if reason, _ := errorinfo.Reason(err); reason == protocol.WrongCluster {
		return answer, refuse(protocol.NoLeader, fmt.Sprintf("the leader's client address is %s, but a server of another cluster answers there: %s", leader, status.Convert(err).Message()))
	}
	return answer, forwardingError(leading, err)
}
