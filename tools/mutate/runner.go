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

// Tests hang if they take hangFactor times their unmutated cost and hangMargin more.
const hangFactor = 4

var hangMargin = cost{2 * time.Second, 30 * time.Second}

// firstGroupWeight is how much of the quickest tests shares one process. Later groups
// weigh as much as all before them.
const firstGroupWeight = 60 * time.Millisecond

// A verdict is what became of a mutation.
type verdict struct {
	Mutation string
	TestSet  string `json:",omitempty"` // empty: it survived
	Test     string `json:",omitempty"`
	Hung     bool   `json:",omitempty"`
	Passed   int    // tests that reach it and noticed nothing
	Skipped  int    // tests that reach it and were beyond the budget
}

// A runner tries the mutations of one build.
type runner struct {
	*options
	module             module
	layout             *layout
	overlay, temporary string
	out                io.Writer

	mutex      sync.Mutex
	suites     map[string]*suite
	unreliable sync.Map // of *test: it has failed without a mutation
	catchers   catchHistory
}

func (r *runner) printf(format string, arguments ...any) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	fmt.Fprintf(r.out, format, arguments...)
}

// try runs one test set after another with a mutation, until one catches it. A set may spend half of the budget that
// is left, and the last set all of it. So the nearest sets get the most, and each runs at least its quickest tests.
func (r *runner) try(ctx context.Context, m *mutation) (verdict, error) {
	v, left, sets := verdict{Mutation: m.name}, r.Budget, r.testSetsOf(m)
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

// reaching returns the tests that reach a mutation and pass without it, quickest first.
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

// try runs groups of tests with a mutation, each group in one process.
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
				v.TestSet, v.Test, v.Hung = s.name, strings.Join(namesOf(suspects), "|"), result.hung
				return err
			}
			group = slices.DeleteFunc(slices.Clone(group), func(t *test) bool { return slices.Contains(suspects, t) })
		}
	}
	return nil
}

// groupTests takes tests that are sorted by weight. The likely ones come first, each alone, and then as
// many of the others as fit the budget. It also returns how many are left out.
func groupTests(tests []*test, likely []string, budget time.Duration) (groups [][]*test, skipped int) {
	var group []*test
	var before, weight time.Duration // of the earlier groups, and of this one
	var first, others [][]*test
	for _, t := range tests {
		switch {
		case slices.Contains(likely, t.Name) && t.weight() <= budget:
			first = append(first, []*test{t})
		case before+weight+t.weight() > budget:
			skipped++
		case len(group) > 0 && weight+t.weight() > max(firstGroupWeight, before):
			others, group, before, weight = append(others, group), []*test{t}, before+weight, t.weight()
		default:
			group, weight = append(group, t), weight+t.weight()
		}
	}
	return append(append(first, others...), group), skipped
}

var failedTest = regexp.MustCompile(`--- FAIL: (?:\w+/)?(\w+) `)

// suspects returns the test of a group that has failed, or all if the output names none.
func (s *suite) suspects(group []*test, output string) []*test {
	for _, match := range failedTest.FindAllStringSubmatch(output, -1) {
		if i := slices.IndexFunc(group, func(t *test) bool { return t.Name == match[1] }); i >= 0 {
			return []*test{group[i]}
		}
	}
	return slices.Clone(group)
}

// confirm reports whether tests that failed did so because of the mutation: they have to
// pass without it, and then fail twice more with it. A hang is slow, and is repeated once.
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

// inParallel calls do with the numbers below count, in order, until a call fails.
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
