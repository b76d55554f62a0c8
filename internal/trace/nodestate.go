package trace

import "github.com/driftless-raft/driftless/raft"

// A nodeState is all of a node's state as journals hold it: numbers by field and element,
// as [raft.Node.Fields] shows them. Fields that the recording program did not know are
// zero in the node that it is read into, and those that this one does not know are left
// out.
type nodeState struct {
	values map[uint64]uint64 // by the field and 256 times the element; zeros are left out
	known  [fieldsMax]bool
}

const (
	fieldsMax = 256
	valuesMax = 1 << 16 // far more than a node has
)

func newNodeState() *nodeState { return &nodeState{values: map[uint64]uint64{}} }

// stateOf is the state of a node.
func stateOf(n *raft.Node) *nodeState {
	s := newNodeState()
	n.Fields((*stateWriter)(s))
	return s
}

// set notes the value of a field's element.
func (s *nodeState) set(field, element int, value uint64) {
	s.known[field] = true
	if value != 0 {
		s.values[uint64(field)|uint64(element)<<8] = value
	}
}

func (s *nodeState) get(field, element int) uint64 { return s.values[uint64(field)|uint64(element)<<8] }

// A stateWriter stores the fields that it visits.
type stateWriter nodeState

// Visit implements [raft.Visitor].
func (w *stateWriter) Visit(field, element int, value uint64) uint64 {
	(*nodeState)(w).set(field, element, value)
	return value
}

// A stateReader sets the fields that it visits to the stored values.
type stateReader nodeState

// Visit implements [raft.Visitor].
func (r *stateReader) Visit(field, element int, _ uint64) uint64 {
	return (*nodeState)(r).get(field, element)
}

// equals compares the fields that both know.
func (s *nodeState) equals(other *nodeState) bool {
	return s.within(other) && other.within(s)
}

func (s *nodeState) within(other *nodeState) bool {
	for key, value := range s.values {
		if other.known[key%fieldsMax] && other.values[key] != value {
			return false
		}
	}
	return true
}

// read reads pairs of a field and its value until the block ends.
func (s *nodeState) read(r *blockReader) bool {
	for len(r.rest) > 0 && len(s.values) < valuesMax {
		key, value := r.number(), r.number()
		s.known[key%fieldsMax] = true
		if value != 0 {
			s.values[key] = value
		}
	}
	return !r.bad && len(r.rest) == 0
}

// restore loads the state into a node. It returns false if the state is invalid or exceeds this
// build's capacities.
func (s *nodeState) restore(into *raft.Node) bool {
	*into = raft.Node{}
	if !s.plausible() {
		return false
	}
	into.Fields((*stateReader)(s))
	return s.equals(stateOf(into))
}

// Numbers of fields that raft.Node.Fields shows.
const (
	fieldBase   = 17 // the index before the log's first entry
	fieldLast   = 18
	fieldRole   = 92
	fieldVoters = 128 // of the newest configuration
	fieldRuns   = 160 // how many terms the log has entries of; the first index of each follows
)

// plausible checks two assumptions of the core: a log's term runs are in order, and a leader has
// voters.
func (s *nodeState) plausible() bool {
	before := s.get(fieldBase, 0)
	for run := range s.get(fieldRuns, 0) {
		first := s.get(fieldRuns+1, int(run))
		if first <= before {
			return false
		}
		before = first
	}
	return before <= s.get(fieldLast, 0) && (raft.Role(s.get(fieldRole, 0)) != raft.Leader || s.get(fieldVoters, 0) != 0)
}
