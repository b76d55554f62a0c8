package service

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

func withCustomMachines(t *testing.T, size int, test func(c *VirtualCluster)) {
	t.Helper()
	WithCluster(t, size, shortLogAnd(func(c *Config) { c.Machine = kv.New(1) }), test)
}

func applyAt(c *VirtualCluster, id raft.ID) error {
	return errOf(clusterServerOf(c, id).host.Apply(c.Ctx, &api.ApplyRequest{Command: []byte("a")}))
}

func TestNoCommandIsAcceptedAfterTheLastSnapshot(t *testing.T) {
	withCustomMachines(t, 1, func(c *VirtualCluster) {
		c.Services[1].saveCustomMachine(c.Ctx)
		expectOutcome(c, applyAt(c, 1), protocol.Stopped, "")
	})
}

func TestAnotherServerTakesCommandsWhileTheLeaderTakesItsLastSnapshot(t *testing.T) {
	withCustomMachines(t, 3, func(c *VirtualCluster) {
		closing := c.Leader()
		c.Services[closing].saveCustomMachine(c.Ctx)
		expectOutcome(c, applyAt(c, closing), protocol.NotLeader, "")
		mustSucceed(c, applyAt(c, c.Leader()))
	})
}

func TestServersThatAreClosedTogetherHaveAPendingCommandInTheirSnapshots(t *testing.T) {
	withCustomMachines(t, 3, func(c *VirtualCluster) {
		leader := c.Leader()
		mustSucceed(c, applyAt(c, leader))
		k := clusterServerOf(c, leader).host
		for range requestsMax { // holds the command back
			k.inProgress <- struct{}{}
		}
		applied := inBackground(func() error { return applyAt(c, leader) })
		var closing sync.WaitGroup
		for _, s := range c.Services {
			if s != nil {
				closing.Go(func() { s.saveCustomMachine(c.Ctx) })
			}
		}
		synctest.Wait()
		for range requestsMax {
			k.release()
		}
		mustSucceed(c, <-applied)
		closing.Wait()
		for id := raft.ID(1); id <= 3; id++ {
			if snapshot, command := c.Status(id).Snapshot, k.machine.(*customMachine).lastCommand.Load(); uint64(snapshot) < command {
				c.Errorf("the snapshot of server %d ends at %d, before command %d", id, snapshot, command)
			}
		}
	})
}

func TestClosingWithAnEndedContextWarnsThatItTakesNoSnapshot(t *testing.T) {
	var log strings.Builder
	s := &Service{cluster: &clusterServer{host: &host{machine: newCustomMachine(kv.New(1))}}, logger: slog.New(slog.NewTextHandler(&log, nil))}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if s.saveCustomMachine(ctx); !strings.Contains(log.String(), "may lack commands") {
		t.Errorf("the log is %q", log.String())
	}
}
