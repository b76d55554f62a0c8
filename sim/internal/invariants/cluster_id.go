package invariants

import (
	"fmt"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/rules"
)

// For one in foreignEvery received messages, the checker changes the message's cluster ID and verifies that a copy of
// the node rejects the message. Trying every message would be slow, because each attempt copies the node.
const foreignEvery = 64

func init() {
	addStepInvariant(invariant{
		Rule: rules.Rule{
			Name: "other-cluster", Class: rules.Invariant,
			Why: "Another cluster may have the same addresses and member IDs. " +
				"Its terms and entries mean nothing in this cluster, so a node must reject its messages.",
		},
		broken: func(v *stepView) string {
			if v.in.Kind != raft.Receive || v.Messages%foreignEvery != 0 || v.node.Role() == raft.Stopped {
				return ""
			}
			foreign := v.in.Message
			foreign.Cluster = foreign.Cluster + 1
			foreign.Term = v.node.Term() + 1
			if node, out := v.DryRun(v.server, &foreign); out.Refusal.Code == raft.WrongCluster && node.Term() == v.node.Term() {
				return ""
			}
			return fmt.Sprintf("server %d would accept %s from another cluster", v.server.ID, cluster.FormatMessage(&foreign))
		},
	})
}
