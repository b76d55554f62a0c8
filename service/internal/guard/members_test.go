package guard_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/certificate"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/samples"
)

// startFourth starts an empty server with some rules, or without a file if they are empty.
func (g *guardedCluster) startFourth(rules string) api.ClusterServer {
	g.WriteFile(4, rulesPath, []byte(rules))
	return fixtures.StartWith(g.Cluster, 4, func(c *service.Config) {
		c.TLS, c.Operators, c.Server.Peers = g.settings("server", memhosts.Host(4)), []string{"server", "admin"}, nil
		if rules != "" {
			c.Access = rulesPath
		}
	}).Cluster()
}

func (g *guardedCluster) expectProblem(id raft.ID, kind *problems.Kind, want bool) {
	g.Helper()
	present := hosting.ServerOf(g.Services[id].Server()).Problems().Present()
	if got := slices.ContainsFunc(present, func(p problems.Problem) bool { return p.Kind == kind }); got != want {
		g.Errorf("server %d has the problem %s: got %t, want %t", id, kind.Name, got, want)
	}
}

func TestAServerWithoutTheClustersRulesStaysEmpty(t *testing.T) {
	for rules, want := range map[string]string{"": "no access rules", "thief write bank/": "different access rules"} {
		withRules(t, twoApplications, func(g *guardedCluster) {
			_, err := g.startFourth(rules).Join(g.Ctx, &api.JoinRequest{Id: 4, Through: memhosts.Address(1)})
			expect.Outcome(g, err, protocol.BadMembers, want)
			if got := g.Status(4).Identity; got.Cluster != 0 {
				g.Errorf("got the identity %v, want none", got)
			}
		})
	}
}

func TestListedServersFormAClusterOnlyIfAllHaveTheRules(t *testing.T) {
	for withoutRules, want := range map[raft.ID]string{0: "<nil>", 1: "it has no access rules"} {
		g := &guardedCluster{}
		fixtures.WithServices(t, 3, func(id raft.ID, c *service.Config) {
			c.Members = []string{memhosts.Address(1), memhosts.Address(2), memhosts.Address(3)}
			if c.TLS, c.Operators = g.settings("server", memhosts.Host(id)), []string{"server"}; id != withoutRules {
				c.Access = rulesPath
			}
		}, func(c *fixtures.Cluster) {
			authority, err := certificate.NewAuthority("test")
			expect.Success(c, err)
			g.Cluster, g.authority = c, authority
			g.saveRules(twoApplications)
			c.Start()
			ctx, cancel := context.WithTimeout(c.Ctx, slow.Pick(20*time.Second, 3*time.Minute))
			defer cancel()
			if got := fmt.Sprint(c.Services[1].Ready(ctx)); !strings.Contains(got, want) {
				c.Errorf("got %s, want %s", got, want)
			}
		})
	}
}

func TestALeaderRefusesAServerWithoutRulesThatHasNotCheckedItself(t *testing.T) {
	withRules(t, twoApplications, func(g *guardedCluster) {
		fourth := g.startFourth("")
		own := raft.Identity{Cluster: g.Status(1).Identity.Cluster, Self: raft.Member{ID: 4, Incarnation: 1}}
		expect.Success(g, g.Services[4].Server().Join(g.Ctx, &own))
		_, err := fourth.Join(g.Ctx, &api.JoinRequest{Id: 4, Through: memhosts.Address(1)})
		expect.Outcome(g, err, protocol.BadMembers, "no access rules")
	})
}

func TestAServerJoinsWhileTheMembersAreStillLoadingItsRules(t *testing.T) {
	withRules(t, twoApplications, func(g *guardedCluster) {
		const rules = "shop write shop/"
		g.saveRules(rules)
		expect.Success(g, expect.ErrOf(g.startFourth(rules).Join(g.Ctx, &api.JoinRequest{Id: 4, Through: memhosts.Address(1)})))
	})
}

func TestAMemberWithOtherRulesIsAProblemUntilItGetsTheSame(t *testing.T) {
	withRules(t, twoApplications, func(g *guardedCluster) {
		for _, rules := range []string{"thief write bank/", twoApplications} {
			g.WriteFile(3, rulesPath, []byte(rules))
			time.Sleep(36 * time.Second) // Members compare their rules every 30 seconds, and allow for a change.
			g.expectProblem(1, problems.OtherRules, rules != twoApplications)
		}
	})
}

func TestAnEmptiedFileIsAProblemUntilItHasRules(t *testing.T) {
	withRules(t, twoApplications, func(g *guardedCluster) {
		for _, rules := range []string{"", twoApplications} {
			g.change(rules)
			g.expectProblem(1, problems.EmptyRules, rules == "")
		}
	})
}

func TestOtherRulesStayAProblemWhileTheirServerIsSilent(t *testing.T) {
	withRules(t, twoApplications, func(g *guardedCluster) {
		g.WriteFile(3, rulesPath, []byte("thief write bank/"))
		time.Sleep(time.Minute)
		g.Kill(3)
		time.Sleep(time.Minute)
		g.expectProblem(1, problems.OtherRules, true)
	})
}

func TestAServerThatDoesNotRunYetIsAddedWithinAShortDeadline(t *testing.T) {
	withRules(t, twoApplications, func(g *guardedCluster) {
		leader := g.Services[g.Leader()].Cluster()
		expect.Success(g, expect.ErrOf(leader.Add(fixtures.WithTimeout(g.Cluster, time.Second), fixtures.AbsentLearner(4))))
	})
}

func TestAListedMemberThatIsRefusedForItsRulesHasAProblem(t *testing.T) {
	withRules(t, twoApplications, func(g *guardedCluster) {
		fixtures.StartWith(g.Cluster, 4, func(c *service.Config) {
			c.TLS, c.Members = g.settings("server", memhosts.Host(4)), samples.AddressesUpTo(4)
		})
		time.Sleep(10 * time.Second)
		g.expectProblem(4, problems.NoJoin, true)
	})
}
