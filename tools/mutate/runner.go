//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A run of tests counts as hung once it has taken hangFactor times as long as without the mutation, plus hangMargin.
const hangFactor = 4

var hangMargin = cost{2 * time.Second, 30 * time.Second}

// firstGroupWeight limits the total running time, as [test.weight] estimates it, of the first group of tests that share
// a process. Each later group may take as long as all earlier groups together, so the groups roughly double in size.
const firstGroupWeight = 60 * time.Millisecond

// A verdict records whether a mutation was caught, and by which test.
type verdict struct {
	Mutation string
	TestSet  string `json:",omitempty"` // the test set that caught the mutation; empty if the mutation survived
	Test     string `json:",omitempty"`
	Hung     bool   `json:",omitempty"`
	Passed   int    // how many tests executed the mutated code and still passed
	Skipped  int    // how many tests could have caught the mutation, but did not fit into --budget
}

// A runner runs tests against the selected mutations, which are all compiled into the same test binaries.
type runner struct {
	*options
	module             module
	layout             *layout
	overlay, temporary string
	out                io.Writer

	mutex      sync.Mutex
	suites     map[string]*suite
	unreliable sync.Map // the set of *test values that have failed without a mutation, and no longer run
	catchers   catchHistory
}

func (r *runner) printf(format string, arguments ...any) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	fmt.Fprintf(r.out, format, arguments...)
}

// try runs one test set after another with a mutation, until a set catches the mutation. Each set may spend half of the
// remaining budget, and the last set may spend all that remains. The sets nearest to the mutated package thus get the
// most time, and later sets still get to run their quickest tests.
func (r *runner) try(ctx context.Context, m *mutation) (verdict, error) {
	v := verdict{Mutation: m.name}
	left := r.Budget
	sets := r.testSetsOf(m)
	for i, set := range sets {
		share := left / 2
		if i == len(sets)-1 {
			share = left
		}
		s := r.suiteOf(ctx, set)
		tests, err := s.reaching(m)
		if err != nil {
			return v, err
		}
		groups, skipped := groupTests(tests, r.catchers.likely(m.name), share)
		v.Skipped += skipped
		if err := s.try(ctx, m, groups, &v); err != nil || v.TestSet != "" {
			r.catchers.add(v)
			return v, err
		}
		left -= min(share, weightOf(groups))
	}
	return v, nil
}

func weightOf(groups [][]*test) (sum time.Duration) {
	for _, t := range slices.Concat(groups...) {
		sum += t.weight()
	}
	return sum
}

// reaching returns the tests that a mutation could affect, quickest first. It leaves out the tests that fail without
// any mutation.
func (s *suite) reaching(m *mutation) ([]*test, error) {
	tests, err := s.tests()
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(tests), func(t *test) bool {
		_, reaches := slices.BinarySearch(t.Reaches, m.number)
		_, unreliable := s.unreliable.Load(t)
		return !reaches || t.Fails || unreliable
	}), nil
}

// try runs groups of tests with a mutation, each group in one process, until a test catches the mutation. It records
// the result in v.
func (s *suite) try(ctx context.Context, m *mutation, groups [][]*test, v *verdict) error {
	for _, group := range groups {
		for len(group) > 0 {
			result, err := s.run(ctx, m.number, group)
			if err != nil {
				return err
			}
			if !result.failed {
				v.Passed += len(group)
				break
			}
			suspects := s.suspects(group, result.output)
			caught, err := s.confirm(ctx, m, suspects, result.hung)
			if caught || err != nil {
				v.TestSet = s.name
				v.Test = strings.Join(namesOf(suspects), "|")
				v.Hung = result.hung
				return err
			}
			group = slices.DeleteFunc(slices.Clone(group), func(t *test) bool { return slices.Contains(suspects, t) })
		}
	}
	return nil
}

// groupTests divides tests, which must be sorted by [test.weight], into groups that each run in one process. The tests
// named in likely come first, each in a group of its own. They are followed by as many other tests as fit the time
// budget. groupTests also returns how many tests are left out.
func groupTests(tests []*test, likely []string, budget time.Duration) (groups [][]*test, skipped int) {
	var group []*test
	var before, weight time.Duration // the total weights of the finished groups and of the current group
	var first, others [][]*test
	for _, t := range tests {
		switch {
		case slices.Contains(likely, t.Name) && t.weight() <= budget:
			first = append(first, []*test{t})
		case before+weight+t.weight() > budget:
			skipped++
		case len(group) > 0 && weight+t.weight() > max(firstGroupWeight, before):
			others = append(others, group)
			before += weight
			group = []*test{t}
			weight = t.weight()
		default:
			group = append(group, t)
			weight = weight + t.weight()
		}
	}
	return append(append(first, others...), group), skipped
}

var failedTest = regexp.MustCompile(`--- FAIL: (?:\w+/)?(\w+) `)

// suspects returns the test that the output reports as failed. If the output names no test, for example after a hang,
// it returns the whole group.
func (s *suite) suspects(group []*test, output string) []*test {
	for _, match := range failedTest.FindAllStringSubmatch(output, -1) {
		if i := slices.IndexFunc(group, func(t *test) bool { return t.Name == match[1] }); i >= 0 {
			return []*test{group[i]}
		}
	}
	return slices.Clone(group)
}

// confirm reports whether the mutation, rather than flakiness, made some tests fail. The tests must pass without the
// mutation, and then fail twice more with it. A hang is repeated only once, because waiting for it is slow.
func (s *suite) confirm(ctx context.Context, m *mutation, tests []*test, hung bool) (bool, error) {
	control, err := s.run(ctx, 0, tests)
	if err != nil {
		return false, err
	}
	if control.failed {
		for _, t := range s.suspects(tests, control.output) {
			s.unreliable.Store(t, true)
			s.printf("%s %s is unreliable, and is left out from now on\n", s.name, t.Name)
		}
		return false, nil
	}
	again, err := s.run(ctx, m.number, tests)
	if again.failed && (!hung || !again.hung) {
		again, err = s.run(ctx, m.number, tests)
	}
	return again.failed, err
}

func (s *suite) run(ctx context.Context, number int, tests []*test) (outcome, error) {
	limit := hangMargin
	for _, t := range tests {
		limit.Processor += hangFactor * t.Cost.Processor
		limit.Elapsed += hangFactor * t.Cost.Elapsed
	}
	return s.process(number, namesOf(tests), limit).run(ctx)
}

func namesOf(tests []*test) (names []string) {
	for _, t := range tests {
		names = append(names, t.Name)
	}
	return names
}

// inParallel calls do for each number from 0 to count-1, with at most jobs calls at a time. After a call has failed, it
// starts no more calls and returns the first error.
func inParallel(jobs, count int, do func(int) error) error {
	var next atomic.Int64
	var failure atomic.Pointer[error]
	var workers sync.WaitGroup
	for range jobs {
		workers.Go(func() {
			for i := int(next.Add(1)) - 1; i < count && failure.Load() == nil; i = int(next.Add(1)) - 1 {
				if err := do(i); err != nil {
					failure.CompareAndSwap(nil, &err)
				}
			}
		})
	}
	workers.Wait()
	if err := failure.Load(); err != nil {
		return *err
	}
	return nil
}
