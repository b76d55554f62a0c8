package harness

import (
	"slices"
	"time"
)

const (
	// triesInMemory is enough tries to reproduce a failure that depends on map order. A map of two entries yields its
	// rarer order one time in eight. Two state machines then differ in one try out of five, and 50 tries miss that
	// about one time in 100,000.
	triesInMemory = 50
	triesOnDisk   = 4
	shrinkTimeout = 30 * time.Second
)

// A finding is a script and how it fails.
type finding struct {
	script  script
	failure *failure
	// chance is true if the script does not fail every time.
	chance bool
}

// A shrinker looks for the shortest script that fails in the same way as a given script.
type shrinker struct {
	*tester
	finding
	// tries is how often each candidate is played, because the failure may depend on chance.
	tries    int
	deadline time.Time
}

// shrink returns the shortest failing script that it finds, together with the fields that differ.
func (t *tester) shrink(s *script, f *failure) finding {
	tries := triesInMemory
	if t.OnDisk {
		tries = triesOnDisk
	}
	k := &shrinker{t, finding{script: s.cutAt(f), failure: f}, tries, time.Now().Add(shrinkTimeout)}
	punctual := k.script
	punctual.late = false
	if !k.attempt(punctual) {
		k.shrinkFlaky()
		return k.finding
	}
	for _, k.tries = range []int{1, tries} {
		for progress := true; progress; {
			progress = k.simplify()
		}
	}
	for range tries {
		if again := t.play(&k.script, inspecting); again != nil && again.resembles(f) {
			k.failure = again
		} else {
			k.chance = true
		}
	}
	return k.finding
}

// shrinkFlaky handles a failure that does not repeat at once, which may be caused by a clock that counts whole seconds.
// Each try takes up to a second, so it tries only two candidates.
func (k *shrinker) shrinkFlaky() {
	log := k.script.log[:max(k.failure.index, min(1, uint64(len(k.script.log))))]
	if len(log) > 0 {
		for _, entries := range [][]logEntry{log[len(log)-1:], log} {
			candidate := script{log: entries, steps: []step{{applyStep, 1, log[len(log)-1].id}}, late: true}
			if f := k.play(&candidate, inspecting); f != nil {
				k.finding = finding{script: candidate.cutAt(f), failure: f}
				return
			}
		}
	}
	k.chance = true
}

// simplify tries each simplification once, and reports whether any kept the failure.
func (k *shrinker) simplify() (progress bool) {
	for _, option := range []func(*script) *bool{
		func(s *script) *bool { return &s.batches },
		func(s *script) *bool { return &s.lends },
		func(s *script) *bool { return &s.overlaps },
	} {
		if candidate := k.script; *option(&candidate) {
			*option(&candidate) = false
			progress = k.attempt(candidate) || progress
		}
	}
	progress = removeItems(k, func(s *script) *[]step { return &s.steps }) || progress
	return removeItems(k, func(s *script) *[]logEntry { return &s.log }) || progress
}

// removeItems tries to remove ever shorter runs of elements from one of the script's lists, and reports whether it has
// removed any.
func removeItems[T any](k *shrinker, list func(*script) *[]T) (progress bool) {
	for size := max(len(*list(&k.script))/2, 1); size > 0; size /= 2 {
		for at := 0; at+size <= len(*list(&k.script)); {
			candidate := k.script
			items := *list(&candidate)
			*list(&candidate) = slices.Concat(items[:at], items[at+size:])
			if k.attempt(candidate) {
				progress = true
			} else {
				at += size
			}
		}
	}
	return progress
}

// attempt adopts a candidate script if it fails in the same way as the current script, and reports whether it does.
func (k *shrinker) attempt(candidate script) bool {
	for try := 0; try < k.tries && time.Now().Before(k.deadline); try++ {
		second := time.Now().Unix()
		f := k.play(&candidate, plain)
		if f != nil && time.Now().Unix() != second {
			// The start of a new second may have caused the failure, so the candidate must fail again.
			f = k.play(&candidate, plain)
		}
		if f != nil && f.resembles(k.failure) {
			k.script, k.failure = candidate.cutAt(f), f
			return true
		}
	}
	return false
}
