package spec

// The specification models leases (§6.4.1) without clocks, by the order of events alone. Its only assumption about time
// is that the leader's lease for a round expires before any server's promise for that round ends. A server that is
// bound by a promise therefore can't vote until Expire has happened. Neither a restart nor a hint that the leader is
// gone releases a promise.

// Promise makes a server support the lease of a round. Until that lease expires, the server does not vote in a later
// term.
func (s *State) Promise(i Server, t Term, round uint64) *Refusal {
	v := s.server(i)
	x := s.exchange(t, i)
	if v.term != t {
		return refuse("Promise", i, "it is in term %d, and the round of term %d", v.term, t)
	}
	x.promised = max(x.promised, round)
	return nil
}

// Expire ends the leases of a term's rounds, up to and including the given round. It may happen at any time.
func (s *State) Expire(t Term, round uint64) {
	x := s.rounds(t)
	x.expired = max(x.expired, round)
}

// HandOver makes a leader tell a server to campaign, in a leadership transfer (§3.10). Promises do not bind in the
// election of the next term, so the leader may not use its lease for the rest of its term.
func (s *State) HandOver(i Server) *Refusal {
	v := s.server(i)
	if v.role != Leader {
		return refuse("HandOver", i, "its role is %v", v.role)
	}
	s.rounds(v.term + 1).calledBy = v.term
	return nil
}

// binds reports whether a server's promise to the leader of term t forbids it to vote in term u.
func (s *State) binds(i Server, t, u Term) bool {
	return 0 < t && t < u && s.exchange(t, i).promised > s.rounds(t).expired && s.rounds(u).calledBy == 0
}

// isBound reports whether any promise forbids a server to vote in a term.
func (s *State) isBound(i Server, u Term) bool {
	return s.firstTerm(func(t Term) bool { return s.binds(i, t, u) }) != 0
}

// AcceptLeaseRead is [State.AcceptRead] for a read that needs no new round. Any round whose lease has not expired
// yet lets [State.ConfirmRead] confirm the read, if a quorum has promised to support that lease.
func (s *State) AcceptLeaseRead(i Server, r Read) *Refusal {
	v := s.server(i)
	x := s.read(r)
	switch {
	case v.role != Leader:
		return refuse("AcceptLeaseRead", i, "its role is %v", v.role)
	case s.rounds(v.term+1).calledBy != 0:
		return refuse("AcceptLeaseRead", i, "it has told a server to campaign, which ends its lease of term %d", v.term)
	case r > s.allReads().begun || x.term != 0:
		return refuse("AcceptLeaseRead", i, "read %d has not begun, or is accepted already", r)
	}
	s.recordAccepted(r, v.term)
	x.term = v.term
	x.index = s.readIndex(v)
	x.after = s.rounds(v.term).expired
	x.leased = true
	return nil
}
