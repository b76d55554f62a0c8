package service_test

// These tests check that the Go client asks every member before it reports FORGOTTEN (docs/program/watches.md).

import (
	"errors"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// withFirstChangeOnlyAt1 runs a test with a cluster whose other servers have forgotten the first change.
func withFirstChangeOnlyAt1(t *testing.T, test func(*fixtures.Cluster)) {
	t.Helper()
	fixtures.WithCluster(t, 3, longHistoryAt1, func(c *fixtures.Cluster) {
		writer := c.NewClient()
		change(c, writer)
		outrunHistory(c, writer)
		time.Sleep(time.Second)
		test(c)
		c.Network.Heal()
	})
}

func TestANewClientAsksMembersThatItDoesNotKnowYetForAForgottenChange(t *testing.T) {
	for name, connect := range map[string]func(*fixtures.Cluster) *client.Client{
		"one member's address": func(c *fixtures.Cluster) *client.Client { return c.NewClient(2) },
		"a balancer": func(c *fixtures.Cluster) *client.Client {
			return clientOfBalancer(c, func() raft.ID { return 2 }).Client
		},
	} {
		for _, cluster := range []uint64{0, memcluster.ID} {
			withFirstChangeOnlyAt1(t, func(c *fixtures.Cluster) {
				for _, err := range connect(c).WatchAfter(c.Ctx, "a", client.Page{Cluster: cluster}) {
					if err != nil {
						c.Errorf("%s, and a page of cluster %d: got %v, want the first change", name, cluster, err)
					}
					break
				}
			})
		}
	}
}

func TestASearchForAChangeOutlastsTheLossOfTheOnlyConnection(t *testing.T) {
	withFirstChangeOnlyAt1(t, func(c *fixtures.Cluster) {
		through := clientOfBalancer(c, func() raft.ID { return 2 })
		change(c, through.Client)
		time.AfterFunc(time.Millisecond, func() { c.Kill(2) }) // It has just answered FORGOTTEN.
		restarted := make(chan struct{})
		time.AfterFunc(3*time.Second, func() {
			defer close(restarted)
			c.Start(2)
		})
		expectFirstChange(c, through.Client)
		<-restarted
	})
}

func TestAChangeThatAllRunningMembersHaveForgottenEndsAWatchAtOnce(t *testing.T) {
	withFirstChangeOnlyAt1(t, func(c *fixtures.Cluster) {
		c.Kill(1)
		c.Leader()
		balanced := clientOfBalancer(c, func() raft.ID { return 2 })
		for _, through := range []*client.Client{c.NewClient(2), balanced.Client} {
			expectWithin(c, 2*time.Second, func() {
				for _, err := range through.Watch(c.Ctx, "a", 0) {
					if failure, is := errors.AsType[*client.Error](err); !is || failure.Reason != protocol.Forgotten {
						c.Errorf("got %v, want FORGOTTEN", err)
					}
				}
			})
		}
	})
}

func TestAClientAsksAMemberThatHasJustJoinedForAForgottenChange(t *testing.T) {
	longHistoryAt4 := func(id raft.ID, c *service.Config) {
		if id != 4 {
			c.Events = 4
		}
	}
	fixtures.WithCluster(t, 3, longHistoryAt4, func(c *fixtures.Cluster) {
		through := c.NewClient()
		expect.Success(c, expect.ErrOf(through.Put(c.Ctx, "a", nil)))
		c.Start(4)
		expect.Success(c, expect.ErrOf(fixtures.ClusterServerOf(c, 4).Join(c.Ctx, &api.JoinRequest{Id: 4, Through: memhosts.Address(1)})))
		for range 20 {
			expect.Success(c, expect.ErrOf(through.Put(c.Ctx, "a", nil)))
		}
		for _, err := range through.Watch(c.Ctx, "a", 1) {
			expect.Success(c, err)
			break
		}
	})
}
