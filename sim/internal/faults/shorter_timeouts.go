package faults

// shortenTimeouts restarts the running servers other than the leader with a shorter election timeout. It usually also
// cuts the leader off, which is the worst case for a lease, because the leader does not learn of the new timeout and
// continues to serve reads.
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
