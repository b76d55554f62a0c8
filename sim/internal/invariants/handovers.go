package invariants

import (
	"fmt"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/rules"
)

func init() {
	addStepInvariant(invariant{
		Rule: rules.Rule{
			Name: "fit-successor", Class: rules.Invariant,
			Why: "A leader with a slow disk must not hand over to a voter that was reported as unfit. That voter would pass the " +
				"leadership on at once, and the cluster would spend its time on transfers (§3.10).",
		},
		broken: func(v *stepView) string {
			target := v.successorDespiteUnfitPeers()
			if target == 0 {
				return ""
			}
			if c, _ := v.node.Configuration(); c.Find(v.Find(target).Member)&v.before.Unfit == 0 {
				return ""
			}
			return fmt.Sprintf("server %d hands over to server %d, which is unfit to lead", v.server.ID, target)
		},
	})
}

// successorDespiteUnfitPeers returns the target of a transfer that the step has begun for a slow disk while some peers are
// unfit, or 0.
func (v *stepView) successorDespiteUnfitPeers() raft.ID {
	if v.before.Unfit == 0 || v.in.Kind != raft.Tick || v.in.Room.Damaged != 0 {
		return 0
	}
	if target := v.server.TransferTarget(); target != v.before.TransferTarget {
		return target
	}
	return 0
}
