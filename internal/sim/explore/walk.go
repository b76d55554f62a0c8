package explore

// A walker takes random walks through the state space. A walk ends when no action is enabled, after Options.StepsMax
// steps, when the strategy ends the walk, or when a violation or a limit ends the whole exploration.
type walker struct {
	*stateSpace
	*limits
	first    state
	random   random
	strategy walkStrategy
	visited  visited

	at, into state
	path     []action // the actions taken in the current walk
	actions  []action
	done     bool // the strategy has ended this walk
	result   Result
}

// A walkStrategy chooses the actions of random walks.
type walkStrategy interface {
	// begin prepares a walk. It may move the walker from the initial state to another starting state.
	begin(w *walker)
	// choose returns the position in w.actions of the action to take.
	choose(w *walker) int
	// arrived is called after each step, with the new state in w.at.
	arrived(w *walker)
}

func newWalker(space *stateSpace, l *limits, first state) *walker {
	w := &walker{
		stateSpace: space, limits: l, first: first, random: random{l.options.Seed},
		at: make(state, space.width), into: make(state, space.width),
	}
	switch l.options.Strategy {
	case Swarm:
		w.strategy = &swarm{}
	case Priorities:
		w.strategy = &priorities{}
	case Coverage:
		w.strategy = &coverage{corpus: []startState{{state: first}}, seen: map[uint64]bool{}}
	case Random, BreadthFirst:
		w.strategy = uniform{}
	}
	return w
}

// run takes walks until it has taken Options.Walks of them, a limit is reached or an invariant is violated.
func (w *walker) run() *Result {
	r := &w.result
	for r.Limit == "" && r.Violation == nil && (w.options.Walks == 0 || r.Walks < w.options.Walks) {
		w.walk()
		r.Walks++
		// The method moved checks the limits only after steps, so walks that take no step need this second check.
		if r.Walks%limitCheckInterval == 0 && r.Limit == "" {
			r.Limit = w.limitReached(r, w.bytes())
		}
	}
	w.count()
	w.limitReached(r, w.bytes())
	return r
}

func (w *walker) walk() {
	copy(w.at, w.first)
	w.path = w.path[:0]
	w.done = false
	w.strategy.begin(w)
	for len(w.path) < w.options.StepsMax && !w.done && w.result.Limit == "" {
		w.actions = w.stateSpace.actions(w.at, w.actions[:0])
		if failure := w.move(); failure != "" {
			w.result.Violation = w.shrink(failure)
			return
		}
		if len(w.actions) == 0 {
			return
		}
	}
}

// move takes the action that the strategy chooses. If apply reports that the action is redundant, move removes the
// action from w.actions and lets the strategy choose again, until no action is left.
func (w *walker) move() (failure string) {
	for len(w.actions) > 0 {
		i := w.strategy.choose(w)
		a := w.actions[i]
		failure, happened := w.apply(w.at, &a, w.into)
		if happened {
			w.path = append(w.path, a)
			w.moved()
			return failure
		}
		w.actions = append(w.actions[:i], w.actions[i+1:]...)
	}
	return ""
}

func (w *walker) moved() {
	w.at, w.into = w.into, w.at
	r := &w.result
	r.Generated++
	r.Depth = max(r.Depth, len(w.path))
	low, high := fingerprint(w.at)
	w.visited.add(visitedState{low: low, high: high})
	w.strategy.arrived(w)
	if r.Generated%limitCheckInterval == 0 {
		w.count()
		r.Limit = w.limitReached(r, w.bytes())
	}
}

func (w *walker) count() {
	w.result.Distinct = uint64(w.visited.states.length)
	w.result.Servers = uint64(w.servers.items.length)
}

func (w *walker) bytes() uint64 { return w.stateSpace.bytes() + w.visited.bytes() }

// random is a SplitMix64 pseudo-random number generator, so a seed determines all walks.
type random struct{ state uint64 }

func (r *random) next() uint64 {
	r.state += 0x9e3779b97f4a7c15
	z := r.state
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// below returns a random number from 0 to n-1.
func (r *random) below(n int) int { return int(r.next() >> 1 % uint64(n)) }
