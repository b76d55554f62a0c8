package spec

import (
	"flag"
	"strings"
	"testing"
)

var auditedWalks = flag.Uint64("walks", 4, "the number of random walks on which the lemmas are evaluated")

// The states of these walks satisfy all assumptions of the proof, which shows that the assumptions are consistent.
func TestEveryAxiomAndLemmaHoldsOnRandomWalks(t *testing.T) {
	for seed := range *auditedWalks {
		w := newWalk(seed, map[string]int{}, (*State).InitAudited)
		for step := range 600 {
			w.act()
			if step%30 != 29 {
				continue
			}
			if r := w.Audit(300); r != nil {
				t.Fatalf("seed %d, by step %d: %v", seed, step, r)
			}
		}
	}
}

func audited(t *testing.T) *cluster {
	t.Helper()
	c := &cluster{t: t}
	c.InitAudited(Configuration{Voters: SetOf(1, 2, 3)})
	c.must(c.Restart(1, 0), c.Restart(2, 0), c.Restart(3, 0))
	c.elect(1, 2)
	c.propose(1, 11)
	return c
}

func TestAnAuditNamesTheFalseLemmaAndItsValues(t *testing.T) {
	for want, spoil := range map[string]func(*cluster){
		`"commit indexes" is false for (server 1)`:                  func(c *cluster) { c.server(1).commit = c.server(1).log },
		`"stored stays" is false for (server 2, entry 1 of term 1)`: func(c *cluster) { c.holding(1, 2).stored = true },
		`"the quorum has stored it" is false for (server 3)`:        func(c *cluster) { c.recordCommit(1, 1, SetOf(1, 3)) },
	} {
		c := audited(t)
		c.must(c.Audit(1000))
		spoil(c)
		if r := c.Audit(1000); r == nil || !strings.Contains(r.Why, want) {
			t.Errorf("the audit says %v, but should say %s", r, want)
		}
	}
}

// Server 2 would otherwise acknowledge entry 1 to the leader of its durable term, whatever that has there.
func TestACrashForgetsTheCommitsOfALostTerm(t *testing.T) {
	c := audited(t)
	c.replicate(1, 2, 0)
	c.replicate(1, 3, 0)
	c.elect(3, 1)
	c.propose(3, 22)
	c.replicate(3, 1, 1)
	c.must(c.AdvanceCommitIndex(3, 2))
	m := c.message(3, 1, 1)
	c.send(3, 2, m)
	c.must(c.HandleAppendEntries(2, 3, m, 1))
	c.Crash(2)
	if c.Restart(2, 1) == nil {
		t.Error("server 2 is back in term 1 with a commit of term 2")
	}
	c.must(c.Restart(2, 0), c.Audit(1000))
}
