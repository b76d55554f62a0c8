package invariants

import (
	"fmt"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/rules"
)

// foreignEvery is how many messages arrive for each that is tried as another cluster's. Each try copies a node.
const foreignEvery = 64

func init() {
	addStepInvariant(invariant{
		Rule: rules.Rule{
			Name: "other-cluster", Class: rules.Invariant,
			Why: "Another cluster may have the same addresses and members. Its terms and entries mean nothing here, so a node refuses its messages.",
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
