package faults

import "github.com/driftless-raft/driftless/sim/internal/decisions"

// hintFalsely tells some or all servers that another is gone, most often the leader. The worst case for a lease is a
// leader that is cut off meanwhile: it can't refute the hint, and continues to serve reads.
func (w *Faults) hintFalsely() {
	s := w.Leader
	if s == nil || w.Decisions.Draw(8) == 7 {
		s = w.AnyServer()
	}
	if s == w.Leader && w.Decisions.Draw(2) == 1 {
		w.cutLeaderLinks(leaderIsolated)
		s.SendHints(decisions.Million, w.Now+w.Options.DelayMax) // Its last messages would refute earlier hints.
		return
	}
	s.SendHints(decisions.Million/uint32(w.Decisions.Between(1, 2)), w.Now)
}
