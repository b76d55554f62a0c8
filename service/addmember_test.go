package service_test

import (
	"sync"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

func TestOfTwoServersThatJoinWithTheSameIDOneIsRefused(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		through := c.Services[c.Leader()].Address()
		var tasks sync.WaitGroup
		joined, refused := make([]*api.JoinResponse, 2), make([]error, 2)
		for i := range joined {
			joining := newServer(c, raft.ID(4+i))
			tasks.Go(func() {
				joined[i], refused[i] = joining.Join(c.Ctx, &api.JoinRequest{Through: through, Id: 4})
			})
		}
		tasks.Wait()
		if (refused[0] == nil) == (refused[1] == nil) {
			c.Fatalf("exactly one should join: %v", refused)
		}
		winner := 0
		if refused[0] == nil {
			refused[0] = refused[1]
		} else {
			winner = 1
		}
		if reasonIn(refused[0]) != "BAD_MEMBERS" {
			c.Error(refused[0])
		}
		status, err := api.NewClusterClient(c.Dial(c.Leader())).Status(c.Ctx, &api.StatusRequest{})
		if err != nil {
			c.Fatal(err)
		}
		for _, m := range status.GetMembers() {
			if m.GetId() == 4 && (m.GetIncarnation() != joined[winner].GetIncarnation() || m.GetAddress() != c.Services[raft.ID(4+winner)].Server().Address()) {
				c.Errorf("server 4 is %v, and incarnation %d has joined", m, joined[winner].GetIncarnation())
			}
		}
	})
}

func TestAServerWithoutAConfigurationReportsItsVersion(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		fixtures.StartWith(c, 4, func(config *service.Config) { config.Server.Version = "v9.8.7" })
		if status, err := api.NewClusterClient(c.Dial(4)).Status(c.Ctx, &api.StatusRequest{}); status.GetVersion() != "v9.8.7" {
			c.Errorf("%v, %v", status, err)
		}
	})
}

func TestLeadershipIsTransferredToTheRequestedServer(t *testing.T) {
	t.Parallel()
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		others := []uint32{}
		for id := range c.Services {
			if id != c.Leader() {
				others = append(others, uint32(id))
			}
		}
		var tasks sync.WaitGroup
		leader := api.NewClusterClient(c.Dial(c.Leader()))
		for _, to := range others {
			tasks.Go(func() {
				done, err := leader.Transfer(c.Ctx, &api.TransferRequest{To: to})
				// The second request may arrive during the election that the first one has caused.
				if reason := reasonIn(err); err == nil && done.GetLeader() != to || err != nil && reason != "NOT_LEADER" && reason != "NO_LEADER" {
					c.Errorf("instead of server %d: %v, %v", to, done, err)
				}
			})
		}
		tasks.Wait()
	})
}
