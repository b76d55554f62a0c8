package service_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

func TestAWriteAtAFollowerSurvivesAPartitionAndARestart(t *testing.T) {
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		old := c.Leader()
		request, _ := http.NewRequestWithContext(c.Ctx, http.MethodPut, "http://"+memhosts.Address(c.Follower())+"/v1/keys/k", strings.NewReader("v"))
		response, err := c.HTTP(nil).Do(request)
		if err != nil || response.StatusCode >= 300 {
			c.Fatal(response, err)
		}
		response.Body.Close()
		c.Isolate(old)
		c.Until("another leader", func() bool { return c.Leader() != old })
		c.Restart(old)
		c.Network.Heal()
		c.Until("the former leader follows", func() bool { s := c.Status(old); return s.Role == raft.Follower && s.Leader.ID != 0 })
		got, err := api.NewKeyValueClient(c.Dial(c.Leader())).Get(c.Ctx, &api.GetRequest{Key: "k"})
		if err != nil || !strings.Contains(got.String(), `"v"`) {
			c.Fatal(got, err)
		}
	})
}
