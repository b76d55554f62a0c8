package faults

import "github.com/driftless-raft/driftless/sim/internal/decisions"

// hintFalsely tells servers that a peer, usually the leader, is gone, whether or not the peer is running. Sometimes it
// also cuts the leader off, which is the worst case for a lease, because the leader can't refute the hint and continues
// to serve reads.
func (f *Faults) hintFalsely() {
	s := f.Leader
	if s == nil || f.Decisions.Draw(8) == 7 {
		s = f.AnyServer()
	}
	if s == f.Leader && f.Decisions.Draw(2) == 1 {
		f.cutLeaderLinks(leaderIsolated)
		// Delay the hints until the leader's last messages have arrived, because such a message would refute a hint.
		s.SendHints(decisions.Million, f.Now+f.Options.DelayMax)
		return
	}
	s.SendHints(decisions.Million/uint32(f.Decisions.Between(1, 2)), f.Now)
}
