//go:build linux

package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/tools/mutate/internal/switches"
)

// unmutatedLimit limits the CPU time and the wall-clock time of a test that runs without a mutation.
var unmutatedLimit = cost{2 * time.Minute, 10 * time.Minute}

// A test describes one test function, as measured in a run without any mutation.
type test struct {
	Name    string
	Cost    cost
	Reaches []int // the numbers of the mutations that the test reaches, in ascending order
	Fails   bool
	start   time.Duration // the CPU time that the test binary needs just to start
}

// weight returns the cost by which tests are sorted and charged to the budget. It is the test's CPU time without the
// start of the process, because several tests share a process. Wall-clock time counts for only a twentieth, because
// other jobs run while a test waits. The first second does not count at all, because a busy machine can delay any test
// that long.
func (t *test) weight() time.Duration {
	return max(t.Cost.Processor-t.start, 0) + max(t.Cost.Elapsed-time.Second, 0)/20
}

// A suite is a [testSet] together with its test binary, which contains the mutations. The binary is built when it is
// first needed.
type suite struct {
	testSet
	*runner
	tests   func() ([]*test, error) // builds and measures the tests on the first call, and returns them quickest first
	program string
}

func (r *runner) suiteOf(ctx context.Context, set testSet) *suite {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	key := strings.ReplaceAll(set.name+"@"+set.folder, "/", "+")
	if r.suites[key] == nil {
		s := &suite{testSet: set, runner: r, program: filepath.Join(r.State, key+".test")}
		s.tests = sync.OnceValues(func() ([]*test, error) { return s.prepare(ctx) })
		r.suites[key] = s
	}
	return r.suites[key]
}

// prepare builds the tests, and runs each without a mutation.
func (s *suite) prepare(ctx context.Context) ([]*test, error) {
	tags := s.buildTags()
	if s.pattern != "" {
		tags = "slow" // This is one of [optionalTestSets], whose tests may need the build tag slow.
	}
	_, err := output(ctx, s.module.root, "go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-race="+strconv.FormatBool(s.race),
		"-tags="+tags, "-overlay="+s.overlay, "-o="+s.program, "./"+s.folder)
	if err != nil {
		return nil, err
	}
	program, err := os.ReadFile(s.program)
	names, listErr := s.list(ctx)
	if err := errors.Join(err, listErr); err != nil {
		return nil, err
	}
	build := sha256.Sum256(program)
	tests := make([]*test, len(names))
	err = inParallel(s.Jobs, len(names), func(i int) (err error) {
		tests[i], err = s.measure(ctx, names[i], filepath.Join(s.State, fmt.Sprintf("%x-%s.json", build[:8], names[i])))
		return err
	})
	if err != nil {
		return nil, err
	}
	empty, err := s.process(0, nil, unmutatedLimit).run(ctx)
	for _, t := range tests {
		t.start = empty.Processor
	}
	slices.SortStableFunc(tests, func(a, b *test) int { return cmp.Compare(a.weight(), b.weight()) })
	return tests, err
}

// list returns the names of the set's tests that --tests allows.
func (s *suite) list(ctx context.Context) ([]string, error) {
	out, err := output(ctx, filepath.Join(s.module.root, s.folder), s.program, "-test.list="+cmp.Or(s.pattern, "^(Test|Fuzz|Example)"))
	belongsToOptionalSet := func(name string) bool {
		return slices.ContainsFunc(optionalTestSets(), func(set testSet) bool { return set.folder == s.folder && set.pattern == name })
	}
	names := slices.DeleteFunc(strings.Fields(out), func(name string) bool {
		return !s.Tests.MatchString(name) || (s.pattern == "" && belongsToOptionalSet(name))
	})
	if err == nil && out == "" && s.pattern != "" {
		err = fmt.Errorf("%s has no %s: correct the list of test sets", s.folder, s.pattern)
	}
	if len(names) > 0 && s.parts != nil {
		names = s.parts
	}
	return names, err
}

// measure runs a test without a mutation, to learn its cost and the mutations that it reaches. The result is cached in
// the given file, so that a resumed run need not measure again.
func (s *suite) measure(ctx context.Context, name, file string) (*test, error) {
	t := &test{Name: name}
	if text, err := os.ReadFile(file); err == nil && json.Unmarshal(text, t) == nil && !t.Fails {
		return t, nil
	}
	record, err := os.Create(file)
	if err != nil {
		return nil, err
	}
	p := s.process(0, []string{name}, unmutatedLimit)
	p.record = record
	p.environment = append(p.environment, switches.ReachedVariable+"="+recordInSandbox)
	result, err := p.run(ctx)
	reached, readErr := io.ReadAll(record)
	if err := errors.Join(err, readErr, record.Close()); err != nil {
		return nil, err
	}
	t = &test{Name: name, Cost: result.cost, Fails: result.failed}
	for number, set := range reached {
		if set != 0 {
			t.Reaches = append(t.Reaches, number)
		}
	}
	if t.Fails {
		s.printf("%s %s fails without a mutation, and is left out: %.300q\n", s.name, name, result.output)
	}
	return t, writeJSON(file, t)
}

// process returns the process that runs the named tests with the mutation of the given number switched on. The number 0
// switches on no mutation.
func (s *suite) process(number int, names []string, limit cost) *process {
	pattern := "^(" + strings.Join(names, "|") + ")$"
	if s.parts != nil {
		pattern = "^" + s.pattern + "$/" + pattern
	}
	return &process{
		arguments: []string{s.program, "-test.failfast", "-test.paniconexit0", "-test.parallel=4", "-test.run=" + pattern},
		directory: filepath.Join(s.module.root, s.folder),
		temporary: s.temporary,
		// The RAPID variables give property-based tests the same inputs in every run, and stop them from shrinking a failure.
		environment: []string{
			switches.ChosenVariable + "=" + strconv.Itoa(number),
			"RAPID_SEED=1", "RAPID_SHRINKTIME=0s", "RAPID_NOFAILFILE=true", "GORACE=atexit_sleep_ms=0",
		},
		limit: limit,
	}
}
