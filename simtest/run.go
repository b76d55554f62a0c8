package simtest

import (
	"fmt"
	"os"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/driftless-raft/driftless/internal/seedrange"
	"github.com/driftless-raft/driftless/internal/wording"
	"github.com/driftless-raft/driftless/sim"
)

// seedsVariable is the environment variable that selects a single seed, or a range of seeds such as 1-10000.
const seedsVariable = seedrange.Variable

const (
	seedsDefault = 200
	// seedsShort is the number of seeds with go test -short.
	seedsShort = 20
	// Each seed that is a multiple of rerunEvery runs twice, to check that the test itself is deterministic.
	rerunEvery = 20
)

// Run tests a state machine in one simulated cluster for each seed, and returns when all seeds have run. It runs seeds
// 1 to 200, or 1 to 20 with go test -short. To run other seeds, set the environment variable DRIFTLESS_SEEDS to a
// single seed ("17") or a range ("1-10000"). Up to GOMAXPROCS seeds run in parallel.
//
// If an invariant is violated, Run calls t.Fatalf with the [RuleError] of the lowest failing seed, and with the command
// that reproduces the failure. Otherwise it logs what the runs have covered.
func Run(t *testing.T, s Subject) {
	t.Helper()
	first, last, err := seeds(os.Getenv(seedsVariable), testing.Short())
	if err != nil {
		t.Fatal(err)
	}
	sum := sweep(s, first, last)
	if f := sum.failure; f != nil {
		t.Fatalf("%v\n\nagain: %s=%d go test -run '%s'", f, seedsVariable, f.Seed, runPattern(t.Name()))
	}
	for _, warning := range sum.warnings {
		t.Log("warning:", warning)
	}
	t.Logf("seeds %d to %d: %v", first, last, &sum)
}

// Check is like [Run], but returns a failure instead of reporting it to a test. It runs the seeds from first to last,
// both included, and ignores DRIFTLESS_SEEDS and -short. It returns a [*RuleError] for the lowest failing seed, or nil
// if all invariants held. If first is greater than last, no seed runs, and the error has the rule vacuity.
func Check(s Subject, first, last uint64) error {
	if sum := sweep(s, first, last); sum.failure != nil {
		return sum.failure
	}
	return nil
}

// seeds returns the range of seeds to run, given the value of the environment variable.
func seeds(text string, short bool) (first, last uint64, err error) {
	if text == "" {
		if short {
			return 1, seedsShort, nil
		}
		return 1, seedsDefault, nil
	}
	return seedrange.Parse(text)
}

// runPattern returns a pattern for go test -run that matches only the test with the given name.
func runPattern(name string) string {
	parts := strings.Split(name, "/")
	for i, part := range parts {
		parts[i] = "^" + regexp.QuoteMeta(part) + "$"
	}
	return strings.Join(parts, "/")
}

// A summary is the outcome of a range of seeds.
type summary struct {
	// failure belongs to the lowest seed that failed, and is nil if no seed failed.
	failure *RuleError
	// commands counts each applied command once, although every server applies it.
	commands int
	// answers counts the responses and query results that clients have received.
	answers  int
	coverage sim.Coverage

	// warnings are about the state machine's optional interfaces.
	warnings []string
	// comparesStates is false if the state machine has a database, and no seed had a query by which to compare it.
	comparesStates bool
	// versionsMayDiffer is true if the old and the new version of a database saved different snapshots in some seed.
	versionsMayDiffer bool
}

// String formats the counts.
func (s *summary) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%s applied, %s", wording.Plural(s.commands, "command"), wording.Plural(s.answers, "answer"))
	for i, count := range s.coverage {
		switch name := sim.CoverageNames[i]; name {
		case "elections", "crashes", "snapshots loaded":
			fmt.Fprintf(&text, ", %d %s", count, name)
		}
	}
	return text.String()
}

// sweep runs a range of seeds on all CPUs. Once a seed has failed, it starts no higher seeds.
func sweep(s Subject, first, last uint64) summary {
	s = s.withDefaults()
	var (
		sum     summary
		next    atomic.Uint64
		lock    sync.Mutex
		workers sync.WaitGroup
	)
	// stop is the lowest seed that has failed, or last+1.
	var stop atomic.Uint64
	stop.Store(last + 1)
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for {
				seed := first + next.Add(1) - 1
				if seed > last || seed >= stop.Load() {
					return
				}
				r := s.try(seed)
				lock.Lock()
				sum.add(&r)
				if r.Failure != nil && seed < stop.Load() {
					stop.Store(seed)
				}
				lock.Unlock()
			}
		})
	}
	workers.Wait()
	switch seed := stop.Load(); {
	case seed <= last:
		sum.failure = s.simplifyFailure(seed)
	case sum.commands == 0:
		sum.failure = &RuleError{Seed: first, Rule: vacuityRule, What: "no command was ever applied, so that nothing was tested"}
	case !sum.comparesStates:
		// The warning goes to standard error, because go test hides the log of a passing test, and Check has no log.
		fmt.Fprintln(os.Stderr, "simtest: warning: databases are compared by their query results, and Next "+
			"has returned no query")
	case sum.versionsMayDiffer:
		fmt.Fprintln(os.Stderr, "simtest: warning: the two versions answer alike, but save different data: let Next ask about all of it")
	}
	return sum
}

func (s *summary) add(r *seedResult) {
	s.commands += r.commands
	s.answers += r.answers
	s.warnings = r.warnings
	s.comparesStates = s.comparesStates || r.comparesStates
	s.versionsMayDiffer = s.versionsMayDiffer || r.versionsMayDiffer
	for i, count := range r.Coverage {
		s.coverage[i] += count
	}
}

// A seedResult is the outcome of one seed.
type seedResult struct {
	sim.Result
	// commands counts the commands that at least one server has applied.
	commands int
	answers  int
	story    string // the formatted event log, set only after a failure

	warnings                          []string
	comparesStates, versionsMayDiffer bool
}

// run runs one seed with the given simulator options.
func (s *Subject) run(seed uint64, options *sim.Options) seedResult {
	run := &subjectRun{subject: s, seed: seed, options: options}
	defer run.closeMachines()
	result := seedResult{Result: sim.RunWorkload(seed, *options, run)}
	for i := range run.applied {
		if run.applied[i].server != 0 {
			result.commands++
		}
	}
	result.answers = run.answers
	result.warnings = run.warnings
	result.comparesStates = run.disk == nil || len(run.latestQuestions()) > 0
	result.versionsMayDiffer = run.disk != nil && run.disk.versionsMayDiffer
	if result.Failure != nil {
		result.story = run.formatEvents()
	}
	return result
}

// try runs a seed with its own options. It runs some seeds twice, and fails them if the two runs differ.
func (s *Subject) try(seed uint64) seedResult {
	options := s.options(seed)
	r := s.run(seed, &options)
	if r.Failure != nil || seed%rerunEvery != 0 {
		return r
	}
	if again := s.run(seed, &options); again.Hash != r.Hash {
		r.Failure = &sim.Failure{
			Rule: repetitionRule,
			What: "the same seed went another way the second time: " +
				"does Next choose by anything but Client.Draw, or do runs share something?",
		}
	}
	return r
}
