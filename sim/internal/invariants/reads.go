package invariants

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/rules"
)

// CheckFate checks the outcome that a client gets for a proposal.
func (l *Checker) CheckFate(s *cluster.Server, index raft.Index, term raft.Term, fate raft.Fate) {
	w := l.Cluster
	l.Evaluated[rules.AtProposalOutcome]++
	switch fate {
	case raft.Committed:
		w.Coverage[coverage.Acknowledgements]++
		l.Acked = max(l.Acked, index)
		if index > l.CommitIndex() || l.Committed[index].Term != term {
			l.Fail("fate", "server %d says that its proposal %d of term %d is committed, and it is not", s.ID, index, term)
		}
	case raft.Superseded:
		w.Coverage[coverage.Superseded]++
		if index > l.CommitIndex() || l.Committed[index].Term == term {
			l.Fail("fate", "server %d says that its proposal %d of term %d is superseded, and it is not", s.ID, index, term)
		}
	case raft.Unknown, raft.Pending:
		w.Coverage[coverage.UnknownFates]++
	}
	if l.Refinement != nil && !l.Options.BlackBoxOnly {
		l.Refinement.Reported(numbered(s), index, term, fate)
	}
}

// CheckRead checks that a read sees all that was acknowledged before it began, and the same state
// as other servers at that index.
func (l *Checker) CheckRead(s *cluster.Server, point *raft.ReadPoint, floor raft.Index) {
	l.Coverage[coverage.Reads]++
	l.Evaluated[rules.AtRead]++
	l.countRareInRead(s, point, floor)
	index, _ := s.Driver.Node().Resolve(point)
	applied := s.Machine.Index
	switch {
	case index < floor:
		l.Fail("read-safety", "server %d read at %d, but %d had been acknowledged before the read began (mode %d)",
			s.ID, index, floor, point.Mode)
	case applied < floor:
		l.Fail("read-safety", "server %d served a read from a state at %d, but %d had been acknowledged before it began",
			s.ID, applied, floor)
	case uint64(applied) < uint64(len(l.Results)) && applied > 0 && l.Results[applied] != s.Machine.Result():
		l.Fail("read-safety", "server %d read another value than the log up to %d makes", s.ID, applied)
	}
	if l.Refinement != nil && !l.Options.BlackBoxOnly {
		l.Refinement.serves(s)
	}
	if l.IsLinearizable(point.Mode) {
		l.Acked = max(l.Acked, applied)
	}
}

// CheckLease checks that no other leader was elected during a lease, unless clocks exceed the
// configured error.
func (l *Checker) CheckLease(s *cluster.Server) {
	if l.Options.BlackBoxOnly {
		return
	}
	l.Evaluated[rules.AtLease]++
	s.RareEventState.LeaseTerm = s.Driver.Node().Term()
	switch term := s.Driver.Node().Term(); {
	case l.Elected <= term && l.Options.ClocksWithinBound():
		l.checkLeaseQuorum(s)
	case l.Elected <= term:
	case !l.Options.ClocksWithinBound():
		l.Coverage[coverage.BrokenLeases]++
	default:
		l.Fail("lease", "server %d serves a read by its lease of term %d, but %v leads in term %d",
			s.ID, term, l.Leaders[l.Elected], l.Elected)
	}
}
