package admin

import (
	"net"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
)

func TestABrokenLinkLowersTheSpareVotersOnlyUntilItHeals(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := memcluster.New(t, 3, func(_ raft.ID, clients net.Listener, own server.Config) (*service.Service, error) {
			return service.New(&service.Config{Listener: clients, Server: own})
		})
		c.Start()
		c.Bootstrap(memcluster.ID)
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
