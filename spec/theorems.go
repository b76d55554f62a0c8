package spec

// theorems are Raft's guarantees (Figure 3.2, §6.4), and what a client may conclude from an outcome. They follow from
// the lemmas. ServeRead, ReadIndex and BecomeLeader each state one more guarantee, in a call of require. The prover in
// tools/prove proves them all, with the help of hints.go.
var theorems = []lemma{
	{"Election Safety", "No two servers lead the same term.", func(s *State, i, j Server) bool {
		a := s.server(i)
		b := s.server(j)
		return implies(a.role == Leader && b.role == Leader && a.term == b.term, i == j)
	}},
	{"Log Matching", "Logs that end with the same index and term are the same.", func(s *State, a, b logID) bool {
		return implies(s.made(a) && s.made(b) && s.last(a) == s.last(b) && s.termOf(a) == s.termOf(b), a == b)
	}},
	{
		"Leader Completeness", "A leader has all that a server of its term or an earlier one takes to be committed.",
		func(s *State, i, j Server) bool {
			a := s.server(i)
			b := s.server(j)
			return implies(a.role == Leader && b.term <= a.term, s.in(b.commit, a.log))
		},
	},
	{"Commits Agree", "All entries that have ever been committed are in one log.", func(s *State, a, b logID) bool {
		on(s.committedIn(a), s.committedIn(b))
		return implies(s.committedIn(a) > 0 && s.committedIn(b) > 0, s.in(a, b) || s.in(b, a))
	}},
	{"State Machine Safety", "Of the committed logs of any two servers, one is a prefix of the other.", func(s *State, i, j Server) bool {
		a := s.server(i).commit
		b := s.server(j).commit
		return s.in(a, b) || s.in(b, a)
	}},
	{
		"Read Safety", "The index of a confirmed read covers all that was committed, in any term, before the read began.",
		func(s *State, r Read, e logID) bool {
			return implies(s.read(r).confirmed && s.precedes(e, r), s.last(e) <= s.read(r).index)
		},
	},
	{"Lease Safety", "No later term had a leader when a confirmed lease read was accepted.", func(s *State, r Read) bool {
		return implies(s.read(r).confirmed && s.read(r).leased, s.successor(r) == 0)
	}},
	{
		"Committed Proposals",
		"A proposal that a server reports as committed is in the log of every leader from that server's term on.",
		func(s *State, e logID, u Term, i Server) bool {
			x := s.outcome(e)
			v := s.server(i)
			return implies(x.committed && s.led(u) && x.term <= u, s.in(e, s.leaderLog(u))) &&
				implies(x.committed && v.role == Leader && x.term <= v.term, s.in(e, v.log))
		},
	},
	{
		"Lost Proposals", "A proposal that is reported as lost is never committed, and no server takes it to be.",
		func(s *State, e logID, t Term, i Server) bool {
			return implies(s.outcome(e).lost, !s.committed(e, t) && !s.in(e, s.server(i).commit))
		},
	},
}
