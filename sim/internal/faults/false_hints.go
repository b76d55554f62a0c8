package faults

import "github.com/driftless-raft/driftless/sim/internal/decisions"

// hintFalsely tells some or all servers that another is gone, most often the leader. The worst case for a lease is a
// leader that is cut off meanwhile: it can't refute the hint, and continues to serve reads.
func (f *Faults) hintFalsely() {
	s := f.Leader
	if s == nil || f.Decisions.Draw(8) == 7 {
		s = f.AnyServer()
	}
	if s == f.Leader && f.Decisions.Draw(2) == 1 {
		f.cutLeaderLinks(leaderIsolated)
		s.SendHints(decisions.Million, f.Now+f.Options.DelayMax) // Its last messages would refute earlier hints.
		return
	}
	s.SendHints(decisions.Million/uint32(f.Decisions.Between(1, 2)), f.Now)
}
