package spec

// ReadIndex has a leader say what a linearizable read that arrives now must see:
// everything committed. It knows that only once an entry of its own term is
// committed, so until then the read waits for the first of these (§6.4).
func (s *State) ReadIndex(i Server, index Index) *Refusal {
	v := s.server(i)
	least := s.last(v.commit)
	if s.termOf(v.commit) != v.term {
		least = s.last(s.base(v.term)) + 1
	}
	if v.role != Leader || index < least {
		return refuse("ReadIndex", i, "it is %v, and a read in term %d must wait for entry %d, not only for %d", v.role, v.term, least, index)
	}
	if s.audited {
		s.require("a read waits for all that was committed up to its term", func(e logID) bool {
			return implies(s.committed(e, v.term), s.last(e) <= index)
		})
	}
	return nil
}
