package explore

import "slices"

// uniform chooses among the enabled actions with equal probability.
type uniform struct{}

func (uniform) begin(*walker)        {}
func (uniform) choose(w *walker) int { return w.random.below(len(w.actions)) }
func (uniform) arrived(*walker)      {}

// swarm draws new budgets and weights for each walk. If all actions were equally likely, some histories would almost
// never occur, such as one server being cut off for a long time.
type swarm struct {
	budgets [resources]int // the full budgets, as the options give them
	weights [256]uint32    // indexed from 0 by kind of action, from 128 by server, and from 160 by link
	sums    []uint32       // the cumulative weights of the enabled actions
}

func (s *swarm) begin(w *walker) {
	if w.result.Walks == 0 {
		s.budgets = w.budgets
	}
	for r, most := range s.budgets {
		// No random number is drawn for hints if the options allow none, because the extra draw would change which
		// walks a seed produces.
		if resource(r) != hints || most > 0 {
			w.budgets[r] = w.random.below(most + 1)
		}
	}
	w.budgets[elections] = max(1, s.budgets[elections]-w.random.below(2))
	s.draw(&w.random)
}

// draw sets each weight to 1, 8 or 64 at random.
func (s *swarm) draw(r *random) {
	for i := range s.weights {
		s.weights[i] = [...]uint32{1, 8, 64}[r.below(3)]
	}
}

func (s *swarm) choose(w *walker) int {
	total := uint32(0)
	s.sums = s.sums[:0]
	for i := range w.actions {
		a := &w.actions[i]
		total += s.weights[uint8(a.kind)<<4|uint8(a.call)] * s.weights[128+a.server] * s.weights[160+a.link]
		s.sums = append(s.sums, total)
	}
	at, found := slices.BinarySearch(s.sums, uint32(w.random.next()%uint64(total)))
	if found {
		at++
	}
	return at
}

func (s *swarm) arrived(*walker) {}

// priorities implements probabilistic concurrency testing (Burckhardt and others, 2010). It always takes the enabled
// action with the highest priority. At a few random steps of the walk, called change points, it lowers the priority of
// the chosen action, so that other actions can overtake that action. The method suits bugs that depend on the order of
// only a few events.
type priorities struct {
	salt         uint64
	changePoints [3]int
	lowered      []uint64 // the original priorities of the actions that were demoted; the last demoted ranks lowest
}

// expectedSteps is the assumed length of a walk. The priorities strategy changes priorities only within this many steps
// from the start.
const expectedSteps = 80

func (p *priorities) begin(w *walker) {
	p.salt = w.random.next()
	p.lowered = p.lowered[:0]
	for i := range p.changePoints {
		p.changePoints[i] = w.random.below(expectedSteps)
	}
}

// priorityOf returns an action's priority before any lowering. The priority is a salted hash of the kind of the action
// and of its link or server, which together play the part of a thread in probabilistic concurrency testing. Each
// variant of an action (a slow disk, the writes that survive a crash, the set of new voters) has its own priority,
// because otherwise the first variant would always win. The top bit is set so that every original priority outranks the
// lowered priorities.
func (p *priorities) priorityOf(a *action) uint64 {
	thread := uint64(a.kind)<<16 | uint64(a.call)<<8
	if a.link != 0 {
		thread |= uint64(a.link)
	} else {
		thread |= uint64(a.server) | uint64(a.input)<<32
	}
	for i, variant := range [...]bool{a.slowDisk, a.lossy} {
		if variant {
			thread |= 1 << (24 + i)
		}
	}
	return mix(p.salt, thread)>>8 | 1<<63
}

func (p *priorities) choose(w *walker) int {
	best := 0
	highest := uint64(0)
	for i := range w.actions {
		priority := p.priorityOf(&w.actions[i])
		if low := slices.Index(p.lowered, priority); low >= 0 {
			priority = uint64(len(p.lowered) - low)
		}
		if priority > highest {
			best = i
			highest = priority
		}
	}
	if slices.Contains(p.changePoints[:], len(w.path)) {
		if priority := p.priorityOf(&w.actions[best]); !slices.Contains(p.lowered, priority) {
			p.lowered = append(p.lowered, priority)
		}
	}
	return best
}

func (p *priorities) arrived(*walker) {}

// coverage is the coverage-guided strategy. When a walk reaches a state whose coverageHash has not been seen before,
// the state is added to a corpus of limited size, from which later walks start.
type coverage struct {
	swarm
	corpus []startState
	seen   map[uint64]bool
	end    int // the path length at which this walk ends, unless it reaches a new coverageHash first
}

// A startState is a state from which walks may start, with the path that leads to it.
type startState struct {
	state state
	path  []action
	walks int // how many walks have started here
}

const (
	fruitlessStepsMax = 40 // a walk ends after this many steps in a row without a new coverageHash
	corpusMax         = 1 << 17
)

func (c *coverage) begin(w *walker) {
	best := &c.corpus[w.random.below(len(c.corpus))]
	for range 3 { // prefer states from which few walks have started
		if o := &c.corpus[w.random.below(len(c.corpus))]; o.walks < best.walks {
			best = o
		}
	}
	best.walks++
	copy(w.at, best.state)
	w.path = append(w.path, best.path...)
	c.end = len(w.path) + fruitlessStepsMax
	c.draw(&w.random)
}

func (c *coverage) arrived(w *walker) {
	if seen := w.coverageHash(w.at); !c.seen[seen] {
		c.seen[seen] = true
		if len(c.corpus) < corpusMax {
			c.corpus = append(c.corpus, startState{state: slices.Clone(w.at), path: slices.Clone(w.path)})
		}
		c.end = len(w.path) + fruitlessStepsMax
	}
	w.done = len(w.path) >= c.end
}

// coverageHash hashes each server's role, last log term, number of pending writes, and last, durable and applied
// indexes. The hashes are summed, so the order of the servers does not matter.
func (space *stateSpace) coverageHash(s state) uint64 {
	sum := uint64(0)
	for server := range space.nodes {
		m := space.summary(s, server)
		sum += mix(uint64(m.role)<<32|uint64(space.prefixes.term(m.log))<<16|uint64(space.prefixes.lastIndex(m.log)),
			uint64(space.prefixes.lastIndex(m.applied))<<16|uint64(space.prefixes.lastIndex(m.durableLog))<<8|uint64(m.pending)+1)
	}
	return sum
}
