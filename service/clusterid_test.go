package service

import (
	"testing"

	"google.golang.org/grpc/metadata"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

func TestOnlyTheStatusIsServedToAClientOfAnotherCluster(t *testing.T) {
	WithCluster(t, 1, shortLog, func(c *VirtualCluster) {
		operator := api.NewClusterClient(c.Dial(1))
		for cluster, reason := range map[string]string{"0007": "", "0": "", "a": protocol.WrongCluster, "seven": protocol.BadRequest} {
			ctx := metadata.AppendToOutgoingContext(c.Ctx, protocol.ClusterMetadata, cluster)
			mustSucceed(c, errOf(operator.Status(ctx, &api.StatusRequest{})))
			expectOutcome(c, errOf(operator.Promote(ctx, &api.PromoteRequest{Id: 1})), reason, "")
			expectOutcome(c, firstBackupError(ctx, operator), reason, "")
		}
	})
}

func TestARequestIsRefusedIfAnyClusterThatItNamesIsAnother(t *testing.T) {
	WithCluster(t, 1, shortLog, func(c *VirtualCluster) {
		for _, first := range []string{"0", "7"} {
			ctx := metadata.AppendToOutgoingContext(c.Ctx, protocol.ClusterMetadata, first, protocol.ClusterMetadata, "a")
			expectOutcome(c, errOf(api.NewKeyValueClient(c.Dial(1)).Put(ctx, &api.PutRequest{Key: "key"})), protocol.WrongCluster, "")
		}
	})
}
