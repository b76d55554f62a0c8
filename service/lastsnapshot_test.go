package service_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/samples"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

func withCustomMachines(t *testing.T, size int, test func(c *fixtures.Cluster)) {
	t.Helper()
	fixtures.WithCluster(t, size, fixtures.ShortLogAnd(func(c *service.Config) { c.Machine = kv.New(1) }), test)
}

func applyAt(c *fixtures.Cluster, id raft.ID) error {
	return expect.ErrOf(fixtures.RequestsOf(c.Services[id]).Apply(c.Ctx, &api.ApplyRequest{Command: []byte("a")}))
}

func TestNoCommandIsAcceptedAfterTheLastSnapshot(t *testing.T) {
	withCustomMachines(t, 1, func(c *fixtures.Cluster) {
		c.Services[1].SaveCustomMachine(c.Ctx)
		expect.Outcome(c, applyAt(c, 1), protocol.Stopped, "")
	})
}

func TestAnotherServerTakesCommandsWhileTheLeaderTakesItsLastSnapshot(t *testing.T) {
	withCustomMachines(t, 3, func(c *fixtures.Cluster) {
		closing := c.Leader()
		c.Services[closing].SaveCustomMachine(c.Ctx)
		expect.Outcome(c, applyAt(c, closing), protocol.NotLeader, "")
		expect.Success(c, applyAt(c, c.Leader()))
	})
}

func TestServersThatAreClosedTogetherHaveAPendingCommandInTheirSnapshots(t *testing.T) {
	withCustomMachines(t, 3, func(c *fixtures.Cluster) {
		leader := c.Leader()
		expect.Success(c, applyAt(c, leader))
		// A follower whose snapshot took no time could be done before the command has reached its log.
		for id := range c.Services {
			slowSyncs(time.Millisecond)(c, id)
		}
		release := make(chan struct{})
		held := samples.DelayingContext{Context: c.Ctx, Delay: func() { <-release }} // The command waits after its admission.
		applied := fixtures.InBackground(func() error {
			return expect.ErrOf(fixtures.RequestsOf(c.Services[leader]).Apply(held, &api.ApplyRequest{Command: []byte("a")}))
		})
		var closing sync.WaitGroup
		for _, s := range c.Services {
			if s != nil {
				closing.Go(func() { s.SaveCustomMachine(c.Ctx) })
			}
		}
		synctest.Wait()
		close(release)
		expect.Success(c, <-applied)
		closing.Wait()
		for id := raft.ID(1); id <= 3; id++ {
			if snapshot, command := c.Status(id).Snapshot, fixtures.CustomOf(c.Services[leader]).LastCommand(); snapshot < command {
				c.Errorf("the snapshot of server %d ends at %d, before command %d", id, snapshot, command)
			}
		}
	})
}
