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
			Why: "A server that knows that it has no vote must not campaign: it would disturb the voters, and may come to lead without being one of them (§4.2.1, §4.2.2).",
		},
		broken: func(v *stepView) string {
			if role := v.node.Role(); role == v.before.Role || (role != raft.PreCandidate && role != raft.Candidate) {
				return ""
			}
			// Until its demotion or removal is committed, the cluster may need it.
			c, index := v.node.Configuration()
			if index > v.node.Commit() || c.Find(v.server.Member)&(c.Voters|c.Outgoing) != 0 {
				return ""
			}
			return fmt.Sprintf("server %d campaigns, but is no voter of the committed configuration %s",
				v.server.ID, membership.Describe(c))
		},
	})
}
