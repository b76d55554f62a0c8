package explore

import "strings"

// shrink shortens the walk that has violated an invariant, by removing ever smaller blocks of actions as long as the
// same invariant is still violated. It returns the violation with the shortened path.
func (w *walker) shrink(failure string) *Violation {
	w.budgets = budgetsOf(w.options) // the swarm strategy may have lowered the budgets for this walk
	rule, _, _ := strings.Cut(failure, ": ")
	path := append([]action(nil), w.path...)
	for size := len(path) / 2; size > 0; {
		shorter := w.without(path, size, rule)
		if len(shorter) == len(path) {
			size /= 2
		}
		path = shorter
	}
	example := newCounterexample(w.stateSpace, w.first)
	w.replay(path, rule, example)
	return violation(example.failure, example.path)
}

// without tries to remove blocks of consecutive actions from the path, beginning at the end. The parameter size is the
// length of a block. A removal is kept if the same invariant is still violated.
func (w *walker) without(path []action, size int, rule string) []action {
	for from := len(path) - size; from >= 0; from -= size {
		shorter := append(append([]action(nil), path[:from]...), path[from+size:]...)
		if taken, broken := w.replay(shorter, rule, nil); broken {
			path = taken
			from = min(from, len(path))
		}
	}
	return path
}

// replay takes the actions of a path, skipping any that are not enabled, and records them in c unless c is nil. It
// returns the actions taken, and whether the named invariant was violated.
func (w *walker) replay(path []action, rule string, c *counterexample) (taken []action, broken bool) {
	at := append(state(nil), w.first...)
	into := make(state, w.width)
	for i := range path {
		a := w.matchingAction(at, &path[i])
		if a == nil {
			continue
		}
		failure, happened := w.apply(at, a, into)
		if !happened {
			continue
		}
		taken = append(taken, *a)
		if c != nil {
			c.take(a, into, failure)
		}
		if failure != "" {
			return taken, strings.HasPrefix(failure, rule+": ")
		}
		at, into = into, at
	}
	return taken, false
}

// matchingAction returns the action enabled in s that corresponds to wanted, or nil. It ignores the contents of
// packets, because they change when earlier actions are removed.
func (w *walker) matchingAction(s state, wanted *action) *action {
	w.actions = w.stateSpace.actions(s, w.actions[:0])
	for i := range w.actions {
		a := w.actions[i]
		other := *wanted
		if a.kind != localStep {
			a.input = 0
			other.input = 0
		}
		if a == other {
			return &w.actions[i]
		}
	}
	return nil
}
