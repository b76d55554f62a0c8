package invariants

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/rules"
)

// CheckFate checks that a proposal is reported as committed, or as superseded by another entry, only if that is true.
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

// readModeNames are the names of the read modes in failure messages.
var readModeNames = [...]string{raft.Linearizable: "linearizable", raft.Lease: "lease", raft.Stale: "stale"}

// CheckRead checks that a read reflects the log at least up to acked. For a read that must be linearizable, acked is
// the highest index that clients had seen before the read began, and otherwise it is 0. CheckRead also checks that the
// server's state equals the state that other servers had at the same applied index.
func (c *Checker) CheckRead(s *cluster.Server, point *raft.ReadPoint, acked raft.Index) {
	c.Coverage[coverage.Reads]++
	c.Evaluated[rules.AtRead]++
	c.countRareInRead(s, point, acked)
	index, _ := s.Driver.Node().Resolve(point)
	applied := s.Machine.Index
	switch {
	case index < acked:
		c.Fail("read-safety", "server %d served a %s read at index %d, but entry %d had been acknowledged before the read began",
			s.ID, readModeNames[point.Mode], index, acked)
	case applied < acked:
		c.Fail("read-safety",
			"server %d served a read after applying only up to %d, but entry %d had been acknowledged before the read began",
			s.ID, applied, acked)
	case uint64(applied) < uint64(len(c.Results)) && applied > 0 && c.Results[applied] != s.Machine.Result():
		c.Fail("read-safety", "server %d served a read from a state that differs from the result of the log up to %d",
			s.ID, applied)
	}
	if c.Refinement != nil && !c.Options.BlackBoxOnly {
		c.Refinement.serves(s)
	}
	if c.IsLinearizable(point.Mode) {
		c.Acked = max(c.Acked, applied)
	}
}

// CheckLease checks a read that a leader serves from its lease: no leader of a later term may exist or be electable. If
// the run's clocks drift more than the configured bound, leases can't hold, and a violation is only counted.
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
		c.Fail("lease", "server %d serves a read from its lease of term %d, but %v was elected in term %d",
			s.ID, term, c.Leaders[c.Elected], c.Elected)
	}
}
