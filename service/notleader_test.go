package service_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/ledger"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

func expectNotLeader(c *fixtures.Cluster, request string, err error, want bool) {
	c.Helper()
	got := errors.Is(err, server.ErrNotLeader)
	if err == nil || got != want {
		c.Errorf("%s: got %v, which matches ErrNotLeader: %t; want an error, and %t", request, err, got, want)
	}
}

func TestAFollowerRefusesOperatorsInItsProcessWithErrNotLeader(t *testing.T) {
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		follower := c.Services[c.Follower()].Cluster()
		expectNotLeader(c, "Add", expect.ErrOf(follower.Add(c.Ctx, fixtures.AbsentLearner(4))), true)
		expectNotLeader(c, "Remove", expect.ErrOf(follower.Remove(c.Ctx, &api.RemoveRequest{Id: 1})), true)
		expectNotLeader(c, "Transfer", expect.ErrOf(follower.Transfer(c.Ctx, &api.TransferRequest{})), true)
	})
}

func TestAnAdditionThatHasBegunDoesNotMatchErrNotLeader(t *testing.T) {
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		leader, request := c.Leader(), fixtures.AbsentLearner(4)
		request.Voter = true
		added := fixtures.InBackground(func() error { return expect.ErrOf(c.Services[leader].Cluster().Add(c.Ctx, request)) })
		time.Sleep(5 * time.Second)
		c.Isolate(leader)
		expectNotLeader(c, "Add", <-added, false)
	})
}

func TestApplyWithoutALeaderMatchesErrNotLeaderOnlyIfItHadNoEffect(t *testing.T) {
	withLedgers(t, func(c *fixtures.Cluster, _ map[raft.ID]*ledger.Ledger) {
		s := c.Services[c.Leader()]
		expect.Success(c, expect.ErrOf(s.Apply(c.Ctx, nil)))
		c.Isolate(c.Leader())
		const timeout = 20*time.Second + time.Microsecond // The deadline must not fall on the instant of an attempt.
		expectNotLeader(c, "a command in flight", expect.ErrOf(s.Apply(fixtures.WithTimeout(c, timeout), nil)), false)
		expectNotLeader(c, "a later command", expect.ErrOf(s.Apply(fixtures.WithTimeout(c, timeout), nil)), true)
		expectNotLeader(c, "Barrier", s.Barrier(fixtures.WithTimeout(c, timeout)), true)
	})
}

func TestAProposalAfterTheTermOfLeadMatchesErrNotLeader(t *testing.T) {
	withLedgers(t, func(c *fixtures.Cluster, _ map[raft.ID]*ledger.Ledger) {
		leader := c.Leader()
		ctx, cancel := context.WithCancel(c.Ctx)
		defer cancel()
		_ = c.Services[leader].Lead(ctx, func(leading context.Context, term server.LeaderTerm) {
			defer cancel()
			c.Isolate(leader)
			<-leading.Done()
			expectNotLeader(c, "Propose", expect.ErrOf(term.Propose(c.Ctx, []byte("late"))), true)
		})
	})
}
