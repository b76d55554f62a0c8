package service_test

import (
	"sync"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/servicetest"
	"github.com/driftless-raft/driftless/storage/wal"
)

func TestOfTwoServersThatJoinWithTheSameIDOneIsRefused(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	c := cluster{servicetest.StartCluster(t, nil, nil)}
	through := c.Services[c.Leader()].Address()
	var tasks sync.WaitGroup
	joined, refused := make([]*api.JoinResponse, 2), make([]error, 2)
	for i := range joined {
		newServer := c.unknownServer(raft.ID(4 + i))
		tasks.Go(func() {
			joined[i], refused[i] = newServer.Join(t.Context(), &api.JoinRequest{Through: through, Id: 4})
		})
	}
	tasks.Wait()
	if (refused[0] == nil) == (refused[1] == nil) {
		t.Fatalf("exactly one should join: %v", refused)
	}
	winner := 0
	if refused[0] == nil {
		refused[0] = refused[1]
	} else {
		winner = 1
	}
	if reasonIn(refused[0]) != "BAD_MEMBERS" {
		t.Error(refused[0])
	}
	status, err := api.NewClusterClient(c.Dial(c.Leader())).Status(t.Context(), &api.StatusRequest{})
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range status.GetMembers() {
		if m.GetId() == 4 && (m.GetIncarnation() != joined[winner].GetIncarnation() || m.GetAddress() != c.Services[raft.ID(4+winner)].Server().Address()) {
			t.Errorf("server 4 is %v, and incarnation %d has joined", m, joined[winner].GetIncarnation())
		}
	}
}

// unknownServer starts a server whose address the others don't know.
func (c cluster) unknownServer(id raft.ID) api.ClusterClient {
	c.Helper()
	c.Start(id, service.Config{Server: server.Config{
		Directory: c.TempDir(), Address: "127.0.0.1:0", Storage: wal.Options{SegmentBytes: 1 << 22}, ElectionTimeout: servicetest.ElectionTimeout,
	}})
	return api.NewClusterClient(c.Dial(id))
}

func TestAServerWithoutAConfigurationReportsItsVersion(t *testing.T) {
	t.Parallel()
	c := cluster{servicetest.StartCluster(t, nil, nil)}
	c.Start(4, service.Config{Server: server.Config{
		Directory: c.TempDir(), Address: "127.0.0.1:0", Storage: wal.Options{SegmentBytes: 1 << 22}, Version: "v9.8.7",
	}})
	if status, err := api.NewClusterClient(c.Dial(4)).Status(t.Context(), &api.StatusRequest{}); status.GetVersion() != "v9.8.7" {
		t.Errorf("%v, %v", status, err)
	}
}

func TestLeadershipIsTransferredToTheRequestedServer(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	c := cluster{servicetest.StartCluster(t, nil, nil)}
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
			done, err := leader.Transfer(t.Context(), &api.TransferRequest{To: to})
			// The second request may arrive during the election that the first one has caused.
			if reason := reasonIn(err); err == nil && done.GetLeader() != to || err != nil && reason != "NOT_LEADER" && reason != "NO_LEADER" {
				t.Errorf("instead of server %d: %v, %v", to, done, err)
			}
		})
	}
	tasks.Wait()
}
