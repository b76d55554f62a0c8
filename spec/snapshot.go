package spec

// SendSnapshot sends a server a snapshot, which is a committed prefix of the leader's log that ends at an index (§5).
func (s *State) SendSnapshot(i, to Server, t Term, index Index, indexTerm Term) *Refusal {
	v := s.server(i)
	switch {
	case v.role != Leader || v.term != t:
		return refuse("SendSnapshot", i, "it is %v of term %d, and the message of term %d", v.role, v.term, t)
	case index > s.last(v.commit):
		return refuse("SendSnapshot", i, "it knows only %d to be committed, not %d", s.last(v.commit), index)
	case s.termAt(v.log, index) != indexTerm:
		return refuse("SendSnapshot", i, "entry %d is of term %d, not %d", index, s.termAt(v.log, index), indexTerm)
	}
	x := s.exchange(t, to)
	x.snapshot = max(x.snapshot, index)
	s.spoke(i, t)
	return nil
}

// InstallSnapshot makes a follower accept a snapshot that the leader of its term has sent. The follower keeps its log
// if the log begins with the snapshot's prefix, and otherwise replaces the log by that prefix (Figure 5.3). The
// argument replace must say which case applies.
func (s *State) InstallSnapshot(i Server, index Index, replace bool) *Refusal {
	v := s.server(i)
	snapshot := s.prefix(s.leaderLog(v.term), index)
	switch {
	case v.role != Follower || !s.led(v.term) || index > s.exchange(v.term, i).snapshot:
		return refuse("InstallSnapshot", i, "it is %v, or was sent no snapshot at %d in term %d", v.role, index, v.term)
	case replace && index <= s.last(v.commit):
		return refuse("InstallSnapshot", i, "the snapshot at %d is not above its commit index, %d", index, s.last(v.commit))
	case replace == s.hasPrefix(v.log, snapshot):
		return refuse("InstallSnapshot", i, "that its log holds the snapshot at %d is %v, and that it is replaced as well", index, replace)
	case replace:
		v.log = snapshot
		s.changed(i, false)
	}
	v.matched = index
	s.raiseCommit(v, index)
	return nil
}
