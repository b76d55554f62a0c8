package spec

// ChangeConfiguration makes a leader append a configuration entry, which takes effect at once (§4.3).
func (s *State) ChangeConfiguration(i Server, t Term, value uint64, next Configuration) *Refusal {
	v := s.server(i)
	now := s.newest(v.log)
	switch {
	case v.role != Leader || v.term != t:
		return refuse("ChangeConfiguration", i, "it is %v of term %d, and the entry of term %d", v.role, v.term, t)
	case s.last(now) > s.last(v.commit):
		return refuse("ChangeConfiguration", i, "the configuration at %d is not committed, only %d is", s.last(now), s.last(v.commit))
	case s.termOf(v.commit) != t: // Ongaro added this condition in July 2015, to fix a bug in membership changes.
		return refuse("ChangeConfiguration", i, "it has committed nothing in term %d yet", t)
	case !s.configuration(now).leadsTo(&next):
		return refuse("ChangeConfiguration", i, "%+v may not follow %+v", next, *s.configuration(now))
	}
	s.recordEntry(t, value, true, next, v.commit)
	v.log = s.leaderLog(t)
	s.changed(i, false)
	return nil
}
