package spec

// ClientRequest makes a leader append an entry of its term: a command, or its initial no-op.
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

// An Append holds the indexes and terms of an AppendEntries message (§3.5).
type Append struct {
	// Term is the leader's term, PrevTerm is the term of the entry at Prev, and EntryTerm is the term of all entries in
	// the message.
	Term, PrevTerm, EntryTerm Term
	// Prev is the index before the message's first entry. Last is the index of its last entry, or equals Prev if the
	// message has no entries. Commit is the leader's commit index.
	Prev, Last, Commit Index
}

// matches reports whether the message's indexes and terms match a log.
func (a *Append) matches(s *State, log logID) bool {
	return a.Prev <= a.Last && a.Last <= s.last(log) && s.termAt(log, a.Prev) == a.PrevTerm &&
		(a.Prev == a.Last || (s.termAt(log, a.Prev+1) == a.EntryTerm && s.termAt(log, a.Last) == a.EntryTerm))
}

// AppendEntries sends a range of a leader's log to a server. The range may be empty.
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
	x.entries = max(x.entries, m.Last)
	x.commit = max(x.commit, m.Commit)
	s.spoke(i, m.Term)
	return nil
}

// HandleAppendEntries makes a follower accept a message's entries up to index upTo, which is below the message's last
// index only if the follower's log is full. The follower removes existing entries only if they conflict (§3.5).
func (s *State) HandleAppendEntries(i, from Server, m Append, upTo Index) *Refusal {
	v := s.server(i)
	e := s.election(m.Term)
	x := s.exchange(m.Term, i)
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

// Acknowledge lets a follower conclude that its log matches the leader's up to an index. The conclusion is valid for
// the entries that it last accepted, and for committed entries, which the leader must have (§3.6.3). If whole is set,
// it is also valid for the whole log, provided that the log ends with an entry of the leader's term (§3.5, Log
// Matching).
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
		x.agreed = s.prefix(v.log, index)
		x.agreedAt = v.written
		x.agreedUntil = v.crashes + 1
	}
	return nil
}

// SendAcknowledgement tells the leader of term t that the follower's log matches up to an index. The follower must have
// concluded that with [State.Acknowledge], and the entries must have become durable (§3.8).
func (s *State) SendAcknowledgement(i, to Server, t Term, index Index) *Refusal {
	x := s.exchange(t, i)
	d := s.durable(i)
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

// HandleAcknowledgement makes a leader raise its match index for a follower.
func (s *State) HandleAcknowledgement(i, from Server, index Index) *Refusal {
	v := s.server(i)
	x := s.exchange(v.term, from)
	if v.role != Leader || index > x.matches {
		return refuse("HandleAcknowledgement", i, "it is %v, or %d has not acknowledged %d in term %d", v.role, from, index, v.term)
	}
	x.match = max(x.match, index)
	return nil
}
