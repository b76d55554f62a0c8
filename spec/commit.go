package spec

// AdvanceCommitIndex makes a leader commit its log up to an entry of its own term that is durable on a quorum of its
// configuration (§3.6.2).
func (s *State) AdvanceCommitIndex(i Server, index Index) *Refusal {
	v := s.server(i)
	c := s.configuration(s.newest(v.log))
	e := s.prefix(v.log, index)
	switch {
	case v.role != Leader || index <= s.last(v.commit) || index > s.last(v.log):
		return refuse("AdvanceCommitIndex", i, "it is %v, or %d is not between its commit index, %d, and the end of its log, %d",
			v.role, index, s.last(v.commit), s.last(v.log))
	case s.termOf(e) != v.term:
		return refuse("AdvanceCommitIndex", i, "entry %d is of term %d, not of its own, %d", index, s.termOf(e), v.term)
	}
	have := c.counted().filter(func(j Server) bool {
		if j == i {
			return s.in(e, s.durable(i).log)
		}
		return s.exchange(v.term, j).match >= index
	})
	if !c.isQuorum(have) {
		return refuse("AdvanceCommitIndex", i, "the %d that have entry %d are no quorum of %d voters and %d outgoing voters",
			have.count(), index, c.Voters.count(), c.Outgoing.count())
	}
	s.recordCommit(v.term, e, have)
	v.commit = e
	return nil
}

// Heartbeat sends the leader's commit index, capped at the receiver's match index, because the
// message carries no consistency check.
func (s *State) Heartbeat(i, to Server, t Term, commit Index) *Refusal {
	v := s.server(i)
	x := s.exchange(t, to)
	switch {
	case v.role != Leader || v.term != t:
		return refuse("Heartbeat", i, "it is %v of term %d, and the message of term %d", v.role, v.term, t)
	case commit > s.last(v.commit) || commit > x.match:
		return refuse("Heartbeat", i, "it tells %d of commit index %d, but knows only of %d, and that %d has %d entries",
			to, commit, s.last(v.commit), to, x.match)
	}
	x.heartbeat = max(x.heartbeat, commit)
	s.spoke(i, t)
	return nil
}

// HandleHeartbeat makes a follower adopt the commit index of a heartbeat.
func (s *State) HandleHeartbeat(i, from Server, t Term, commit Index) *Refusal {
	v := s.server(i)
	switch {
	case v.role != Follower || v.term != t || s.election(t).leader != from || commit > s.exchange(t, i).heartbeat:
		return refuse("HandleHeartbeat", i, "it is %v of term %d, or %d has not told it of commit index %d in term %d",
			v.role, v.term, from, commit, t)
	case commit > s.last(v.log):
		return refuse("HandleHeartbeat", i, "its log ends at %d, below commit index %d", s.last(v.log), commit)
	}
	s.raiseCommit(v, commit)
	return nil
}

// InferCommit lets a server conclude from the newest configuration entry in its log that the previous configuration
// entry is committed, because a leader begins a change only after the previous change is committed (§4.1).
func (s *State) InferCommit(i Server, index Index) *Refusal {
	v := s.server(i)
	if most := s.proven(v.log); v.role == Down || index > most {
		return refuse("InferCommit", i, "nothing told it of commit index %d; its log proves %d committed", index, most)
	}
	s.raiseCommit(v, index)
	return nil
}

// proven is the index of a log's second newest configuration entry, which the log alone proves to be committed.
func (s *State) proven(log logID) Index { return s.last(s.previous(s.newest(log))) }

// raiseCommit raises a server's commit index, unless it is already as high. The index must be within the server's log.
func (s *State) raiseCommit(v *server, index Index) {
	if index > s.last(v.commit) {
		v.commit = s.prefix(v.log, index)
	}
}
