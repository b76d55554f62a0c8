package spec

// The proof knows the functions of this file by their axioms only.

// Term is Raft's logical clock (§3.3). Zero is before the first election.
type Term uint64

// Index is a place in the log (§3.5). The first entry has index 1; zero is the
// empty log.
type Index uint64

// A logID identifies a log by its last entry, which links to its predecessors. Zero is the empty
// log. Two logs agree up to an index if and only if their prefixes up to it have the same ID.
type logID uint32

// empty is the log without entries.
const empty logID = 0

// An entry is made once, by the leader of its term, and never changes.
type entry struct {
	index  Index
	term   Term
	value  uint64 // a hash of its content
	before logID
	// jump leads further back, so that an earlier entry is found in a number of
	// hops that grows with the logarithm of the distance (Myers, "An applicative
	// random-access stack", 1983).
	jump logID
	// newest is the last configuration entry up to this one, and previous the one before that. The
	// empty log stands for the founding configuration.
	newest, previous logID
	configuration    uint32 // the newest one's place in State.configurations
}

func (s *State) entry(log logID) *entry { return &s.entries[log] }

// configuration returns the newest configuration in a log, committed or not (§4.1).
func (s *State) configuration(log logID) *Configuration {
	return &s.configurations[s.entries[log].configuration]
}

// decides is isQuorum under a name that the solvers need not look behind.
func (s *State) decides(set Set, c logID) bool { return s.configuration(c).isQuorum(set) }

// extend makes the entry that follows a log: the configuration next, if it changes.
func (s *State) extend(log logID, term Term, value uint64, changes bool, next Configuration) logID {
	id := logID(len(s.entries))
	s.entries = append(s.entries, s.entries[log])
	e := &s.entries[id]
	jump := log
	if middle := &s.entries[e.jump]; e.index-middle.index == middle.index-s.entries[middle.jump].index {
		jump = middle.jump
	}
	e.index, e.term, e.value, e.before, e.jump = e.index+1, term, value, log, jump
	if changes {
		e.newest, e.previous, e.configuration = id, e.newest, uint32(len(s.configurations))
		s.configurations = append(s.configurations, next)
	}
	return id
}

// logs returns the number of logs that there are, to range over them.
func (s *State) logs() logID { return logID(len(s.entries)) }

// following returns the first configuration entry after one on the way to a later one.
func (s *State) following(c, later logID) logID {
	for later != empty && s.entries[later].previous != c {
		later = s.entries[later].previous
	}
	return later
}

// prefix returns a log up to an index, or all of a shorter one.
func (s *State) prefix(log logID, index Index) logID {
	for s.entries[log].index > index {
		if jump := s.entries[log].jump; s.entries[jump].index >= index {
			log = jump
		} else {
			log = s.entries[log].before
		}
	}
	return log
}

// hasPrefix reports whether a log begins with a prefix.
func (s *State) hasPrefix(log, start logID) bool { return s.prefix(log, s.last(start)) == start }

// commonPrefix returns the longest common prefix of two logs. A linear search suffices, because a
// message has few new entries.
func (s *State) commonPrefix(a, b logID) logID {
	least := min(s.entries[a].index, s.entries[b].index)
	a, b = s.prefix(a, least), s.prefix(b, least)
	for a != b {
		a, b = s.entries[a].before, s.entries[b].before
	}
	return a
}
