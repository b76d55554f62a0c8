package invariants

import (
	"fmt"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/rules"
)

// A stepView is one step of a node, as the invariants and the detectors of rare events see it: the node's state before
// and after the step, the input and the effects.
type stepView struct {
	*Checker
	server *cluster.Server
	node   *raft.Node
	before *cluster.LastState
	in     *raft.Input
	out    *raft.Effects
}

// setView makes c.view describe a step. s.LastState still holds the node's state from before the step.
func (c *Checker) setView(s *cluster.Server, in *raft.Input, out *raft.Effects) {
	c.view = stepView{Checker: c, server: s, node: s.Driver.Node(), before: &s.LastState, in: in, out: out}
}

// An invariant is checked after each step. Its function broken describes how the step violates the invariant, or
// returns an empty string.
//
// To add an invariant, call [addStepInvariant] in an init function, as below. Checks that need the history of a run are
// methods of [Checker], in the file for their subject.
type invariant struct {
	rules.Rule
	broken func(*stepView) string
}

// stepInvariants are checked in this order, and the run reports the first violation.
var stepInvariants []invariant

// addStepInvariant registers an invariant that is checked after each step of a node.
func addStepInvariant(i invariant) {
	i.At = append(i.At, rules.AtStep)
	rules.Add(i.Rule)
	stepInvariants = append(stepInvariants, i)
}

// checkStep checks all stepInvariants for the current step.
func (c *Checker) checkStep() {
	for i := range stepInvariants {
		if what := stepInvariants[i].broken(&c.view); what != "" {
			c.Fail(stepInvariants[i].Name, "%s", what)
		}
	}
}

func init() {
	addStepInvariant(invariant{
		Rule: rules.Rule{
			Name:  "diverged",
			Class: rules.Invariant,
			Why:   "A node received a message that no correct peer could have sent. It stops, because continuing could lose data.",
		},
		broken: func(v *stepView) string {
			if v.out.Refusal.Code != raft.Diverged {
				return ""
			}
			return fmt.Sprintf("server %d found that its peers diverged, at index %d term %d, by %s",
				v.server.ID, v.out.Refusal.Index, v.out.Refusal.Term, cluster.FormatMessage(&v.in.Message))
		},
	})
	addStepInvariant(invariant{
		Rule: rules.Rule{
			Name: "term-monotonic", Class: rules.Invariant, At: []rules.Trigger{rules.AtHardState},
			Why: "A term never decreases, or a server could vote twice in one term and follow a deposed leader (§3.3).",
		},
		broken: func(v *stepView) string {
			if v.node.Term() >= v.before.Term {
				return ""
			}
			return fmt.Sprintf("server %d went back from term %d to %d", v.server.ID, v.before.Term, v.node.Term())
		},
	})
	addStepInvariant(invariant{
		Rule: rules.Rule{
			Name:  "commit-monotonic",
			Class: rules.Invariant,
			Why:   "A commit index never decreases, or a server may answer clients from an old state (§3.5).",
		},
		broken: func(v *stepView) string {
			if v.node.Commit() >= v.before.Commit {
				return ""
			}
			return fmt.Sprintf("server %d went back from commit index %d to %d", v.server.ID, v.before.Commit, v.node.Commit())
		},
	})
}
