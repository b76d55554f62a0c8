package spec

// Timeout makes a server begin an election, because its election timer has fired (§3.4) or because the leader is
// transferring leadership to it (§3.10).
func (s *State) Timeout(i Server) *Refusal {
	v := s.server(i)
	switch {
	case v.role == Down || v.role == Leader:
		return refuse("Timeout", i, "its role is %v", v.role)
	case !s.mayCampaign(v, i):
		return refuse("Timeout", i, "it is no voter of its configuration, nor was one of the one before while that is not replaced")
	case s.isBound(i, v.term+1):
		return refuse("Timeout", i, "it has promised to support a lease that has not expired")
	}
	s.enterTerm(i, v.term+1, Candidate, i)
	return nil
}

// mayCampaign reports whether a server is a voter, or was a voter before a change that it does not know to be
// committed. A server that is being removed may still be needed as leader to commit that change (§4.2.2).
func (s *State) mayCampaign(v *server, i Server) bool {
	c := s.newest(v.log)
	return s.configuration(c).counted().has(i) ||
		(s.last(c) > s.last(v.commit) && s.configuration(s.previous(c)).counted().has(i))
}

// RequestVote sends a candidate's vote request for term t, with the index and term of the candidate's last entry
// (§3.6.1). The candidate's vote for itself must be durable.
func (s *State) RequestVote(i, to Server, t Term, last Index, lastTerm Term) *Refusal {
	log := s.ballot(t, i).log
	switch {
	case !s.voted(i, t, i):
		return refuse("RequestVote", i, "it has not campaigned for term %d, or its vote for itself is not durable", t)
	case s.last(log) != last || s.termOf(log) != lastTerm:
		return refuse("RequestVote", i, "its log ends at %d of term %d, not at %d of term %d", s.last(log), s.termOf(log), last, lastTerm)
	}
	x := s.exchange(t, i)
	x.asked = x.asked.with(to)
	s.spoke(i, t)
	return nil
}

// HandleRequestVote makes a server vote for a candidate. A server votes at most once per term, and only for a candidate
// whose log is at least as up-to-date as its own (§3.6.1). The candidate need not be in the server's configuration
// (§4.1).
func (s *State) HandleRequestVote(i, candidate Server) *Refusal {
	v := s.server(i)
	log := s.ballot(v.term, candidate).log
	switch {
	case v.role == Down || !s.exchange(v.term, candidate).asked.has(i):
		return refuse("HandleRequestVote", i, "it is %v, or %d has not asked for its vote in term %d", v.role, candidate, v.term)
	case v.vote != Nobody && v.vote != candidate:
		return refuse("HandleRequestVote", i, "it has voted for %d in term %d, not for %d", v.vote, v.term, candidate)
	case !s.upToDate(log, v.log):
		return refuse("HandleRequestVote", i, "its log ends at %d of term %d, which is more up-to-date than that of %d, at %d of term %d",
			s.last(v.log), s.termOf(v.log), candidate, s.last(log), s.termOf(log))
	case v.vote != candidate && s.isBound(i, v.term):
		return refuse("HandleRequestVote", i, "it has promised to support a lease that has not expired")
	case v.vote != candidate:
		v.vote = candidate
		s.changed(i, true)
	}
	return nil
}

// upToDate reports whether a log is at least as up-to-date as another.
func (s *State) upToDate(log, other logID) bool {
	a := s.entry(log)
	b := s.entry(other)
	return a.term > b.term || (a.term == b.term && a.index >= b.index)
}

// GrantVote sends a server's vote in term t to the candidate. The vote must be durable.
func (s *State) GrantVote(i, to Server, t Term) *Refusal {
	if !s.voted(i, t, to) {
		return refuse("GrantVote", i, "its vote for %d in term %d is not durable", to, t)
	}
	x := s.exchange(t, to)
	x.granted = x.granted.with(i)
	s.spoke(i, t)
	return nil
}

// HandleGrantedVote makes a candidate count a vote that was sent to it.
func (s *State) HandleGrantedVote(i, from Server) *Refusal {
	v := s.server(i)
	if v.role != Candidate || !s.exchange(v.term, i).granted.has(from) {
		return refuse("HandleGrantedVote", i, "it is %v, or %d has sent no vote for it in term %d", v.role, from, v.term)
	}
	v.votes = v.votes.with(from)
	return nil
}

// BecomeLeader makes a candidate leader if it has a quorum of votes. Its own vote counts once it
// is durable.
func (s *State) BecomeLeader(i Server) *Refusal {
	v := s.server(i)
	c := s.configuration(s.newest(v.log))
	votes := v.votes
	if s.voted(i, v.term, i) {
		votes = votes.with(i)
	}
	switch {
	case v.role != Candidate:
		return refuse("BecomeLeader", i, "its role is %v, not candidate", v.role)
	case !c.isQuorum(votes):
		return refuse("BecomeLeader", i, "%d votes are no quorum of %d voters and %d outgoing voters in term %d",
			votes.count(), c.Voters.count(), c.Outgoing.count(), v.term)
	}
	earlier := s.led(v.term)
	s.recordLeader(i, v.term, v.log, votes)
	if s.audited {
		s.require("no term is ever won twice", func() bool { return !earlier })
	}
	v.role = Leader
	return nil
}

// UpdateTerm makes a server a follower in a higher term, which it has learned of from another server's message (§3.3).
func (s *State) UpdateTerm(i, from Server, t Term) *Refusal {
	v := s.server(i)
	switch {
	case v.role == Down || t <= v.term:
		return refuse("UpdateTerm", i, "it is %v, or term %d is not above its own, %d", v.role, t, v.term)
	case s.server(from).sentTerm < t:
		return refuse("UpdateTerm", i, "%d has sent nothing of term %d", from, t)
	}
	s.enterTerm(i, t, Follower, Nobody)
	return nil
}

// StepDown makes a candidate or a leader a follower in the same term, because it heard from the term's leader or lost
// contact with a quorum (§6.2).
func (s *State) StepDown(i Server) *Refusal {
	v := s.server(i)
	if v.role == Down || v.role == Follower {
		return refuse("StepDown", i, "its role is %v", v.role)
	}
	v.role = Follower
	v.votes = 0
	return nil
}

// enterTerm begins a higher term on a server, with the given role and vote.
func (s *State) enterTerm(i Server, t Term, role Role, vote Server) {
	v := s.server(i)
	s.exchange(v.term, i).known = v.commit
	v.term = t
	v.role = role
	v.vote = vote
	v.votes = 0
	v.matched = 0
	s.changed(i, vote != Nobody)
}
