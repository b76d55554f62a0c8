package explore

import "slices"

// A search visits states breadth first. Level n consists of the states whose shortest path from the initial state has n
// steps.
type search struct {
	*stateSpace
	*limits
	visited visited
	current stateList // the level being expanded
	next    stateList
	number  uint32 // the number, in the visited set, of the state being expanded
	actions []action
	batch   batch
	into    state
	result  Result
}

// limitCheckInterval is the number of expanded states, or of random steps or walks, between two checks of the time and
// memory limits.
const limitCheckInterval = 1 << 14

func newSearch(space *stateSpace, l *limits) *search {
	s := &search{
		stateSpace: space, limits: l, into: make(state, space.width),
		current: stateList{width: space.width}, next: stateList{width: space.width},
	}
	s.batch.states = stateList{width: space.width}
	for range batchMax {
		s.batch.states.push(s.into)
	}
	return s
}

// run searches until all states are visited, an invariant is violated or a limit is reached.
func (s *search) run(first state) *Result {
	r := &s.result
	start := append(state(nil), first...)
	s.canonical(start)
	s.batch.put(start, 0)
	s.flush()
	for r.Limit == "" && r.Violation == nil && s.next.length > 0 {
		spare := s.current.spare
		s.current = s.next
		s.next = stateList{width: s.width, spare: spare}
		for i := range s.current.length {
			s.expand(s.current.at(i))
			if r.Violation != nil {
				break
			}
			s.number++
			if s.number%limitCheckInterval == 0 {
				s.flush()
				s.count()
				r.Limit = s.limitReached(r, s.bytes())
				if r.Limit != "" {
					break
				}
			}
			s.next.reuse(&s.current, i)
		}
		s.flush()
		if s.next.length > 0 {
			r.Depth++
		}
	}
	s.count()
	s.limitReached(r, s.bytes())
	if r.Violation != nil {
		r.Violation = s.pathToViolation(first)
	}
	return r
}

func (s *search) count() {
	s.result.Distinct = uint64(s.visited.states.length)
	s.result.Servers = uint64(s.servers.items.length)
}

// expand computes the successors of a state, and queues them in s.batch to be added to the visited set. It stops at the
// first violation.
func (s *search) expand(from state) {
	s.actions = s.stateSpace.actions(from, s.actions[:0])
	for i := range s.actions {
		failure, happened := s.apply(from, &s.actions[i], s.into)
		if failure != "" {
			s.result.Violation = violation(failure, nil)
			return
		}
		if !happened {
			continue
		}
		s.result.Generated++
		s.canonical(s.into)
		s.batch.put(s.into, s.number)
		if s.batch.count == batchMax {
			s.flush()
		}
	}
}

// flush adds the batch's states to the visited set, and appends the states that were not yet visited to the next level.
func (s *search) flush() {
	s.visited.prefetch(&s.batch)
	for i := range s.batch.count {
		if s.visited.add(s.batch.hashes[i]) {
			s.next.push(s.batch.states.at(i))
		}
	}
	s.batch.count = 0
}

// canonical renames the servers in s so that states which differ only in server IDs become equal. It does nothing if
// symmetry reduction is off.
func (space *stateSpace) canonical(s state) {
	if space.renaming != nil {
		space.renaming.canonical(s)
	}
}

// pathToViolation reconstructs the path to the violation, which occurred in a step from the state being expanded. The
// visited set holds only hashes, so the path is replayed from the initial state, at each step choosing the action that
// leads to the next hash. Servers keep their IDs throughout the path, even with symmetry reduction.
func (s *search) pathToViolation(first state) *Violation {
	var numbers []uint32
	for at := s.number; at != 0; at = s.visited.states.at(int(at)).from {
		numbers = append(numbers, at)
	}
	example := newCounterexample(s.stateSpace, first)
	for _, number := range slices.Backward(numbers) {
		goal := s.visited.states.at(int(number))
		example.follow(func(into state, failure string) bool {
			low, high := fingerprint(into)
			return failure == "" && low == goal.low && high == goal.high
		})
	}
	example.follow(func(_ state, failure string) bool { return failure != "" })
	return violation(example.failure, example.path)
}

func (s *search) bytes() uint64 {
	return s.stateSpace.bytes() + s.visited.bytes() + s.current.bytes() + s.next.bytes()
}

// A stateList is a list of states of equal width, stored in chunks.
type stateList struct {
	width  int
	chunks [][]uint32
	spare  [][]uint32
	length int
}

const stateListChunk = 1 << 12

func (l *stateList) at(i int) state {
	from := i % stateListChunk * l.width
	return l.chunks[i/stateListChunk][from : from+l.width : from+l.width]
}

func (l *stateList) push(s state) {
	if l.length == len(l.chunks)*stateListChunk {
		if last := len(l.spare) - 1; last >= 0 {
			l.chunks = append(l.chunks, l.spare[last])
			l.spare = l.spare[:last]
		} else {
			l.chunks = append(l.chunks, make([]uint32, stateListChunk*l.width))
		}
	}
	l.length++
	copy(l.at(l.length-1), s)
}

// reuse takes over a chunk of the other list as spare memory once the caller has read the whole chunk. The argument
// read is the position of the state that the caller has just read. The next level of the search thus grows into the
// memory of the current level.
func (l *stateList) reuse(other *stateList, read int) {
	if read%stateListChunk == stateListChunk-1 || read == other.length-1 {
		l.spare = append(l.spare, other.chunks[read/stateListChunk])
		other.chunks[read/stateListChunk] = nil
	}
}

func (l *stateList) bytes() uint64 {
	return 4 * uint64(len(l.chunks)+len(l.spare)) * stateListChunk * uint64(l.width)
}
