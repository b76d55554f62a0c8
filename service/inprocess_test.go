package service

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/ledger"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine"
)

// withLedgers runs a test with three databases, which outlast a restart.
func withLedgers(t *testing.T, test func(c *VirtualCluster, ledgers map[raft.ID]*ledger.Ledger)) {
	t.Helper()
	ledgers := map[raft.ID]*ledger.Ledger{1: {}, 2: {}, 3: {}}
	WithCluster(t, 3, func(id raft.ID, c *Config) {
		shortLog(id, c)
		c.Machine = statemachine.Adapt(ledgers[id])
	}, func(c *VirtualCluster) { test(c, ledgers) })
}

func expectCommitted(c *VirtualCluster, id raft.ID, of *ledger.Ledger, want int) {
	c.Helper()
	if err := c.Services[id].Barrier(c.Ctx); err != nil || of.Count() != want {
		c.Errorf("server %d: got %d commands and %v, want %d", id, of.Count(), err, want)
	}
}

func TestAFollowerAppliesOnceThoughTheLeadersAnswerIsLost(t *testing.T) {
	withLedgers(t, func(c *VirtualCluster, ledgers map[raft.ID]*ledger.Ledger) {
		leader, follower := c.Leader(), c.Follower()
		mustSucceed(c, errOf(c.Services[follower].Apply(c.Ctx, nil)))
		c.Network.Impair(memhosts.Host(leader), memhosts.Host(follower), memnet.Impairment{Cut: true})
		applied := inBackground(func() error { return errOf(c.Services[follower].Apply(c.Ctx, nil)) })
		c.Until("the second command", func() bool { return ledgers[leader].Count() == 2 })
		c.Kill(leader)
		mustSucceed(c, <-applied)
		expectCommitted(c, follower, ledgers[follower], 2)
	})
}

func TestABarrierAfterARestartOfAllWaitsForTheReplayedLog(t *testing.T) {
	withLedgers(t, func(c *VirtualCluster, ledgers map[raft.ID]*ledger.Ledger) {
		mustSucceed(c, errOf(c.Services[1].Apply(c.Ctx, nil)))
		for id := range ledgers {
			c.Kill(id)
			ledgers[id] = new(ledger.Ledger)
		}
		c.Start()
		expectCommitted(c, 2, ledgers[2], 1)
	})
}

func TestApplyTellsWhetherAFailedCommandMayBeApplied(t *testing.T) {
	withLedgers(t, func(c *VirtualCluster, _ map[raft.ID]*ledger.Ledger) {
		s := c.Services[c.Leader()]
		mustSucceed(c, errOf(s.Apply(c.Ctx, nil)))
		c.Isolate(c.Leader())
		for _, want := range []bool{true, false} { // The second finds no leader.
			// A deadline at the very instant of an attempt would rightly leave its outcome unknown.
			_, err := s.Apply(withTimeout(c, 20*time.Second+time.Microsecond), nil)
			if got, is := errors.AsType[*server.Error](err); !is || got.Unknown != want || !errors.Is(err, context.DeadlineExceeded) {
				c.Errorf("got %v, want a deadline with Unknown %t", err, want)
			}
		}
	})
}

func TestRemovingTheLeaderUnderWritesLosesNone(t *testing.T) {
	withLedgers(t, func(c *VirtualCluster, ledgers map[raft.ID]*ledger.Ledger) {
		leader, follower, written := c.Leader(), c.Follower(), 0
		removed := inBackground(func() error { return c.Services[leader].Server().Remove(c.Ctx, leader) })
		for ; len(removed) == 0; written++ {
			mustSucceed(c, errOf(c.Services[follower].Apply(c.Ctx, nil)))
			time.Sleep(20 * time.Millisecond)
		}
		mustSucceed(c, <-removed)
		delete(ledgers, leader)
		for id, l := range ledgers {
			expectCommitted(c, id, l, written)
		}
	})
}

func TestRemoveRefusesToLeaveAClusterWithoutAMajority(t *testing.T) {
	withLeader1(t, 3, func(c *VirtualCluster) {
		c.Kill(2)
		err := c.Services[1].Server().Remove(c.Ctx, 3)
		if got, is := errors.AsType[*server.Error](err); !is || got.Code != raft.NoQuorum {
			c.Errorf("got %v, want %v", err, raft.NoQuorum)
		}
	})
}

func TestAddVoterReplacesOnlyAMemberThatIsSilent(t *testing.T) {
	for _, isLost := range []bool{true, false} {
		withLeader1(t, 3, func(c *VirtualCluster) {
			if c.Start(4); isLost {
				c.Kill(3)
			}
			self := raft.Member{ID: 3, Incarnation: 2}
			mustSucceed(c, c.Services[4].Server().Join(c.Ctx, &raft.Identity{Cluster: memcluster.ID, Self: self}))
			err := c.Services[1].Server().AddVoter(c.Ctx, self, memhosts.PeerAddress(4))
			if got := voter(new(c.Status(1)), 3) == self; got != isLost || (err == nil) != isLost {
				c.Errorf("got replaced %t and %v, want %t", got, err, isLost)
			}
		})
	}
}

func TestAddVoterKeepsASilentMemberIfTheNewOneIsDown(t *testing.T) {
	withLeader1(t, 3, func(c *VirtualCluster) {
		want := voter(new(c.Status(1)), 3)
		c.Kill(3)
		err := c.Services[1].Server().AddVoter(c.Ctx, raft.Member{ID: 3, Incarnation: 2}, memhosts.PeerAddress(3))
		if got := voter(new(c.Status(1)), 3); got != want || err == nil {
			c.Errorf("got %v and %v, want %v and an error", got, err, want)
		}
	})
}
