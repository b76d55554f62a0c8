package spec

// ClientRequest has a leader append an entry of its term: a command, or its initial no-op.
func (s *State) ClientRequest(i Server, t Term, value uint64) *Refusal {
	v := s.server(i)
	if v.role != Leader || v.term != t {
		return refuse("ClientRequest", i, "it is %v of term %d, and the entry of term %d", v.role, v.term, t)
	}
	s.recordEntry(t, value, false, Configuration{}, v.commit)
	v.log = s.leaderLog(t)
	s.changed(i, false)
	return nil
}

// An Append is what an AppendEntries message says (§3.5).
type Append struct {
	// Term is the leader's, PrevTerm that of the entry before the first, and
	// EntryTerm that of all entries.
	Term, PrevTerm, EntryTerm Term
	// Prev is the entry before the first, Last the last one or, where there are
	// none, Prev; Commit is the leader's commit index.
	Prev, Last, Commit Index
}

// matches reports whether the message's indexes and terms match a log.
func (m *Append) matches(s *State, log logID) bool {
	return m.Prev <= m.Last && m.Last <= s.last(log) && s.termAt(log, m.Prev) == m.PrevTerm &&
		(m.Prev == m.Last || s.termAt(log, m.Prev+1) == m.EntryTerm && s.termAt(log, m.Last) == m.EntryTerm)
}

// AppendEntries sends some of a leader's log, or none, to a server.
func (s *State) AppendEntries(i, to Server, m Append) *Refusal {
	v := s.server(i)
	switch {
	case v.role != Leader || v.term != m.Term:
		return refuse("AppendEntries", i, "it is %v of term %d, and the message of term %d", v.role, v.term, m.Term)
	case !m.matches(s, v.log):
		return refuse("AppendEntries", i, "%+v is not about its log, which ends at %d", m, s.last(v.log))
	case m.Commit > s.last(v.commit):
		return refuse("AppendEntries", i, "it tells of commit index %d, but knows only of %d", m.Commit, s.last(v.commit))
	}
	x := s.exchange(m.Term, to)
	x.entries, x.commit = max(x.entries, m.Last), max(x.commit, m.Commit)
	s.spoke(i, m.Term)
	return nil
}

// HandleAppendEntries has a follower accept a message up to an index: all of it, unless its log
// is full. Only conflicting entries are removed (§3.5).
func (s *State) HandleAppendEntries(i, from Server, m Append, upTo Index) *Refusal {
	v := s.server(i)
	e, x := s.election(m.Term), s.exchange(m.Term, i)
	sent := s.prefix(e.log, m.Last)
	kept := s.commonPrefix(v.log, sent)
	conflict := s.last(kept) < m.Last && s.last(kept) < s.last(v.log)
	switch {
	case v.role != Follower || v.term != m.Term:
		return refuse("HandleAppendEntries", i, "it is %v of term %d, and the message of term %d", v.role, v.term, m.Term)
	case e.leader != from || m.Last > x.entries || m.Commit > x.commit || !m.matches(s, e.log):
		return refuse("HandleAppendEntries", i, "%d has not sent it %+v", from, m)
	case upTo < m.Prev || upTo > m.Last:
		return refuse("HandleAppendEntries", i, "index %d is not in the message, from %d to %d", upTo, m.Prev, m.Last)
	case s.last(kept) < m.Prev:
		return refuse("HandleAppendEntries", i, "its log, which ends at %d of term %d, does not hold entry %d of term %d",
			s.last(v.log), s.termOf(v.log), m.Prev, m.PrevTerm)
	case conflict && s.last(kept) < s.last(v.commit):
		return refuse("HandleAppendEntries", i, "it would remove entry %d, though it knows %d to be committed",
			s.last(kept)+1, s.last(v.commit))
	case conflict:
		v.log = kept
		s.changed(i, false)
	}
	if upTo > s.last(v.log) {
		v.log = s.prefix(sent, upTo)
		s.changed(i, false)
	}
	v.matched = upTo
	s.raiseCommit(v, min(m.Commit, upTo))
	return nil
}

// Acknowledge has a follower conclude that its log matches the leader's up to an index. That
// holds for the entries it last accepted; for committed entries, which the leader must have
// (§3.6.3); and, if whole is set, for a whole log that ends with an entry of the leader's term
// (§3.5, Log Matching).
func (s *State) Acknowledge(i Server, index Index, whole bool) *Refusal {
	v := s.server(i)
	most := max(v.matched, s.last(v.commit))
	if whole && s.termOf(v.log) == v.term {
		most = s.last(v.log)
	}
	if v.role != Follower || index > most || index > s.last(v.log) {
		return refuse("Acknowledge", i, "it is %v, and its log was found to agree with the leader's of term %d up to %d, not %d",
			v.role, v.term, most, index)
	}
	if x := s.exchange(v.term, i); !s.remembers(i, v.term) || index > s.last(x.agreed) {
		x.agreed, x.agreedAt, x.agreedUntil = s.prefix(v.log, index), v.written, v.crashes+1
	}
	return nil
}

// SendAcknowledgement tells the leader of a term how far the follower's log agreed
// with its own, and was durable (§3.8).
func (s *State) SendAcknowledgement(i, to Server, t Term, index Index) *Refusal {
	x, d := s.exchange(t, i), s.durable(i)
	switch {
	case !s.led(t) || s.election(t).leader != to || !s.remembers(i, t) || s.last(x.agreed) < index:
		return refuse("SendAcknowledgement", i, "it has not found to agree with %d, the leader of term %d, up to %d", to, t, index)
	case d.term == t && !s.in(s.prefix(x.agreed, index), d.log):
		return refuse("SendAcknowledgement", i, "the entries up to %d are not durable", index)
	case d.term < t:
		return s.termNotDurable(i, t)
	}
	x.matches = max(x.matches, index)
	s.spoke(i, t)
	return nil
}

// HandleAcknowledgement has a leader note how far a follower's log agrees with its
// own.
func (s *State) HandleAcknowledgement(i, from Server, index Index) *Refusal {
	v := s.server(i)
	x := s.exchange(v.term, from)
	if v.role != Leader || index > x.matches {
		return refuse("HandleAcknowledgement", i, "it is %v, or %d has not acknowledged %d in term %d", v.role, from, index, v.term)
	}
	x.match = max(x.match, index)
	return nil
}
