package faults

// shortenTimeouts restarts the leader's followers with a shorter election timeout. The worst case for a lease is a leader
// that is cut off meanwhile: it does not learn of the new timeout, and continues to serve reads.
func (w *Faults) shortenTimeouts() {
	leader := w.Leader
	if leader == nil {
		return
	}
	if w.Decisions.Draw(4) != 0 {
		w.cutLeaderLinks(leaderIsolated)
	}
	w.ShortenTimeouts(leader)
}
