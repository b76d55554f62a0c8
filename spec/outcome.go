package spec

// ReportOutcome makes a server tell a client that a proposal is committed, or that it is lost. The proposal is the
// entry that the leader of term t has created at an index. The server may no longer have that entry, so it only
// compares t with the term of the committed entry at that index. Terms never decrease along a log, so a committed entry
// of a later term at a lower index also proves that the proposal is lost.
func (s *State) ReportOutcome(i Server, index Index, t Term, committed bool) *Refusal {
	v := s.server(i)
	proposal := s.prefix(s.leaderLog(t), index)
	e := s.prefix(v.commit, index)
	x := s.outcome(proposal)
	switch {
	case s.last(proposal) != index || s.termOf(proposal) != t:
		return refuse("ReportOutcome", i, "no leader has made an entry %d in term %d", index, t)
	case index > s.last(v.commit) && s.termOf(e) <= t:
		return refuse("ReportOutcome", i, "it reports on entry %d, but its commit index is %d", index, s.last(v.commit))
	case committed && s.termOf(e) != t:
		return refuse("ReportOutcome", i, "it reports entry %d of term %d as committed, but entry %d of term %d is",
			index, t, s.last(e), s.termOf(e))
	case !committed && s.termOf(e) == t:
		return refuse("ReportOutcome", i, "it reports entry %d of term %d as lost, but that is committed", index, t)
	case !committed:
		x.lost = true
		x.instead = e
	case !x.committed || v.term < x.term:
		x.committed = true
		x.term = v.term
	}
	return nil
}
