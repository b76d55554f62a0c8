package faults

// shortenTimeouts restarts the leader's followers with a shorter election timeout. The worst case for a lease is a
// leader that is partitioned at the same time, because that leader does not learn of the new timeout and continues to
// serve reads.
func (f *Faults) shortenTimeouts() {
	leader := f.Leader
	if leader == nil {
		return
	}
	if f.Decisions.Draw(4) != 0 {
		f.cutLeaderLinks(leaderIsolated)
	}
	f.ShortenTimeouts(leader)
}
