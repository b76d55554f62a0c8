package spec

// axioms are all that the proof knows about log.go and set.go. They are not proven, but audits test them. The same is
// true of the two assumptions in recordEntry. The prover also trusts filter and firstTerm to do what their comments
// say.
var axioms = []lemma{
	{"reflexive", "A log begins with itself, and with the empty log.", func(s *State, a logID) bool {
		on(s.termOf(a))
		on(s.in(a, a))
		on(s.in(empty, a))
		return s.in(a, a) && s.in(empty, a)
	}},
	{"empty", "The empty log has index 0, term 0 and the founding configuration.", func(s *State) bool {
		return s.termOf(empty) == 0 && s.last(empty) == 0 && s.newest(empty) == empty && s.previous(empty) == empty
	}},
	{"transitive", "A prefix of a prefix is a prefix.", func(s *State, a, b, c logID) bool {
		on(s.in(a, b), s.in(b, c))
		return implies(s.in(a, b) && s.in(b, c), s.in(a, c))
	}},
	{"tree", "Of two prefixes of a log, one is a prefix of the other.", func(s *State, a, b, c logID) bool {
		on(s.in(a, c), s.in(b, c))
		return implies(s.in(a, c) && s.in(b, c), s.in(a, b) || s.in(b, a))
	}},
	// The part about terms relies on the first precondition of recordEntry, which is proven before the entry exists.
	{"grows", "Along a log, indexes rise and terms do not fall.", func(s *State, a, b logID) bool {
		on(s.in(a, b))
		return implies(s.in(a, b), s.termOf(a) <= s.termOf(b) && (a == b || s.last(a) < s.last(b)))
	}},
	{"prefix", "A log has a prefix of every length up to its own.", func(s *State, log logID, n Index) bool {
		on(s.prefix(log, n))
		return s.in(s.prefix(log, n), log) && s.last(s.prefix(log, n)) == min(max(n, 0), s.last(log))
	}},
	{"common prefix", "The common prefix of two logs is in both.", func(s *State, a, b logID) bool {
		on(s.commonPrefix(a, b))
		return s.in(s.commonPrefix(a, b), a) && s.in(s.commonPrefix(a, b), b)
	}},
	{"longest common prefix", "The common prefix of two logs holds every entry that is in both.", func(s *State, a, b, e logID) bool {
		on(s.commonPrefix(a, b), s.in(e, a))
		return implies(s.in(e, a) && s.in(e, b), s.in(e, s.commonPrefix(a, b)))
	}},
	{"in force", "A log's configuration is a configuration entry in it.", func(s *State, a logID) bool {
		on(s.newest(a))
		return s.in(s.newest(a), a) && s.newest(s.newest(a)) == s.newest(a)
	}},
	{"newest in force", "A log's configuration is the last configuration entry in it.", func(s *State, a, c logID) bool {
		on(s.in(c, a), s.newest(c), s.newest(a))
		return implies(s.in(c, a) && s.newest(c) == c, s.in(c, s.newest(a)))
	}},
	{"previous", "A configuration entry's predecessor is an earlier one in its log.", func(s *State, c logID) bool {
		p := s.previous(c)
		on(p)
		return implies(s.newest(c) == c, s.in(p, c) && s.newest(p) == p && (c == empty || p != c))
	}},
	{"newest previous", "No configuration entry lies between another and its predecessor.", func(s *State, a, c logID) bool {
		on(s.in(a, c), s.newest(a), s.previous(c))
		return implies(s.newest(c) == c && s.newest(a) == a && s.in(a, c) && a != c, s.in(a, s.previous(c)))
	}},
	{"following", "A configuration entry has a successor on the way to any later one.", func(s *State, a, b logID) bool {
		n := s.following(a, b)
		on(n)
		return implies(s.newest(a) == a && s.newest(b) == b && s.in(a, b) && a != b,
			s.newest(n) == n && s.in(n, b) && s.previous(n) == a && n != a && n != empty)
	}},
	{"no members", "The empty set has no member.", func(_ *State, i Server) bool { return !Set(0).has(i) }},
	{"with", "Adding a server to a set adds that server alone.", func(_ *State, q Set, i, j Server) bool {
		on(q.with(i).has(j))
		return q.with(i).has(j) == (j == i || q.has(j))
	}},
	{"majorities overlap", "Two majorities of one set have a server in common.", func(_ *State, p, q, voters Set) bool {
		on(p.common(q), p.isMajorityOf(voters), q.isMajorityOf(voters))
		return implies(p.isMajorityOf(voters) && q.isMajorityOf(voters), p.has(p.common(q)) && q.has(p.common(q)))
	}},
	{"decides", "A set decides if it is a quorum of the configuration.", func(s *State, q Set, c logID) bool {
		on(s.decides(q, c))
		return s.decides(q, c) == s.configuration(c).isQuorum(q)
	}},
}
