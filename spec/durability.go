package spec

// changed queues a write of the server's current term, vote and log. Writes become durable later, in order. The
// argument casts says whether the server has just voted.
func (s *State) changed(i Server, casts bool) {
	v := s.server(i)
	v.written++
	w := s.write(i, v.written)
	w.term = v.term
	w.vote = v.vote
	w.log = v.log
	w.casts = casts
}

// Persist makes a server's pending writes durable, up to the first write that has the given term, vote and log. The log
// is identified by its last index and the value of its last entry, which are both 0 for an empty log. If that write is
// already the durable write, nothing changes.
func (s *State) Persist(i Server, t Term, vote Server, last Index, value uint64) *Refusal {
	v := s.server(i)
	for n := v.synced; n <= v.written; n++ {
		if w := s.write(i, n); w.term == t && w.vote == vote && s.last(w.log) == last && s.entry(w.log).value == value {
			for v.synced < n {
				s.syncWrite(i)
			}
			return nil
		}
	}
	d := s.durable(i)
	return refuse("Persist", i, "it was not in term %d with a vote for %d and a log up to %d "+
		"since term %d, a vote for %d and %d are durable",
		t, vote, last, d.term, d.vote, s.last(d.log))
}

// syncWrite makes the oldest pending write durable, if there is one. It is the action that Persist repeats.
func (s *State) syncWrite(i Server) {
	v := s.server(i)
	if v.synced < v.written {
		w := s.write(i, v.synced+1)
		if w.casts {
			log := w.log
			if w.vote != i {
				log = s.ballot(w.term, w.vote).log
			}
			s.recordVote(i, w.term, w.vote, log)
		}
		s.recordStored(i, w.term, w.log)
		v.synced++
	}
}

// Speak stands for sending any other message in term t. The term must be durable first (§3.8).
func (s *State) Speak(i Server, t Term) *Refusal {
	if s.durable(i).term < t {
		return s.termNotDurable(i, t)
	}
	s.spoke(i, t)
	return nil
}

func (s *State) termNotDurable(i Server, t Term) *Refusal {
	return refuse("Speak", i, "it sends a message of term %d, but only term %d is durable", t, s.durable(i).term)
}

// spoke records that a server has sent a message in term t, from which other servers can learn of that term.
func (s *State) spoke(i Server, t Term) {
	v := s.server(i)
	v.sentTerm = max(v.sentTerm, t)
}

// Crash ends a server's process, which loses all state that is not durable. If the server falls back to an earlier
// term, it also forgets the commits that it learned of in later terms, because the leader of the earlier term may lack
// those entries.
func (s *State) Crash(i Server) {
	v := s.server(i)
	d := s.durable(i)
	if d.term < v.term {
		v.commit = s.exchange(d.term, i).known
	}
	v.role = Down
	v.votes = 0
	v.matched = 0
	v.term = d.term
	v.vote = d.vote
	v.log = d.log
	v.written = v.synced
	v.crashes++
}

// Restart starts a server as a follower with its durable state. Its commit index may be lower than before the crash,
// but must cover only entries of its log that it knew, or that its log proves, to be committed.
func (s *State) Restart(i Server, commit Index) *Refusal {
	v := s.server(i)
	switch {
	case i == Nobody:
		return refuse("Restart", i, "servers are numbered from 1")
	case v.role != Down:
		return refuse("Restart", i, "it is up")
	case commit > s.last(v.log):
		return refuse("Restart", i, "its log ends at %d, below commit index %d", s.last(v.log), commit)
	case commit > s.proven(v.log) && !s.in(s.prefix(v.log, commit), v.commit):
		return refuse("Restart", i, "it takes %d to be committed, but knew only of %d, or of another log", commit, s.last(v.commit))
	}
	v.role = Follower
	v.commit = s.prefix(v.log, commit)
	return nil
}
