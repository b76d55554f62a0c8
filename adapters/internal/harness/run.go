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
	seedsInMemory   = 200
	seedsOnDisk     = 10 // since each call may sync
	shortDivisor    = 10 // with go test -short
	concurrentSeeds = 10 // that run a second time for the race detector

	// A slow machine gets fewer seeds, unless they are named.
	defaultDuration = time.Minute
)

// A tester holds what the scripts of one test share.
type tester struct {
	*Subject
	t         testing.TB
	directory string // for machines on disk
	counts    struct{ commands, crashes, restores, declined int }
	stateSeen bool         // Read has changed with a command
	blocked   atomic.Int32 // how many calls seemed to wait for a pending snapshot
}

// Run tests a subject and fails the test with the first finding. Only an adapter's Run calls it.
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

// trySeed plays the script of a seed. With clocks, it plays it again in another second of the wall clock.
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

// runConcurrently lets calls overlap as in the library. It comes last, since a race on a map ends the process
// without an explanation.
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

// seeds reads which seeds to run.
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

// runFlagPattern is for -run: the test of that name and no other.
func runFlagPattern(name string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
}
