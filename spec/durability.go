package spec

// changed notes that the server's persistent state has changed. It becomes durable
// later, in the order of the changes.
func (s *State) changed(i Server, casts bool) {
	v := s.server(i)
	v.written++
	w := s.write(i, v.written)
	w.term, w.vote, w.log, w.casts = v.term, v.vote, v.log, casts
}

// Persist makes a server's state durable up to the change that brought the given
// term, vote and log, the log by its last index and that entry's value (0 and 0 if
// it is empty). Where that is durable already nothing changes.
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
	return refuse("Persist", i, "it was not in term %d with a vote for %d and a log up to %d since term %d, a vote for %d and %d are durable",
		t, vote, last, d.term, d.vote, s.last(d.log))
}

// syncWrite is the action that Persist repeats: the oldest pending write, if there is one, becomes
// durable.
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

// Speak sends any message of a term. That term must be durable (§3.8).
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

// spoke notes that a server has sent a message of a term.
func (s *State) spoke(i Server, t Term) {
	v := s.server(i)
	v.sentTerm = max(v.sentTerm, t)
}

// Crash ends a server's process: what is not durable is lost. That includes commits that it
// learned of in a term that is lost: a leader of its durable term may lack those entries.
func (s *State) Crash(i Server) {
	v, d := s.server(i), s.durable(i)
	if d.term < v.term {
		v.commit = s.exchange(d.term, i).known
	}
	v.role, v.votes, v.matched = Down, 0, 0
	v.term, v.vote, v.log, v.written = d.term, d.vote, d.log, v.synced
	v.crashes++
}

// Restart begins a server's process with what is durable. Of what was committed it
// may remember what its log still holds, or less.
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
	v.role, v.commit = Follower, s.prefix(v.log, commit)
	return nil
}
