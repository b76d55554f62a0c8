package spec

// The prover does not translate the functions of this file, and relies on the axioms in axioms.go instead.

// Term is Raft's logical clock (§3.3). Zero is before the first election.
type Term uint64

// Index is a position in the log (§3.5). The first entry has index 1, and zero stands for the empty log.
type Index uint64

// A logID identifies a log by its last entry, which links to its predecessors. Zero is the empty
// log. Two logs agree up to an index if and only if their prefixes up to it have the same ID.
type logID uint32

// empty is the log without entries.
const empty logID = 0

// An entry is created once, by the leader of its term, and never changes.
type entry struct {
	index  Index
	term   Term
	value  uint64 // a hash of its content
	before logID  // the previous entry
	// jump points to an earlier entry, as in a skip list, so that prefix takes logarithmic time (Myers, "An applicative
	// random-access stack", 1983).
	jump logID
	// newest is the last configuration entry up to and including this entry, and previous is the configuration entry
	// before newest. The empty log stands for the initial configuration.
	newest, previous logID
	configuration    uint32 // the position of the newest configuration in State.configurations
}

func (s *State) entry(log logID) *entry { return &s.entries[log] }

// configuration returns the newest configuration in a log, committed or not (§4.1).
func (s *State) configuration(log logID) *Configuration {
	return &s.configurations[s.entries[log].configuration]
}

// decides is isQuorum for the configuration of log c. It exists so that the solvers can reason about quorums without
// expanding their definition.
func (s *State) decides(set Set, c logID) bool { return s.configuration(c).isQuorum(set) }

// extend creates an entry after the end of a log, and returns the longer log. If changes is true, the entry is a
// configuration entry that holds next.
func (s *State) extend(log logID, term Term, value uint64, changes bool, next Configuration) logID {
	id := logID(len(s.entries))
	s.entries = append(s.entries, s.entries[log])
	e := &s.entries[id]
	jump := log
	if middle := &s.entries[e.jump]; e.index-middle.index == middle.index-s.entries[middle.jump].index {
		jump = middle.jump
	}
	e.index++
	e.term = term
	e.value = value
	e.before = log
	e.jump = jump
	if changes {
		e.previous = e.newest
		e.newest = id
		e.configuration = uint32(len(s.configurations))
		s.configurations = append(s.configurations, next)
	}
	return id
}

// logs returns the number of logs created so far, so that a range loop can visit every logID.
func (s *State) logs() logID { return logID(len(s.entries)) }

// following returns the configuration entry that directly follows c in the log of the later configuration entry.
func (s *State) following(c, later logID) logID {
	for later != empty && s.entries[later].previous != c {
		later = s.entries[later].previous
	}
	return later
}

// prefix returns the prefix of a log that ends at an index, or the whole log if it is shorter.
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
	a = s.prefix(a, least)
	b = s.prefix(b, least)
	for a != b {
		a = s.entries[a].before
		b = s.entries[b].before
	}
	return a
}
