package spec

// ChangeConfiguration has a leader append a configuration, which it uses from then on (§4.3).
func (s *State) ChangeConfiguration(i Server, t Term, value uint64, next Configuration) *Refusal {
	v := s.server(i)
	now := s.newest(v.log)
	switch {
	case v.role != Leader || v.term != t:
		return refuse("ChangeConfiguration", i, "it is %v of term %d, and the entry of term %d", v.role, v.term, t)
	case s.last(now) > s.last(v.commit):
		return refuse("ChangeConfiguration", i, "the configuration at %d is not committed, only %d is", s.last(now), s.last(v.commit))
	case s.termOf(v.commit) != t: // Ongaro's correction of July 2015
		return refuse("ChangeConfiguration", i, "it has committed nothing in term %d yet", t)
	case !s.configuration(now).leadsTo(&next):
		return refuse("ChangeConfiguration", i, "%+v may not follow %+v", next, *s.configuration(now))
	}
	s.recordEntry(t, value, true, next, v.commit)
	v.log = s.leaderLog(t)
	s.changed(i, false)
	return nil
}
