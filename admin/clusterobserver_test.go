package admin

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
)

func startInMemory(t *testing.T) *memcluster.Cluster[*service.Service] {
	t.Helper()
	c := memcluster.New(t, 3, func(_ raft.ID, clients net.Listener, own server.Config) (*service.Service, error) {
		return service.New(&service.Config{Listener: clients, Server: own})
	})
	c.Start()
	c.Bootstrap(memcluster.ID)
	return c
}

func TestAServerThatWasFrozenShowsNeitherItsOldVerdictNorTheTimeoutsOfItsPause(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := startInMemory(t)
		leader, isFrozen := c.Services[c.Leader()], false
		observer := &clusterObserver{config: &Config{Server: leader.Server()}}
		observer.config.StatusAt = func(ctx context.Context, address string) (*api.StatusResponse, error) {
			if isFrozen && address != "" {
				time.Sleep(26 * time.Second)
			}
			return leader.StatusAt(ctx, address)
		}
		observe := func() (*clusterHealth, []historyPeriod) {
			observer.observe(c.Ctx)
			ctx, cancel := context.WithTimeout(c.Ctx, time.Second)
			defer cancel()
			return observer.latest(ctx)
		}
		time.Sleep(time.Minute) // The servers learn each other's client addresses.
		observe()
		isFrozen = true
		if got, _ := observe(); got != nil {
			t.Errorf("just after the pause: got %q, want no verdict", got.Summary)
		}
		isFrozen = false
		resumed := time.Now()
		got, history := observe()
		for _, period := range history {
			if period.Level != clusterview.Healthy {
				t.Errorf("got the warning %q, want none", period.Summary)
			}
		}
		if first := got.Servers[0]; first.Since.Before(resumed) || !first.Earlier {
			t.Errorf("got a state since %v (or earlier: %t), want since %v or earlier", first.Since, first.Earlier, resumed)
		}
	})
}

func TestABrokenLinkLowersTheSpareVotersOnlyUntilItHeals(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := startInMemory(t)
		id := c.Leader()
		leader := c.Services[id]
		observer := &clusterObserver{config: &Config{Server: leader.Server(), StatusAt: leader.StatusAt}}
		expectSpare := func(when string, want float64) {
			time.Sleep(time.Minute) // The servers notice the state of their links.
			observer.observe(c.Ctx)
			r := &scrape{Metrics: new(server.Metrics), observer: observer}
			r.Role, r.SpareVoters = raft.Leader, 1 // The leader's own links are never cut.
			if got := exposedSpareVoters(r); got != want {
				t.Errorf("%s: got %v spare voters, want %v", when, got, want)
			}
		}
		c.Cut(id%3+1, (id+1)%3+1)
		expectSpare("without a link between the followers", 0)
		c.Network.Heal()
		expectSpare("after the link has healed", 1)
	})
}
