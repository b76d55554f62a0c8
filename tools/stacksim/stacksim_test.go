package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// failingWith returns a runner whose runs take a second, and break a rule if a condition holds.
func failingWith(fails func(plan.Plan) bool) runner {
	return func(_ context.Context, p plan.Plan) (*run, error) {
		r := &run{plan: p, cpu: time.Second, Result: result.Result{Hash: p.Seed}}
		if fails(p) {
			r.Violation = result.Violated(result.AppliedOnce, time.Second, "twice")
		}
		return r, nil
	}
}

func sweptSeeds(t *testing.T, o options, runOnce runner) (swept []uint64) {
	t.Helper()
	if err := o.sweep(t.Context(), runOnce, func(r *run) { swept = append(swept, r.plan.Seed) }); err != nil {
		t.Fatal(err)
	}
	return swept
}

func TestRunsAreReportedInSeedOrder(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		laterIsFaster := failingWith(func(p plan.Plan) bool {
			time.Sleep(time.Minute / time.Duration(p.Seed))
			return false
		})
		got, want := sweptSeeds(t, options{Seeds: seeds{1, 5}, Jobs: 3}, laterIsFaster), []uint64{1, 2, 3, 4, 5}
		if !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestSweepEndsEarlyOnlyWithStopOrBudget(t *testing.T) {
	for want, o := range map[int]options{9: {}, 3: {Stop: true}, 5: {Budget: 5 * time.Second}} {
		o.Seeds, o.Jobs = seeds{1, 9}, 1
		if got := sweptSeeds(t, o, failingWith(func(p plan.Plan) bool { return p.Seed == 3 })); len(got) != want {
			t.Errorf("%+v: got the seeds %v, want %d", o, got, want)
		}
	}
}

func TestShrinkingKeepsOnlyTheFaultsThatARaceNeeds(t *testing.T) {
	var whole plan.Plan
	for number := range 8 {
		whole.Faults = append(whole.Faults, plan.Fault{Number: number + 1})
	}
	want := []int{2, 7}
	racy := failingWith(func(p plan.Plan) bool {
		return len(p.Only(want).Faults) == len(want) && (int(p.Schedule)+len(p.Faults))%2 == 0
	})
	failed, _ := racy(t.Context(), whole)
	if shrunk, err := shrink(t.Context(), racy, failed); err != nil || !slices.Equal(shrunk.plan.Numbers(), want) {
		t.Errorf("got %+v and %v, want the faults %v", shrunk, err, want)
	}
}

func TestReplayCommandReproducesTheShrunkPlan(t *testing.T) {
	for _, kept := range [][]int{{}, {1, 3}, plan.Draw(17).Numbers()} {
		want := plan.Draw(17).Only(kept).Without(plan.Parts[:min(len(kept), len(plan.Parts))]...)
		want.Schedule = uint64(len(kept))
		var o options
		command := o.replay(want, result.AppliedOnce)
		if _, err := kong.Must(&o).Parse(strings.Fields(command)[3:]); err != nil {
			t.Fatal(err)
		}
		if got := o.plan(o.Seeds.first); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %v, want %v", command, got, want)
		}
	}
}

func TestReplayCommandPinsTheGoVersion(t *testing.T) {
	o := options{goVersion: "go1.27.3"}
	if got, want := o.replay(o.plan(1), ""), "GOTOOLCHAIN=go1.27.3 go run "; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want it to begin with %q", got, want)
	}
}

func TestNondeterminismIsReportedWhereTheLogsDiverge(t *testing.T) {
	var runs uint64
	unsteady := runner(func(context.Context, plan.Plan) (*run, error) {
		runs++
		return &run{Result: result.Result{Hash: runs}, log: fmt.Sprintf(" 1.0 a\n 2.5 b\n 3.0 c%d\n", runs)}, nil
	})
	r, _ := unsteady.twice(t.Context(), plan.Plan{})
	if got := r.Violation; got == nil || got.Rule != result.Deterministic || got.At != 2500*time.Millisecond {
		t.Errorf("got %+v, want the rule %s at 2.5s", got, result.Deterministic)
	}
}

func TestAFailureIsExplainedByItsLogRuleFaultsAndCommand(t *testing.T) {
	failed, _ := failingWith(func(plan.Plan) bool { return true })(t.Context(), plan.Draw(17).Only([]int{2}))
	failed.log = " 0.5 earlier\n 1.5 later\ngoroutine 7\n"
	var out strings.Builder
	r := newReport(&options{}, &out)
	r.add(failed)
	r.finish()
	for _, want := range []string{"earlier\ngoroutine 7", "rule applied-once", "fault 2: ", "--seeds 17 --faults 2"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("got\n%s\nwant %q in it", &out, want)
		}
	}
}

func twoRunsOfProbes() probes {
	p := probes{}
	p.add(probes{"server/a.go": {{3, 1, 0}, {5, 0, 2}, {7, 0, 0}}, "client/b.go": {{9, 4, 0}}})
	p.add(probes{"server/a.go": {{3, 0, 1}, {5, 0, 1}, {7, 0, 0}}, "client/b.go": {{9, 0, 1}}})
	return p
}

func TestProbesCountBothOutcomesOverAllRuns(t *testing.T) {
	got, want := twoRunsOfProbes().percentages(), map[string]float64{"server": 50, "client": 100, "all": 62.5}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestProbesListUnreachedBranches(t *testing.T) {
	got, want := twoRunsOfProbes().unreached(), []string{"server/a.go:5: never false", "server/a.go:7: never reached"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestShrinkingKeepsOnlyThePartsThatAFailureNeeds(t *testing.T) {
	needsLimits := failingWith(func(p plan.Plan) bool { return !slices.Contains(p.RemovedParts, "limits") })
	failed, _ := needsLimits(t.Context(), plan.Draw(17))
	want := slices.DeleteFunc(slices.Clone(plan.Parts), func(part plan.Part) bool { return part == "limits" })
	if shrunk, err := shrink(t.Context(), needsLimits, failed); err != nil || !slices.Equal(shrunk.plan.RemovedParts, want) {
		t.Errorf("got %+v and %v, want it without %v", shrunk, err, want)
	}
}

func TestAWorkerThatNeverEndsIsStoppedAndReported(t *testing.T) {
	slow.Test(t)
	if runtime.GOOS == "windows" {
		t.Skip("its worker is a shell script")
	}
	const script = "#!/bin/sh\ntrap 'exit 2' QUIT\nwhile :; do :; done\n"
	w := worker{program: filepath.Join(t.TempDir(), "worker"), timeout: 2 * time.Second}
	if err := os.WriteFile(w.program, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	if r, err := w.run(t.Context(), plan.Plan{}); err != nil || r.Violation.Rule != result.NoSpin {
		t.Errorf("got %+v and %v, want the rule %s", r, err, result.NoSpin)
	}
}

func TestLongSweepReportsUnevaluatedInvariants(t *testing.T) {
	evaluated := result.Counts{}
	for _, rule := range result.Rules {
		evaluated[string(rule)] = 1
	}
	delete(evaluated, string(result.Fenced))
	for count, want := range map[int][]result.Rule{wholeSweep - 1: nil, wholeSweep: {result.Fenced}} {
		r := newReport(&options{}, io.Discard)
		for range count {
			r.add(&run{Result: result.Result{Evaluations: evaluated}})
		}
		r.finish()
		if !slices.Equal(r.Unevaluated, want) {
			t.Errorf("%d seeds: got %v, want %v", count, r.Unevaluated, want)
		}
	}
}
