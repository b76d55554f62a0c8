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

// seedsVariable is the environment variable that says which seeds to run: one, or a
// range such as 1-10000.
const seedsVariable = seedrange.Variable

const (
	seedsDefault = 200
	seedsShort   = 20 // with go test -short
	rerunEvery   = 20 // every so many seeds, one runs twice to check determinism
)

// Run tests a subject with seeds 1 to 200, or those that DRIFTLESS_SEEDS names, and
// fails the test with the lowest seed that breaks a rule.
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

// Check does what Run does, with seeds from first to last, and returns a [*RuleError], or
// nil if all rules held.
func Check(s Subject, first, last uint64) error {
	if sum := sweep(s, first, last); sum.failure != nil {
		return sum.failure
	}
	return nil
}

// seeds reads which seeds to run.
func seeds(text string, short bool) (first, last uint64, err error) {
	if text == "" {
		if short {
			return 1, seedsShort, nil
		}
		return 1, seedsDefault, nil
	}
	return seedrange.Parse(text)
}

// runPattern is for -run: the test of that name and no other.
func runPattern(name string) string {
	parts := strings.Split(name, "/")
	for i, part := range parts {
		parts[i] = "^" + regexp.QuoteMeta(part) + "$"
	}
	return strings.Join(parts, "/")
}

// A summary is the outcome of a range of seeds.
type summary struct {
	failure  *RuleError // of the lowest seed that failed, or nil
	commands int        // applied, each on all servers
	answers  int        // received by clients
	coverage sim.Coverage

	warnings                          []string // about the machine's abilities
	comparesStates, versionsMayDiffer bool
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

// sweep runs seeds on all processors, up to the lowest that fails.
func sweep(s Subject, first, last uint64) summary {
	s = s.withDefaults()
	var (
		sum     summary
		next    atomic.Uint64
		lock    sync.Mutex
		workers sync.WaitGroup
	)
	var stop atomic.Uint64 // the lowest seed that failed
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
	case !sum.comparesStates: // The log of a test that passes is not shown, and Check has none.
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
	s.warnings, s.comparesStates = r.warnings, s.comparesStates || r.comparesStates
	s.versionsMayDiffer = s.versionsMayDiffer || r.versionsMayDiffer
	for i, count := range r.Coverage {
		s.coverage[i] += count
	}
}

// A seedResult is the outcome of one seed.
type seedResult struct {
	sim.Result
	commands int // that any server applied
	answers  int
	story    string

	warnings                          []string
	comparesStates, versionsMayDiffer bool
}

// run runs a seed with given options.
func (s *Subject) run(seed uint64, options *sim.Options) seedResult {
	v := &subjectRun{subject: s, seed: seed, options: options}
	defer v.closeMachines()
	r := seedResult{Result: sim.RunWorkload(seed, *options, v)}
	for i := range v.applied {
		if v.applied[i].server != 0 {
			r.commands++
		}
	}
	r.answers, r.warnings = v.answers, v.warnings
	r.comparesStates = v.disk == nil || len(v.latestQuestions()) > 0
	r.versionsMayDiffer = v.disk != nil && v.disk.versionsMayDiffer
	if r.Failure != nil {
		r.story = v.formatEvents()
	}
	return r
}

// try runs a seed, and some seeds twice.
func (s *Subject) try(seed uint64) seedResult {
	options := s.options(seed)
	r := s.run(seed, &options)
	if r.Failure != nil || seed%rerunEvery != 0 {
		return r
	}
	if again := s.run(seed, &options); again.Hash != r.Hash {
		r.Failure = &sim.Failure{
			Rule: repetitionRule,
			What: "the same seed went another way the second time: does Next choose by anything but Client.Draw, or do runs share something?",
		}
	}
	return r
}
