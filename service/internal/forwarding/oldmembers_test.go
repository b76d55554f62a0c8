package forwarding_test

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/forwarding"
)

func TestNoWriteIsForwardedToAnOldServerOfAnotherCluster(t *testing.T) {
	fixtures.WithLeader1(t, 2, func(c *fixtures.Cluster) {
		forwarder := fixtures.ForwarderOf(c.Services[2])
		put := func() error {
			return expect.ErrOf(forwarding.ForwardPut(c.Ctx, forwarder, memhosts.Address(1), &api.PutRequest{Key: "key"}, forwarding.Member.Put))
		}
		expect.Success(c, put()) // this check must not count for the next process at that address
		c.Kill(1)
		old := fixtures.NewScriptedMember(c, 1, fixtures.AnsweringStatus(&api.StatusResponse{Cluster: 8, Core: "core"}, nil))
		time.Sleep(time.Millisecond)
		expect.Outcome(c, put(), protocol.NoLeader, "a server of another cluster answers")
		forwarded := fixtures.ForwardedTo(c.Ctx, memhosts.Address(1))
		expect.Outcome(c, expect.ErrOf(api.NewKeyValueClient(c.Dial(2)).Put(forwarded, &api.PutRequest{Key: "key"})),
			protocol.NoLeader, "another cluster")
		expect.Outcome(c, expect.ErrOf(api.NewClusterClient(c.Dial(2)).Add(forwarded, &api.AddRequest{})), protocol.NoLeader, "another cluster")
		expect.Outcome(c, expect.ErrOf(api.NewClusterClient(c.Dial(2)).Remove(forwarded, &api.RemoveRequest{})),
			protocol.NoLeader, "another cluster")
		upload, err := api.NewClusterClient(c.Dial(2)).Restore(forwarded)
		expect.Success(c, err)
		expect.Outcome(c, expect.ErrOf(upload.CloseAndRecv()), protocol.NoLeader, "another cluster")

		old.SetScript(fixtures.AnsweringStatus(&api.StatusResponse{Cluster: 7, Core: "core"}, nil))
		expect.Success(c, put())
		expect.Success(c, put())
		if requests, _ := old.Received(); requests["Put"] != 2 || requests["Status"] != 6 {
			c.Errorf("the server has got %v", requests)
		}
	})
}
