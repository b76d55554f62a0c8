package spec

// historyLemmas are the part of the inductive invariant that refers only to the history, and not to servers or
// messages.
var historyLemmas = []lemma{
	{"made is closed", "The entries before an existing entry exist.", func(s *State, a, b logID) bool {
		on(s.in(a, b))
		return implies(s.made(b) && s.in(a, b), s.made(a))
	}},
	{"candidates' logs", "A vote is for a log of earlier terms.", func(s *State, t Term, i Server) bool {
		b := s.ballot(t, i)
		on(b.vote)
		return implies(b.vote != Nobody, i != Nobody && t > 0 && s.made(b.log) && s.termOf(b.log) < t)
	}},
	{
		"votes are for candidates", "A vote is for a server that voted for itself, with the same log.",
		func(s *State, t Term, i, c Server) bool {
			on(s.ballot(t, i).vote, s.ballot(t, c).vote)
			return implies(s.voted(i, t, c), s.voted(c, t, c) && s.ballot(t, i).log == s.ballot(t, c).log)
		},
	},
	{"leaders campaigned", "A leader voted for itself.", func(s *State, t Term, i Server) bool {
		on(s.ballot(t, i).vote)
		return implies(s.led(t) && s.election(t).leader == i, s.voted(i, t, i))
	}},
	{"leaders won", "A leader's electors are a quorum of the configuration in its log.", func(s *State, t Term) bool {
		on(s.base(t))
		on(s.electors(t))
		return implies(s.led(t), t > 0 && s.made(s.base(t)) && s.termOf(s.base(t)) < t && s.decides(s.electors(t), s.newest(s.base(t))))
	}},
	{"electors voted", "Each elector's vote for the leader is durable.", func(s *State, t Term, i Server) bool {
		on(s.electors(t).has(i))
		return implies(s.led(t) && s.electors(t).has(i), s.voted(i, t, s.election(t).leader))
	}},
	{"made by a leader", "An entry's term has a leader.", func(s *State, e logID) bool {
		on(s.made(e))
		return implies(s.made(e) && e != empty, s.termOf(e) > 0 && s.led(s.termOf(e)))
	}},
	{"a leader has what it made", "An entry is in the log of its term's leader.", func(s *State, e logID) bool {
		on(s.made(e), s.leaderLog(s.termOf(e)))
		return implies(s.made(e) && e != empty, s.in(e, s.leaderLog(s.termOf(e))))
	}},
	{"leaders' logs", "A leader only appends entries of its term.", func(s *State, t Term) bool {
		log := s.leaderLog(t)
		on(log)
		return implies(s.led(t), s.made(log) && s.in(s.base(t), log) && (s.termOf(log) == t || log == s.base(t))) &&
			implies(!s.led(t), log == empty)
	}},
	{"stored is made", "A stored entry exists.", func(s *State, i Server, e logID) bool {
		on(s.stored(i, e))
		return implies(s.stored(i, e), s.made(e))
	}},
	{"stored is closed", "An entry is stored with all earlier ones of its term.", func(s *State, i Server, e, f logID) bool {
		on(s.stored(i, f), s.in(e, f))
		return implies(s.stored(i, f) && s.in(e, f) && s.termOf(e) == s.termOf(f), s.stored(i, e))
	}},
	{"configurations follow", "Each configuration may follow the one before it.", func(s *State, c logID) bool {
		on(s.configuration(c).Voters, s.previous(c))
		return implies(s.isChange(c), s.configuration(s.previous(c)).leadsTo(s.configuration(c)))
	}},
	{
		"what allowed a change", "A change follows an entry of its own term that is in the previous configuration.",
		func(s *State, c logID) bool {
			y := s.allowedBy(c)
			on(y)
			return implies(s.isChange(c), s.made(y) && s.in(s.previous(c), y) && s.in(y, c) && y != c && s.termOf(y) == s.termOf(c) &&
				s.decides(s.witness(c).allowedQuorum, s.previous(c)))
		},
	},
	{
		"it was stored", "A quorum of the previous configuration has stored the entry that allowed a change.",
		func(s *State, c logID, i Server) bool {
			on(s.witness(c).allowedQuorum.has(i))
			return implies(s.isChange(c) && s.witness(c).allowedQuorum.has(i), s.stored(i, s.allowedBy(c)))
		},
	},
	{"superseded by a leader", "An entry is superseded by the leader of a later term.", func(s *State, e logID) bool {
		on(s.superseded(e))
		return implies(s.superseded(e), s.made(e) && e != empty && s.led(s.supersededIn(e)) && s.termOf(e) < s.supersededIn(e))
	}},
	{
		"superseded is not stored", "No elector of the leader that supersedes an entry ever stores the entry in the entry's term.",
		func(s *State, e logID, i Server) bool {
			on(s.electors(s.supersededIn(e)).has(i))
			return implies(s.superseded(e) && s.electors(s.supersededIn(e)).has(i), !s.stored(i, e))
		},
	},
	{
		"electors are near",
		"A superseding leader's configuration at its election is adjacent to each that the entry's own leader has from that entry on.",
		func(s *State, e, m logID) bool {
			on(s.superseded(e), s.in(e, m))
			return implies(s.superseded(e) && s.made(m) && s.termOf(m) == s.termOf(e) && s.in(e, m),
				s.adjacent(s.newest(s.base(s.supersededIn(e))), s.newest(m)))
		},
	},
	{
		"electors stay near",
		"If a superseding leader's elector stores the old leader's newest configuration in the old term, the election used that one.",
		func(s *State, e logID, i Server, x logID) bool {
			u := s.supersededIn(e)
			now := s.newest(s.leaderLog(s.termOf(e)))
			on(s.electors(u).has(i), s.stored(i, x))
			return implies(s.superseded(e) && s.electors(u).has(i) && s.stored(i, x) && s.termOf(x) == s.termOf(e) && s.in(now, x),
				s.newest(s.base(u)) == now)
		},
	},
	{"after the superseded", "What follows a superseded entry in its term is superseded.", func(s *State, e, f logID) bool {
		on(s.superseded(e), s.in(e, f))
		return implies(s.superseded(e) && s.made(f) && s.in(e, f) && s.termOf(e) == s.termOf(f), s.superseded(f))
	}},
	{
		"votes respect", "A candidate has each entry that its voter stored in an earlier term, unless it is superseded.",
		func(s *State, i Server, t Term, e logID) bool {
			b := s.ballot(t, i)
			on(b.vote, s.stored(i, e))
			return implies(b.vote != Nobody && s.stored(i, e) && s.termOf(e) < t, s.in(e, b.log) || s.superseded(e))
		},
	},
	{"later entries hold", "An entry is in each log that ends in a later term, unless it is superseded.", func(s *State, e, f logID) bool {
		on(s.made(e), s.made(f))
		return implies(s.made(e) && s.made(f) && s.termOf(e) < s.termOf(f), s.in(e, f) || s.superseded(e))
	}},
	{"leaders hold", "A later leader is elected with an entry, unless it is superseded.", func(s *State, t Term, e logID) bool {
		on(s.base(t), s.made(e))
		return implies(s.led(t) && s.made(e) && s.termOf(e) < t, s.in(e, s.base(t)) || s.superseded(e))
	}},
	{"committed by a leader", "A committed entry exists, and a leader committed it.", func(s *State, e logID) bool {
		on(s.committedIn(e))
		return implies(s.committedIn(e) > 0, s.made(e) && s.led(s.committedIn(e)))
	}},
	{"committed is closed", "An entry is committed with all before it.", func(s *State, a, b logID) bool {
		on(s.in(a, b), s.committedIn(b))
		return implies(s.in(a, b) && s.committedIn(b) > 0, s.committed(a, s.committedIn(b)))
	}},
	{
		"what committed it", "An entry is committed with an entry of the leader's term, by a quorum of the leader's configuration.",
		func(s *State, e logID) bool {
			w := s.witness(e)
			on(w.commitEntry)
			return implies(w.committedIn > 0, s.in(e, w.commitEntry) && s.in(w.commitEntry, w.commitLog) && s.made(w.commitLog) &&
				s.termOf(w.commitEntry) == w.committedIn && s.termOf(w.commitLog) == w.committedIn &&
				s.decides(w.commitQuorum, s.newest(w.commitLog)))
		},
	},
	{
		"its quorum stored it", "The quorum that committed an entry has stored the leader's own entry.",
		func(s *State, e logID, i Server) bool {
			w := s.witness(e)
			on(w.commitQuorum.has(i))
			return implies(w.committedIn > 0 && w.commitQuorum.has(i), s.stored(i, w.commitEntry))
		},
	},
	{"a change proves a commit", "The configuration before a change is committed.", func(s *State, c logID) bool {
		on(s.previous(c))
		return implies(s.isChange(c), s.committed(s.previous(c), s.termOf(c)))
	}},
}

// historyTheorems need no induction: in any state, each follows from historyLemmas and the theorems before it.
var historyTheorems = []lemma{
	{"quorums overlap", "Quorums of adjacent configurations have a server in common.", func(s *State, p, q Set, a, b logID) bool {
		on(p.common(q), s.decides(p, s.newest(a)), s.decides(q, s.newest(b)))
		return implies(s.made(a) && s.made(b) && s.decides(p, s.newest(a)) && s.decides(q, s.newest(b)) &&
			s.adjacent(s.newest(a), s.newest(b)),
			p.has(p.common(q)) && q.has(p.common(q)))
	}},
	{"one term, one log", "Of two entries of one term, one follows the other.", func(s *State, a, b logID) bool {
		on(s.made(a), s.made(b))
		return implies(s.made(a) && s.made(b) && s.termOf(a) == s.termOf(b), s.in(a, b) || s.in(b, a))
	}},
	{"in force where it was allowed", "The entry that allowed a change has the previous configuration.", func(s *State, c logID) bool {
		on(s.allowedBy(c))
		return implies(s.isChange(c), s.newest(s.allowedBy(c)) == s.previous(c))
	}},
	{"what allowed it stands", "The entry that allowed a change is not superseded.", func(s *State, c logID) bool {
		on(s.allowedBy(c))
		return implies(s.isChange(c), !s.superseded(s.allowedBy(c)))
	}},
	{
		"later entries hold what allowed it", "The entry that allowed a change is in each log that ends in a later term.",
		func(s *State, c, m logID) bool {
			on(s.allowedBy(c), s.made(m))
			return implies(s.isChange(c) && s.made(m) && s.termOf(c) < s.termOf(m), s.in(s.allowedBy(c), m))
		},
	},
	{
		"later leaders hold what allowed it", "Each later leader is elected with the entry that allowed a change.",
		func(s *State, c logID, u Term) bool {
			on(s.allowedBy(c), s.base(u))
			return implies(s.isChange(c) && s.led(u) && s.termOf(c) < u, s.in(s.allowedBy(c), s.base(u)))
		},
	},
	{"what committed it stands", "An entry that its own leader has committed is not superseded.", func(s *State, e logID) bool {
		on(s.witness(e).commitEntry)
		return implies(s.committedIn(e) > 0, !s.superseded(s.witness(e).commitEntry))
	}},
	{
		"later leaders hold the committed", "A leader is elected with all that is committed in earlier terms.",
		func(s *State, e logID, u Term) bool {
			on(s.committedIn(e), s.base(u))
			return implies(s.led(u) && s.committed(e, u) && s.committedIn(e) != u, s.in(e, s.base(u)))
		},
	},
	{"leaders hold the committed", "A leader has all that is committed up to its term.", func(s *State, e logID, u Term) bool {
		on(s.committedIn(e), s.leaderLog(u))
		return implies(s.led(u) && s.committed(e, u), s.in(e, s.leaderLog(u)))
	}},
}
