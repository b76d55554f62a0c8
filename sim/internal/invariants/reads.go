package invariants

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/rules"
)

// CheckFate checks the outcome that a client gets for a proposal.
func (c *Checker) CheckFate(s *cluster.Server, index raft.Index, term raft.Term, fate raft.Fate) {
	c.Evaluated[rules.AtProposalOutcome]++
	switch fate {
	case raft.Committed:
		c.Coverage[coverage.Acknowledgements]++
		c.Acked = max(c.Acked, index)
		if index > c.CommitIndex() || c.Committed[index].Term != term {
			c.Fail("fate", "server %d says that its proposal %d of term %d is committed, and it is not", s.ID, index, term)
		}
	case raft.Superseded:
		c.Coverage[coverage.Superseded]++
		if index > c.CommitIndex() || c.Committed[index].Term == term {
			c.Fail("fate", "server %d says that its proposal %d of term %d is superseded, and it is not", s.ID, index, term)
		}
	case raft.Unknown, raft.Pending:
		c.Coverage[coverage.UnknownFates]++
	}
	if c.Refinement != nil && !c.Options.BlackBoxOnly {
		c.Refinement.Reported(numbered(s), index, term, fate)
	}
}

// CheckRead checks that a read sees all that was acknowledged before it began, and the same state
// as other servers at that index.
func (c *Checker) CheckRead(s *cluster.Server, point *raft.ReadPoint, acked raft.Index) {
	c.Coverage[coverage.Reads]++
	c.Evaluated[rules.AtRead]++
	c.countRareInRead(s, point, acked)
	index, _ := s.Driver.Node().Resolve(point)
	applied := s.Machine.Index
	switch {
	case index < acked:
		c.Fail("read-safety", "server %d read at %d, but %d had been acknowledged before the read began (mode %d)",
			s.ID, index, acked, point.Mode)
	case applied < acked:
		c.Fail("read-safety", "server %d served a read from a state at %d, but %d had been acknowledged before it began",
			s.ID, applied, acked)
	case uint64(applied) < uint64(len(c.Results)) && applied > 0 && c.Results[applied] != s.Machine.Result():
		c.Fail("read-safety", "server %d read another value than the log up to %d makes", s.ID, applied)
	}
	if c.Refinement != nil && !c.Options.BlackBoxOnly {
		c.Refinement.serves(s)
	}
	if c.IsLinearizable(point.Mode) {
		c.Acked = max(c.Acked, applied)
	}
}

// CheckLease checks that no other leader was elected during a lease, unless clocks exceed the
// configured error.
func (c *Checker) CheckLease(s *cluster.Server) {
	if c.Options.BlackBoxOnly {
		return
	}
	c.Evaluated[rules.AtLease]++
	s.RareEventState.LeaseTerm = s.Driver.Node().Term()
	switch term := s.Driver.Node().Term(); {
	case c.Elected <= term && c.Options.ClocksWithinBound():
		c.checkLeaseQuorum(s)
	case c.Elected <= term:
	case !c.Options.ClocksWithinBound():
		c.Coverage[coverage.BrokenLeases]++
	default:
		c.Fail("lease", "server %d serves a read by its lease of term %d, but %v leads in term %d",
			s.ID, term, c.Leaders[c.Elected], c.Elected)
	}
}
