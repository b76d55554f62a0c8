package invariants

import (
	"fmt"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/membership"
	"github.com/driftless-raft/driftless/sim/internal/rules"
)

func init() {
	addStepInvariant(invariant{
		Rule: rules.Rule{
			Name: "voters-campaign", Class: rules.Invariant,
			Why: "A server that knows that it is not a voter must not campaign. " +
				"It would disrupt the voters, and could become leader without being a voter (§4.2.1, §4.2.2).",
		},
		broken: func(v *stepView) string {
			if role := v.node.Role(); role == v.before.Role || (role != raft.PreCandidate && role != raft.Candidate) {
				return ""
			}
			// A server may campaign until its demotion or removal is committed, because the cluster may still need it
			// as leader (§4.2.2).
			c, index := v.node.Configuration()
			if index > v.node.Commit() || c.Find(v.server.Member)&(c.Voters|c.Outgoing) != 0 {
				return ""
			}
			return fmt.Sprintf("server %d campaigns, but is not a voter in the committed configuration %s",
				v.server.ID, membership.Describe(c))
		},
	})
}
