package spec

import (
	"slices"
	"testing"
)

func TestEveryOutcomeGuardRefusesItsAction(t *testing.T) { checkGuards(t, outcomeGuards) }

var outcomeGuards = []guard{
	{"an outcome is of a proposal", func(t *testing.T) *Refusal {
		return withReplacedProposal(t).ReportOutcome(3, 4, 1, false)
	}, func(t *testing.T) *Refusal {
		return withReplacedProposal(t).ReportOutcome(3, 3, 2, false)
	}, "no leader has made an entry 3 in term 2"},
	{"a commit is reported once it is known", func(t *testing.T) *Refusal {
		return withDeposedLeader(t).ReportOutcome(1, 3, 1, true)
	}, func(t *testing.T) *Refusal {
		return withDeposedLeader(t).ReportOutcome(1, 4, 1, true)
	}, "its commit index is 3"},
	{"another entry in the log does not show a loss", func(t *testing.T) *Refusal {
		return withReplacedProposal(t).ReportOutcome(3, 4, 1, false)
	}, func(t *testing.T) *Refusal {
		return withDeposedLeader(t).ReportOutcome(3, 4, 1, false)
	}, "it reports on entry 4, but its commit index is"},
	{"a committed index is not a committed proposal", func(t *testing.T) *Refusal {
		return withReplacedProposal(t).ReportOutcome(3, 4, 2, true)
	}, func(t *testing.T) *Refusal {
		return withReplacedProposal(t).ReportOutcome(3, 4, 1, true)
	}, "entry 4 of term 1 as committed, but entry 4 of term 2 is"},
	{"a committed proposal is not lost", func(t *testing.T) *Refusal {
		return withReplacedProposal(t).ReportOutcome(3, 3, 1, true)
	}, func(t *testing.T) *Refusal {
		return withReplacedProposal(t).ReportOutcome(3, 3, 1, false)
	}, "as lost, but that is committed"},
	{"beyond the commit index only a later term shows a loss", func(t *testing.T) *Refusal {
		c := withReplacedProposal(t)
		c.propose(1, 15)
		return c.ReportOutcome(3, 5, 1, false)
	}, func(t *testing.T) *Refusal {
		c := withReplacedProposal(t)
		c.propose(3, 25)
		return c.ReportOutcome(3, 5, 2, false)
	}, "its commit index is 4"},
}

// withReplacedProposal has server 3 commit its entry 4 of term 2, while server 1 still has its own of term 1.
func withReplacedProposal(t *testing.T) *cluster {
	t.Helper()
	c := withDeposedLeader(t)
	c.replicate(3, 2, 3)
	c.must(c.AdvanceCommitIndex(3, 4))
	return c
}

// A report is what a server has told a client about an entry.
type report struct {
	proposal  logID
	committed bool
}

// report has a server try to tell clients both outcomes of some recent entries.
func (w *walk) report(i Server) {
	for range 4 {
		e := w.logs() - 1 - logID(w.below(min(int(w.logs()), 16)))
		if w.did("ReportOutcome as committed", w.ReportOutcome(i, w.last(e), w.termOf(e), true)) {
			w.remember(report{e, true})
		}
		if w.did("ReportOutcome as lost", w.ReportOutcome(i, w.last(e), w.termOf(e), false)) {
			w.remember(report{e, false})
		}
	}
}

// remember keeps each report once, because all are checked after every step.
func (w *walk) remember(r report) {
	if !slices.Contains(w.reports, r) {
		w.reports = append(w.reports, r)
	}
}

// checkReports compares all reports so far with the commits. The walk checks each new leader's log against those too.
func (w *walk) checkReports() {
	for _, r := range w.reports {
		switch committed := w.hasPrefix(w.longest, r.proposal); {
		case r.committed && !committed:
			w.broken = "a proposal is reported as committed, and is not"
		case !r.committed && committed:
			w.broken = "a proposal is reported as lost, and is committed"
		}
	}
}
