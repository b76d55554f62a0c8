package spec

// serverLemmas are the part of the inductive invariant that relates servers and messages to the history.
var serverLemmas = []lemma{
	{"memory is the last write", "A server's term, vote and log are those of its last write.", func(s *State, i Server) bool {
		v := s.server(i)
		w := s.write(i, v.written)
		on(v.term)
		on(v.synced)
		on(v.written)
		on(v.log)
		return v.synced <= v.written && w.term == v.term && w.vote == v.vote && w.log == v.log && s.durable(i).term <= v.term
	}},
	{"roles", "Only followers match a leader's log, and server zero never runs.", func(s *State, i Server) bool {
		v := s.server(i)
		on(v.role)
		return Down <= v.role && v.role <= Leader && implies(v.role != Down, i != Nobody) && implies(v.role != Follower, v.matched == 0)
	}},
	{"writes are of logs", "A write holds a log that exists and has no entry of a later term.", func(s *State, i Server, n serial) bool {
		w := s.write(i, n)
		on(w.term)
		on(w.log)
		return implies(s.queued(i, n), s.made(w.log) && s.termOf(w.log) <= w.term)
	}},
	{"writes go forward", "From write to write terms rise, and a term has one vote.", func(s *State, i Server, m, n serial) bool {
		a := s.write(i, m)
		b := s.write(i, n)
		on(a.term, b.term)
		return implies(s.queued(i, m) && s.queued(i, n) && m < n,
			a.term <= b.term && implies(a.term == b.term && a.vote != Nobody, b.vote == a.vote && !b.casts))
	}},
	{
		"only the superseded is removed", "A later write lacks an entry only if that is superseded.",
		func(s *State, i Server, m, n serial, e logID) bool {
			a := s.write(i, m)
			b := s.write(i, n)
			on(s.in(e, a.log), b.log)
			return implies(s.queued(i, m) && s.queued(i, n) && m < n && s.in(e, a.log), s.in(e, b.log) || s.superseded(e))
		},
	},
	{
		"the leader's entries stay", "Within a term, only entries that its leader lacks are removed.",
		func(s *State, i Server, m, n serial, e logID) bool {
			a := s.write(i, m)
			b := s.write(i, n)
			on(s.in(e, a.log), b.log)
			return implies(s.queued(i, m) && s.queued(i, n) && m < n && a.term == b.term && s.in(e, a.log),
				s.in(e, b.log) || (s.led(a.term) && !s.in(e, s.leaderLog(a.term))))
		},
	},
	{
		"pending votes", "A pending vote is the server's own candidacy, or for a log at least as up-to-date.",
		func(s *State, i Server, n serial) bool {
			w := s.write(i, n)
			on(w.casts)
			return implies(s.queued(i, n) && w.casts, i != Nobody && implies(w.vote == i, s.termOf(w.log) < w.term) &&
				implies(w.vote != i, s.voted(w.vote, w.term, w.vote) && s.upToDate(s.ballot(w.term, w.vote).log, w.log)))
		},
	},
	{"durable votes", "A server's disk shows its vote, or a later term.", func(s *State, i Server, t Term) bool {
		d := s.durable(i)
		on(s.ballot(t, i).vote)
		return implies(s.ballot(t, i).vote != Nobody, t < d.term || (t == d.term && d.vote != Nobody))
	}},
	{"durable is stored", "A durable write has stored the entries of its term.", func(s *State, i Server, n serial, e logID) bool {
		w := s.write(i, n)
		on(s.in(e, w.log))
		return implies(n <= s.server(i).synced && s.in(e, w.log) && s.termOf(e) == w.term && e != empty, s.stored(i, e))
	}},
	{"stored stays", "A stored entry stays on the disk, unless it is superseded.", func(s *State, i Server, e logID) bool {
		on(s.stored(i, e))
		return implies(s.stored(i, e), s.in(e, s.durable(i).log) || s.superseded(e))
	}},
	{"candidates", "A candidate has not led its term, and has the log with which it campaigns.", func(s *State, i Server) bool {
		v := s.server(i)
		on(v.role)
		return implies(v.role == Candidate, s.election(v.term).leader != i &&
			implies(s.voted(i, v.term, i), s.ballot(v.term, i).log == v.log))
	}},
	{"candidates' writes", "A candidate's log does not change in its term.", func(s *State, i Server, n serial) bool {
		v := s.server(i)
		w := s.write(i, n)
		on(w.term)
		return implies(v.role == Candidate && s.queued(i, n) && w.term == v.term, w.log == v.log)
	}},
	{"counted votes", "A candidate counts durable votes only.", func(s *State, i, j Server) bool {
		v := s.server(i)
		on(v.votes.has(j))
		return implies(v.role == Candidate && v.votes.has(j), s.voted(j, v.term, i))
	}},
	{"sent requests", "A request for a vote comes from a durable candidacy.", func(s *State, t Term, i, j Server) bool {
		on(s.exchange(t, i).asked.has(j))
		return implies(s.exchange(t, i).asked.has(j), s.voted(i, t, i))
	}},
	{"sent votes", "A vote that was sent is durable.", func(s *State, t Term, i, j Server) bool {
		on(s.exchange(t, i).granted.has(j))
		return implies(s.exchange(t, i).granted.has(j), s.voted(j, t, i))
	}},
	{"leaders", "A leader is the one that its term elected, and has all that it made.", func(s *State, i Server) bool {
		v := s.server(i)
		on(v.role)
		return implies(v.role == Leader, s.election(v.term).leader == i && s.leaderLog(v.term) == v.log)
	}},
	{"leaders know their commits", "A leader knows of all that was committed in its term.", func(s *State, i Server, e logID) bool {
		v := s.server(i)
		on(v.role, s.committedIn(e))
		return implies(v.role == Leader && s.committedIn(e) == v.term, s.in(e, v.commit) && s.termOf(v.commit) == v.term)
	}},
	{
		"commit indexes", "What a server takes to be committed was committed up to its term, and is in its log.",
		func(s *State, i Server) bool {
			v := s.server(i)
			on(v.commit)
			return s.committed(v.commit, v.term) && implies(v.role != Down, s.in(v.commit, v.log))
		},
	},
	{
		"earlier commit indexes", "What a server took to be committed when it left a term was committed up to that term.",
		func(s *State, t Term, i Server) bool {
			on(s.exchange(t, i).known)
			return s.committed(s.exchange(t, i).known, t)
		},
	},
	{
		"sent indexes", "Messages speak of indexes that the leader has, and heartbeats of acknowledged ones.",
		func(s *State, t Term, i Server) bool {
			x := s.exchange(t, i)
			end := s.last(s.leaderLog(t))
			on(x.commit)
			on(x.snapshot)
			on(x.heartbeat)
			on(x.match)
			on(x.matches)
			return x.commit <= end && x.snapshot <= end && x.heartbeat <= x.match && x.match <= x.matches && x.matches <= end &&
				implies(x.matches > 0, t <= s.durable(i).term)
		},
	},
	{"sent commits", "What a leader has sent as committed is committed.", func(s *State, t Term, i Server, e logID) bool {
		x := s.exchange(t, i)
		on(x.commit, s.in(e, s.leaderLog(t)))
		return implies(s.in(e, s.leaderLog(t)) && (s.last(e) <= x.commit || s.last(e) <= x.heartbeat || s.last(e) <= x.snapshot),
			s.committed(e, t))
	}},
	{"matched is held", "A follower has as many entries as it has matched.", func(s *State, i Server) bool {
		v := s.server(i)
		on(v.matched)
		return v.matched <= s.last(v.log)
	}},
	{"matched is the leader's", "The entries that a follower has matched are in its leader's log.", func(s *State, i Server, e logID) bool {
		v := s.server(i)
		on(s.in(e, v.log))
		return implies(s.in(e, v.log) && s.last(e) <= v.matched, s.in(e, s.leaderLog(v.term)))
	}},
	{
		"agreements", "What a follower is to acknowledge is in a write of that term, and the leader's or committed.",
		func(s *State, t Term, i Server) bool {
			v := s.server(i)
			x := s.exchange(t, i)
			w := s.write(i, x.agreedAt)
			on(x.agreedUntil)
			return x.agreedUntil <= v.crashes+1 && implies(s.remembers(i, t),
				x.agreedAt <= v.written && w.term == t && s.in(x.agreed, w.log) &&
					(s.in(x.agreed, s.leaderLog(t)) || s.committed(x.agreed, t)))
		},
	},
	{
		"acknowledged is stored", "A follower has stored the leader's own entries that it has acknowledged.",
		func(s *State, t Term, i Server, e logID) bool {
			on(s.exchange(t, i).matches, s.in(e, s.leaderLog(t)))
			return implies(s.in(e, s.leaderLog(t)) && s.last(e) <= s.exchange(t, i).matches && s.termOf(e) == t && e != empty,
				s.stored(i, e))
		},
	},
	{
		"acknowledged stays", "A follower keeps all entries that it has acknowledged while it stays in the same term.",
		func(s *State, i Server, n serial, e logID) bool {
			w := s.write(i, n)
			on(s.in(e, s.leaderLog(w.term)))
			return implies(s.queued(i, n) && s.in(e, s.leaderLog(w.term)) && s.last(e) <= s.exchange(w.term, i).matches, s.in(e, w.log))
		},
	},
	{"echoes", "An echo is of a round that has begun.", func(s *State, t Term, i Server) bool {
		x := s.exchange(t, i)
		on(x.echo)
		on(x.echoes)
		return x.echo <= x.echoes && x.echoes <= s.rounds(t).latest
	}},
	{"what precedes a read", "An entry that precedes a read is committed, and the read has begun.", func(s *State, e logID) bool {
		first := s.witness(e).firstRead
		on(first)
		//nolint:staticcheck // For the solvers an integer can be negative.
		return 0 <= first && first <= s.allReads().begun && implies(first > 0, s.committedIn(e) > 0)
	}},
	{"accepted reads", "An accepted read has begun.", func(s *State, r Read) bool {
		on(s.read(r).term)
		return implies(s.read(r).term != 0, r <= s.allReads().begun)
	}},
	{
		"read indexes", "A read's index covers all that precedes it, unless its leader already had a successor.",
		func(s *State, r Read, e logID) bool {
			x := s.read(r)
			on(x.index, s.witness(e).firstRead)
			return implies(x.term != 0 && s.successor(r) == 0 && s.precedes(e, r), s.last(e) <= x.index)
		},
	},
	{"successors", "A successor was elected without entries of terms after the read's.", func(s *State, r Read) bool {
		t := s.read(r).term
		u := s.successor(r)
		on(u)
		return implies(u != 0, s.led(u) && t < u && s.termOf(s.base(u)) <= t)
	}},
	{"electors do not echo", "A successor's electors echo no round that began after the read.", func(s *State, r Read, i Server) bool {
		x := s.read(r)
		u := s.successor(r)
		on(s.electors(u).has(i))
		return implies(u != 0 && !x.leased && s.electors(u).has(i), s.exchange(x.term, i).echoes <= x.after)
	}},
	{"called elections", "Only the leader of the previous term calls an election.", func(s *State, u Term) bool {
		t := s.rounds(u).calledBy
		on(t)
		return implies(t != 0, s.led(t) && u == t+1)
	}},
	{"pending votes are free", "A pending vote breaks no promise.", func(s *State, i Server, n serial, t Term) bool {
		w := s.write(i, n)
		on(w.casts, s.exchange(t, i).promised)
		return implies(s.queued(i, n) && w.casts, !s.binds(i, t, w.term))
	}},
	{"votes are free", "A durable vote breaks no promise.", func(s *State, i Server, t, u Term) bool {
		on(s.ballot(u, i).vote, s.exchange(t, i).promised)
		return implies(s.ballot(u, i).vote != Nobody, !s.binds(i, t, u))
	}},
	{
		"electors do not promise", "A successor's electors support only leases that had expired before a lease read.",
		func(s *State, r Read, i Server) bool {
			x := s.read(r)
			u := s.successor(r)
			on(s.electors(u).has(i))
			return implies(u != 0 && x.leased && s.electors(u).has(i), s.exchange(x.term, i).promised <= x.after)
		},
	},
	{"confirmed reads", "A confirmed read was accepted by a leader without a successor.", func(s *State, r Read) bool {
		x := s.read(r)
		on(x.confirmed)
		return implies(x.confirmed, x.term != 0 && s.successor(r) == 0)
	}},
	{"reported commits", "What is reported as committed in a term was committed by then.", func(s *State, e logID) bool {
		x := s.outcome(e)
		on(x.committed)
		return implies(x.committed, s.committed(e, x.term))
	}},
	{"reported losses", "A committed entry excludes a lost proposal from its log.", func(s *State, e logID) bool {
		x := s.outcome(e)
		on(x.lost)
		return implies(x.lost, s.committedIn(x.instead) > 0 && x.instead != e &&
			(s.last(x.instead) == s.last(e) || (s.last(x.instead) < s.last(e) && s.termOf(x.instead) > s.termOf(e))))
	}},
}
