package service

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/protocol"
)

func TestNoWriteIsForwardedToAnOldServerOfAnotherCluster(t *testing.T) {
	withLeader1(t, 2, func(c *VirtualCluster) {
		gateway := &httpGateway{host: clusterServerOf(c, 2).host, connections: clusterServerOf(c, 2).connections}
		put := func() error {
			return errOf(forward(c.Ctx, gateway, memhosts.Address(1), &api.PutRequest{Key: "key"}, memberClient.Put))
		}
		mustSucceed(c, put()) // this check must not count for the next process at that address
		c.Kill(1)
		old := newScriptedMember(c, 1, answeringStatus(&api.StatusResponse{Cluster: 8, Core: "core"}, nil))
		time.Sleep(time.Millisecond)
		expectOutcome(c, put(), protocol.NoLeader, "a server of another cluster answers")
		forwarded := forwardedTo(c.Ctx, memhosts.Address(1))
		expectOutcome(c, errOf(api.NewKeyValueClient(c.Dial(2)).Put(forwarded, &api.PutRequest{Key: "key"})), protocol.NoLeader, "another cluster")
		expectOutcome(c, errOf(api.NewClusterClient(c.Dial(2)).Add(forwarded, &api.AddRequest{})), protocol.NoLeader, "another cluster")
		expectOutcome(c, errOf(api.NewClusterClient(c.Dial(2)).Remove(forwarded, &api.RemoveRequest{})), protocol.NoLeader, "another cluster")
		upload, err := api.NewClusterClient(c.Dial(2)).Restore(forwarded)
		mustSucceed(c, err)
		expectOutcome(c, errOf(upload.CloseAndRecv()), protocol.NoLeader, "another cluster")

		old.setScript(answeringStatus(&api.StatusResponse{Cluster: 7, Core: "core"}, nil))
		mustSucceed(c, put())
		mustSucceed(c, put())
		if requests, _ := old.received(); requests["Put"] != 2 || requests["Status"] != 6 {
			c.Errorf("the server has got %v", requests)
		}
	})
}
