package service

import (
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/protocol"
)

func TestAForwardedWriteCountsAsRefusedOnlyIfTheLeaderCannotHaveReadIt(t *testing.T) {
	const limit = 100
	for _, r := range []struct {
		valueBytes int
		answer     error
		want       string
	}{
		{0, status.Error(codes.Unimplemented, "unknown method"), protocol.NotUpgraded},
		{limit, nil, protocol.ValueTooLong},
		// The length is that of the answer, so the write was carried out.
		{0, status.Error(codes.ResourceExhausted, "larger than max (200 vs. 100)"), protocol.OutcomeUnknown},
	} {
		withLeader1(t, 2, func(c *VirtualCluster) {
			c.Kill(1)
			newScriptedMember(c, 1, answeringStatus(statusOfMember(1, 1, 1, 2), r.answer), grpc.MaxRecvMsgSize(limit))
			request := &api.PutRequest{Key: "key", Value: make([]byte, r.valueBytes)}
			_, err := forward(c.Ctx, c.Services[2].gateway, memhosts.Address(1), request, memberClient.Put)
			expectOutcome(c, err, r.want, "")
		})
	}
}
