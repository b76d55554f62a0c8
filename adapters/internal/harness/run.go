package harness

import (
	"os"
	"reflect"
	"regexp"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/seedrange"
	"github.com/driftless-raft/driftless/internal/wording"
)

// seedsVariable names a seed or a range of seeds, as in package simtest.
const seedsVariable = seedrange.Variable

const (
	seedsInMemory = 200
	// seedsOnDisk is small, because each call of an on-disk state machine may sync.
	seedsOnDisk = 10
	// shortDivisor divides the number of seeds under go test -short.
	shortDivisor = 10
	// concurrentSeeds is the number of seeds that run a second time, with overlapping calls, for the race detector.
	concurrentSeeds = 10

	// defaultDuration is the time after which no new seed starts, unless the user has chosen the seeds.
	defaultDuration = time.Minute
)

// A tester holds what the scripts of one test share.
type tester struct {
	*Subject
	t testing.TB
	// directory holds the directories of on-disk state machines.
	directory string
	counts    struct{ commands, crashes, restores, declined int }
	// stateSeen is true once a command has changed the result of Read.
	stateSeen bool
	// blocked counts the calls that seemed to wait for a pending snapshot.
	blocked atomic.Int32
}

// Run tests a subject, and fails the test with the first finding. Only an adapter's Run function may call it, because
// Run looks two frames up the stack for the user's test.
func Run(t testing.TB, s *Subject) {
	t.Helper()
	if reflect.ValueOf(s.New).IsNil() || s.Command == nil || reflect.ValueOf(s.Read).IsNil() {
		t.Fatal("the Subject needs New, Command and Read")
	}
	first, last, err := seeds(os.Getenv(seedsVariable), s.OnDisk)
	if err != nil {
		t.Fatal(err)
	}
	r := &tester{Subject: s, t: t}
	if s.OnDisk {
		r.directory = t.TempDir()
	}
	begin := time.Now()
	for seed := first; seed <= last; seed++ {
		if os.Getenv(seedsVariable) == "" && time.Since(begin) > defaultDuration {
			t.Logf("stopping after %v: set %s=%d-%d for the other seeds", defaultDuration, seedsVariable, seed, last)
			last = seed - 1
			break
		}
		if d := r.trySeed(seed, seed == first); d != nil {
			pc, file, _, _ := runtime.Caller(2)
			t.Fatalf("\n%s\n\nThis test repeats it without Driftless. Save it as replay_test.go:\n\n%s\nagain: %s=%d go test -run '%s'",
				d.explain(&s.Library), d.regressionTest(s, t.Name(), callSite{file, runtime.FuncForPC(pc).Name()}), seedsVariable, seed, runFlagPattern(t.Name()))
		}
	}
	switch c := &r.counts; {
	case !r.stateSeen:
		t.Fatal("Read returned the same after every command, so nothing was compared: let it return what the commands change")
	case c.restores == 0 && c.declined > 0:
		t.Fatalf("%s declined every snapshot, so %s was not tested", s.Snapshot, s.Restore)
	case r.blocked.Load() >= blockedMax:
		t.Logf("calls waited for a pending snapshot, so %s ran right after %s", s.Persist, s.Snapshot)
	}
	t.Logf("seeds %d to %d: %s, %s, %s restored", first, last, wording.Plural(r.counts.commands, "command"),
		wording.Plural(r.counts.crashes, "crash"), wording.Plural(r.counts.restores, "snapshot"))
	if raceDetector && (s.LatePersist || s.ConcurrentReads) {
		r.runConcurrently(first, min(last, first+concurrentSeeds-1))
	}
}

// trySeed plays the script of a seed, and returns the shrunk failure, if any. If clocks is set, it plays the script
// again with the servers running in a later second than the reference, to expose a dependence on the wall clock.
func (t *tester) trySeed(seed uint64, clocks bool) *finding {
	s := t.scriptOf(seed)
	f := t.play(&s, plain)
	if f == nil && clocks {
		counts := t.counts
		s.late = true
		f, t.counts = t.play(&s, plain), counts
	}
	if f == nil {
		return nil
	}
	d := t.shrink(&s, f)
	return &d
}

func (t *tester) scriptOf(seed uint64) script {
	s, err := simulate(seed, t.Command)
	if err != nil {
		t.t.Fatal(err)
	}
	s.batches, s.lends, s.overlaps = t.Batches, t.Lends != "", t.LatePersist && seed%4 != 0
	return s
}

// runConcurrently plays the scripts again, and lets calls overlap as they do in the library. It runs last, because a
// data race on a map ends the process without an explanation.
func (t *tester) runConcurrently(first, last uint64) {
	t.t.Helper()
	beside := t.Persist
	if t.ConcurrentReads {
		beside += " and Lookup"
	}
	t.t.Logf("calling %s during %s, as the library does: a data race between them is a bug in the state machine", beside, t.Apply)
	for seed := first; seed <= last; seed++ {
		s := t.scriptOf(seed)
		if f := t.play(&s, concurrent); f != nil {
			d := finding{script: s, failure: f}
			t.t.Fatalf("seed %d fails only with overlapping calls: %s", seed, d.symptom(&t.Library))
		}
	}
}

// seeds returns the range of seeds to run, given the value of the environment variable.
func seeds(text string, onDisk bool) (first, last uint64, err error) {
	if text == "" {
		last = seedsInMemory
		if onDisk {
			last = seedsOnDisk
		}
		if testing.Short() {
			last /= shortDivisor
		}
		return 1, last, nil
	}
	return seedrange.Parse(text)
}

// runFlagPattern returns a pattern for go test -run that matches only the test with the given name.
func runFlagPattern(name string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
}
