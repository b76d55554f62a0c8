package invariants

import (
	"fmt"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/rules"
)

// A stepView is what invariants and rare events see of a step: what was known of the node before
// it, and what it did.
type stepView struct {
	*Checker
	server *cluster.Server
	node   *raft.Node
	before *cluster.LastState
	in     *raft.Input
	out    *raft.Effects
}

// setView makes a step the current one. s.LastState still holds the state before it.
func (c *Checker) setView(s *cluster.Server, in *raft.Input, out *raft.Effects) {
	c.view = stepView{Checker: c, server: s, node: s.Driver.Node(), before: &s.LastState, in: in, out: out}
}

// An invariant is a rule with a check of each step, which returns how the step breaks the rule, or an empty string.
//
// To add one, call [addStepInvariant] in a function init, as below. Checks that need the history of a run are methods
// of [Checker], in the file of their subject.
type invariant struct {
	rules.Rule
	broken func(*stepView) string
}

// stepInvariants are checked in this order. The first that is broken counts.
var stepInvariants []invariant

// addStepInvariant registers an invariant that is checked after each step of a node.
func addStepInvariant(i invariant) {
	i.At = append(i.At, rules.AtStep)
	rules.Add(i.Rule)
	stepInvariants = append(stepInvariants, i)
}

// checkStep checks the invariants of steps.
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
			Why:   "A node got what no correct peer can have sent. It stops, because to go on could lose data.",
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
			Why: "A term that goes back lets a server vote again in a term in which it has voted, and follow leaders that were deposed (§3.3).",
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
