package forwarding_test

import (
	"testing"

	"google.golang.org/grpc/metadata"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

func TestOnlyTheStatusIsServedToAClientOfAnotherCluster(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		operator := api.NewClusterClient(c.Dial(1))
		for cluster, reason := range map[string]string{"0007": "", "0": "", "a": protocol.WrongCluster, "seven": protocol.BadRequest} {
			ctx := metadata.AppendToOutgoingContext(c.Ctx, protocol.ClusterMetadata, cluster)
			expect.Success(c, expect.ErrOf(operator.Status(ctx, &api.StatusRequest{})))
			expect.Outcome(c, expect.ErrOf(operator.Promote(ctx, &api.PromoteRequest{Id: 1})), reason, "")
			expect.Outcome(c, firstBackupError(ctx, operator), reason, "")
		}
	})
}

func TestARequestIsRefusedIfAnyClusterThatItNamesIsAnother(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		for _, first := range []string{"0", "7"} {
			ctx := metadata.AppendToOutgoingContext(c.Ctx, protocol.ClusterMetadata, first, protocol.ClusterMetadata, "a")
			expect.Outcome(c, expect.ErrOf(api.NewKeyValueClient(c.Dial(1)).Put(ctx, &api.PutRequest{Key: "key"})), protocol.WrongCluster, "")
		}
	})
}
