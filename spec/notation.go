package spec

// last is the index of a log's last entry.
func (s *State) last(log logID) Index { return s.entry(log).index }

// termOf is the term of a log's last entry, or 0 if it is empty.
func (s *State) termOf(log logID) Term { return s.entry(log).term }

// termAt is the term of the entry at an index, which must not be beyond the end of the log. Index 0 has term 0.
func (s *State) termAt(log logID, index Index) Term { return s.termOf(s.prefix(log, index)) }

// in reports whether an entry is in a log.
func (s *State) in(e, log logID) bool { return s.hasPrefix(log, e) }

// newest is the last configuration entry in a log. A server uses that configuration, committed or not (§4.1).
func (s *State) newest(log logID) logID { return s.entry(log).newest }

// previous is the configuration entry that precedes configuration entry c.
func (s *State) previous(c logID) logID { return s.entry(c).previous }

// adjacent reports whether two configuration entries are the same, or one directly follows the other.
func (s *State) adjacent(c, d logID) bool { return c == d || s.previous(c) == d || s.previous(d) == c }

// durable is a server's state as it would be after a crash.
func (s *State) durable(i Server) *write { return s.write(i, s.server(i).synced) }

// led reports whether a term has had a leader.
func (s *State) led(t Term) bool { return s.election(t).leader != Nobody }

// voted reports whether a server's vote for a candidate is durable.
func (s *State) voted(i Server, t Term, c Server) bool {
	return c != Nobody && s.ballot(t, i).vote == c
}

// base is the log with which the leader of a term was elected.
func (s *State) base(t Term) logID { return s.election(t).base }

// leaderLog is the latest log of a term's leader: its base, followed by all entries that it has created.
func (s *State) leaderLog(t Term) logID { return s.election(t).log }

// remembers reports whether, since its last crash, a server has found its log to match that of a term's leader.
func (s *State) remembers(i Server, t Term) bool {
	return s.exchange(t, i).agreedUntil == s.server(i).crashes+1
}

// The remaining functions are used only in lemmas and preconditions.

func implies(premise, conclusion bool) bool { return !premise || conclusion }

// made reports whether a leader has created the entry yet.
func (s *State) made(e logID) bool { return e == empty || s.witness(e).made }

// isChange reports whether an entry is a configuration change that a leader has created.
func (s *State) isChange(c logID) bool { return s.witness(c).made && s.newest(c) == c && c != empty }

// stored reports whether an entry has ever been durable on a server whose durable term was the entry's term.
func (s *State) stored(i Server, e logID) bool { return s.holding(e, i).stored }

// superseded reports whether an entry's own leader can no longer commit it, because of a later leader.
func (s *State) superseded(e logID) bool { return s.supersededIn(e) != 0 }

func (s *State) supersededIn(e logID) Term { return s.witness(e).supersededIn }

// electors is the quorum that elected the leader of a term.
func (s *State) electors(t Term) Set { return s.election(t).quorum }

// committed reports whether an entry has been committed in a term or before it.
func (s *State) committed(e logID, t Term) bool {
	return e == empty || (0 < s.committedIn(e) && s.committedIn(e) <= t)
}

func (s *State) committedIn(e logID) Term { return s.witness(e).committedIn }

// allowedBy is the entry whose commitment allowed the leader to append configuration entry c.
func (s *State) allowedBy(c logID) logID { return s.witness(c).allowedBy }

// queued reports whether write n is a server's last durable write or one of its pending writes.
func (s *State) queued(i Server, n serial) bool {
	return s.server(i).synced <= n && n <= s.server(i).written
}

// precedes reports whether an entry was committed, in any term, before a read began.
func (s *State) precedes(e logID, r Read) bool {
	return 0 < s.witness(e).firstRead && s.witness(e).firstRead <= r
}

// successor is the lowest later term that already had a leader when a read was accepted, or 0 if there was none. A read
// with a successor was accepted by a deposed leader.
func (s *State) successor(r Read) Term { return s.readWitness(r).successor }
