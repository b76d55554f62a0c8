package explore

import "strings"

// shrink removes the actions that the violation does not need, and describes the rest.
func (w *walker) shrink(failure string) *Violation {
	w.budgets = budgetsOf(w.options) // a walk may have had less
	rule, _, _ := strings.Cut(failure, ": ")
	path := append([]action(nil), w.path...)
	for size := len(path) / 2; size > 0; {
		shorter := w.without(path, size, rule)
		if len(shorter) == len(path) {
			size /= 2
		}
		path = shorter
	}
	t := newCounterexample(w.stateSpace, w.first)
	w.replay(path, rule, t)
	return violation(t.failure, t.path)
}

// without leaves out pieces of some size wherever the rule is still broken.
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

// replay takes those actions of a path that are enabled, and records them in t unless it
// is nil. It returns the actions taken, and whether the rule was violated.
func (w *walker) replay(path []action, rule string, c *counterexample) (taken []action, broken bool) {
	at, into := append(state(nil), w.first...), make(state, w.width)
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

// matchingAction finds the enabled action that corresponds to one from another state. The
// message's content may differ.
func (w *walker) matchingAction(s state, wanted *action) *action {
	w.actions = w.stateSpace.actions(s, w.actions[:0])
	for i := range w.actions {
		a, other := w.actions[i], *wanted
		if a.kind != localStep {
			a.input, other.input = 0, 0
		}
		if a == other {
			return &w.actions[i]
		}
	}
	return nil
}
