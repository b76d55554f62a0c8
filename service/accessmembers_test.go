package service

import (
	"slices"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
)

// startFourth starts an empty server with some rules, or without a file if they are empty.
func (g *guardedCluster) startFourth(rules string) *clusterServer {
	g.WriteFile(4, rulesPath, []byte(rules))
	return StartWith(g.VirtualCluster, 4, func(c *Config) {
		c.TLS, c.Operators, c.Server.Peers = g.settings("server", memhosts.Host(4)), []string{"server", "admin"}, nil
		if rules != "" {
			c.Access = rulesPath
		}
	}).cluster
}

func (g *guardedCluster) expectProblem(id raft.ID, kind *problems.Kind, want bool) {
	g.Helper()
	present := g.Services[id].cluster.host.problems.Present()
	if got := slices.ContainsFunc(present, func(p problems.Problem) bool { return p.Kind == kind }); got != want {
		g.Errorf("server %d has the problem %s: got %t, want %t", id, kind.Name, got, want)
	}
}

func TestAServerWithoutTheClustersRulesStaysEmpty(t *testing.T) {
	for rules, want := range map[string]string{"": "no access rules", "thief write bank/": "other access rules"} {
		withRules(t, twoApplications, func(g *guardedCluster) {
			_, err := g.startFourth(rules).Join(g.Ctx, &api.JoinRequest{Id: 4, Through: memhosts.Address(1)})
			expectOutcome(g, err, protocol.BadMembers, want)
			if got := g.Status(4).Identity; got.Cluster != 0 {
				g.Errorf("got the identity %v, want none", got)
			}
		})
	}
}

func TestALeaderRefusesAServerWithoutRulesThatHasNotCheckedItself(t *testing.T) {
	withRules(t, twoApplications, func(g *guardedCluster) {
		fourth := g.startFourth("")
		own := raft.Identity{Cluster: g.Status(1).Identity.Cluster, Self: raft.Member{ID: 4, Incarnation: 1}}
		mustSucceed(g, fourth.server.Join(g.Ctx, &own))
		_, err := fourth.Join(g.Ctx, &api.JoinRequest{Id: 4, Through: memhosts.Address(1)})
		expectOutcome(g, err, protocol.BadMembers, "no access rules")
	})
}

func TestAServerJoinsWhileTheMembersAreStillLoadingItsRules(t *testing.T) {
	withRules(t, twoApplications, func(g *guardedCluster) {
		const rules = "shop write shop/"
		g.saveRules(rules)
		mustSucceed(g, errOf(g.startFourth(rules).Join(g.Ctx, &api.JoinRequest{Id: 4, Through: memhosts.Address(1)})))
	})
}

func TestAMemberWithOtherRulesIsAProblemUntilItGetsTheSame(t *testing.T) {
	withRules(t, twoApplications, func(g *guardedCluster) {
		for _, rules := range []string{"thief write bank/", twoApplications} {
			g.WriteFile(3, rulesPath, []byte(rules))
			time.Sleep(rulesComparisonInterval + 2*rulesPatience)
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
