package faults

import "github.com/driftless-raft/driftless/sim/internal/decisions"

// hintFalsely tells some or all servers that a peer, usually the leader, is gone. The worst case for a lease is a
// leader that is partitioned at the same time, because that leader can't refute the hint and continues to serve reads.
func (f *Faults) hintFalsely() {
	s := f.Leader
	if s == nil || f.Decisions.Draw(8) == 7 {
		s = f.AnyServer()
	}
	if s == f.Leader && f.Decisions.Draw(2) == 1 {
		f.cutLeaderLinks(leaderIsolated)
		// The hints wait for the leader's last messages, because those messages would refute an earlier hint.
		s.SendHints(decisions.Million, f.Now+f.Options.DelayMax)
		return
	}
	s.SendHints(decisions.Million/uint32(f.Decisions.Between(1, 2)), f.Now)
}
