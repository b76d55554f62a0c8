package service_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/ledger"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine"
)

// withLedgers runs a test with three databases, which outlast a restart.
func withLedgers(t *testing.T, test func(c *fixtures.Cluster, ledgers map[raft.ID]*ledger.Ledger)) {
	t.Helper()
	ledgers := map[raft.ID]*ledger.Ledger{1: {}, 2: {}, 3: {}}
	fixtures.WithCluster(t, 3, func(id raft.ID, c *service.Config) {
		fixtures.ShortLog(id, c)
		c.Machine = statemachine.Adapt(ledgers[id])
	}, func(c *fixtures.Cluster) { test(c, ledgers) })
}

func expectCommitted(c *fixtures.Cluster, id raft.ID, of *ledger.Ledger, want int) {
	c.Helper()
	if err := c.Services[id].Barrier(c.Ctx); err != nil || of.Count() != want {
		c.Errorf("server %d: got %d commands and %v, want %d", id, of.Count(), err, want)
	}
}

func TestAFollowerAppliesOnceThoughTheLeadersAnswerIsLost(t *testing.T) {
	withLedgers(t, func(c *fixtures.Cluster, ledgers map[raft.ID]*ledger.Ledger) {
		leader, follower := c.Leader(), c.Follower()
		expect.Success(c, expect.ErrOf(c.Services[follower].Apply(c.Ctx, nil)))
		c.Network.Impair(memhosts.Host(leader), memhosts.Host(follower), memnet.Impairment{Cut: true})
		applied := fixtures.InBackground(func() error { return expect.ErrOf(c.Services[follower].Apply(c.Ctx, nil)) })
		c.Until("the second command", func() bool { return ledgers[leader].Count() == 2 })
		c.Kill(leader)
		expect.Success(c, <-applied)
		expectCommitted(c, follower, ledgers[follower], 2)
	})
}

func TestABarrierAfterARestartOfAllWaitsForTheReplayedLog(t *testing.T) {
	withLedgers(t, func(c *fixtures.Cluster, ledgers map[raft.ID]*ledger.Ledger) {
		expect.Success(c, expect.ErrOf(c.Services[1].Apply(c.Ctx, nil)))
		for id := range ledgers {
			c.Kill(id)
			ledgers[id] = new(ledger.Ledger)
		}
		c.Start()
		expectCommitted(c, 2, ledgers[2], 1)
	})
}

func TestApplyTellsWhetherAFailedCommandMayBeApplied(t *testing.T) {
	withLedgers(t, func(c *fixtures.Cluster, _ map[raft.ID]*ledger.Ledger) {
		s := c.Services[c.Leader()]
		expect.Success(c, expect.ErrOf(s.Apply(c.Ctx, nil)))
		c.Isolate(c.Leader())
		for _, want := range []bool{true, false} { // The second finds no leader.
			// A deadline at the very instant of an attempt would rightly leave its outcome unknown.
			_, err := s.Apply(fixtures.WithTimeout(c, 20*time.Second+time.Microsecond), nil)
			if got, is := errors.AsType[*server.Error](err); !is || got.Unknown != want || !errors.Is(err, context.DeadlineExceeded) {
				c.Errorf("got %v, want a deadline with Unknown %t", err, want)
			}
		}
	})
}

func TestRemovingTheLeaderUnderWritesLosesNone(t *testing.T) {
	withLedgers(t, func(c *fixtures.Cluster, ledgers map[raft.ID]*ledger.Ledger) {
		leader, follower, written := c.Leader(), c.Follower(), 0
		removed := fixtures.InBackground(func() error { return c.Services[leader].Server().Remove(c.Ctx, leader) })
		for ; len(removed) == 0; written++ {
			expect.Success(c, expect.ErrOf(c.Services[follower].Apply(c.Ctx, nil)))
			time.Sleep(20 * time.Millisecond)
		}
		expect.Success(c, <-removed)
		delete(ledgers, leader)
		for id, l := range ledgers {
			expectCommitted(c, id, l, written)
		}
	})
}

func TestRemoveRefusesToLeaveAClusterWithoutAMajority(t *testing.T) {
	fixtures.WithLeader1(t, 3, func(c *fixtures.Cluster) {
		c.Kill(2)
		err := c.Services[1].Server().Remove(c.Ctx, 3)
		if got, is := errors.AsType[*server.Error](err); !is || got.Code != raft.NoQuorum {
			c.Errorf("got %v, want %v", err, raft.NoQuorum)
		}
	})
}
