package forwarding_test

import (
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/forwarding"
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
		fixtures.WithLeader1(t, 2, func(c *fixtures.Cluster) {
			c.Kill(1)
			fixtures.NewScriptedMember(c, 1, fixtures.AnsweringStatus(fixtures.StatusOfMember(1, 1, 1, 2), r.answer), grpc.MaxRecvMsgSize(limit))
			request := &api.PutRequest{Key: "key", Value: make([]byte, r.valueBytes)}
			_, err := forwarding.ForwardPut(c.Ctx, fixtures.ForwarderOf(c.Services[2]), memhosts.Address(1), request, forwarding.Member.Put)
			expect.Outcome(c, err, r.want, "")
		})
	}
}
