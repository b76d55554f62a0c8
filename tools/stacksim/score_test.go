package main

import (
	"context"
	"flag"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/tools/internal/patch"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

var seededBugs = flag.Bool("bugs", false, "build each diff in bugs, which takes minutes")

func TestEveryDiffApplies(t *testing.T) {
	diffs, _ := filepath.Glob("*/*.diff")
	if len(diffs) == 0 {
		t.Fatal("there are no diffs")
	}
	for _, diff := range diffs {
		if _, err := patch.ApplyFile(diff, "../.."); err != nil {
			t.Errorf("%s: %v", diff, err)
		}
	}
}

func TestScoreIgnoresASeedThatAlsoFailsWithoutTheDiff(t *testing.T) {
	failing := func(seeds ...uint64) runner {
		return func(_ context.Context, p plan.Plan) (*run, error) {
			r := &run{plan: p}
			if slices.Contains(seeds, p.Seed) {
				r.Violation = result.Violated(result.NoLeak, 0, "")
			}
			return r, nil
		}
	}
	o := options{Seeds: seeds{1, 9}}
	if got, err := o.search(t.Context(), failing(2, 5, 6), failing(2)); err != nil || got.Seed != 5 {
		t.Errorf("got %v (%v), want seed 5", got, err)
	}
}

// Each diff in bugs is named after the rule that it breaks. A seed may break another one first.
func TestEachRuleFindsABugInTheProduct(t *testing.T) {
	if !*seededBugs {
		t.Skip("it runs with -bugs")
	}
	diffs, _ := filepath.Glob("bugs/*.diff")
	for _, diff := range diffs {
		name := strings.TrimSuffix(filepath.Base(diff), ".diff")
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, err := newBuilder(t.Context(), t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			program, err := b.build(t.Context(), diff)
			if err != nil {
				t.Fatal(err)
			}
			expectBroken(t, (&worker{program: program, timeout: time.Minute}).run, result.Rule(name))
		})
	}
}

// mayBreak saves the time of the seeds that lack what a rule is about.
func mayBreak(p plan.Plan, rule result.Rule) bool {
	switch rule {
	case result.NeverEarly, result.Expires:
		return len(p.Load.TTLs) > 0
	case result.OneHolder:
		return p.Load.Contenders > 0
	case result.WatchComplete, result.AllOrNothing:
		return p.Load.Watchers > 0
	case result.WatchTimely: // Only a hardship keeps a server away for as long as a watcher stays there.
		isolates := func(f plan.Fault) bool {
			return slices.ContainsFunc(f.Hardships, func(h plan.Hardship) bool { return h.Kind == plan.CutLinks })
		}
		return p.Load.Watchers+p.Load.Mirrors > 0 && slices.ContainsFunc(p.Faults, isolates)
	case result.SlowServes, result.SlowStable, result.SlowCatchesUp:
		return p.Has(plan.PersistentSlowness)
	case result.BadDataRefused, result.ReportsTrue:
		return p.Has(plan.RolledBackDisk)
	case result.DialBudget, result.ShowsSymptoms: // Both need a long outage.
		return slices.ContainsFunc(p.Faults, func(f plan.Fault) bool { return f.Duration > 30*time.Second })
	case result.Served:
		return p.Has(plan.FailingSnapshots)
	case result.Access:
		return p.Cluster.Access
	case result.RevisionsRise:
		return p.Has(plan.Restore)
	}
	return true
}

func expectBroken(t *testing.T, runSeed runner, want result.Rule) {
	t.Helper()
	if want == result.Deterministic {
		runSeed = runSeed.twice
	}
	const runsMax = 100
	got := map[result.Rule]int{}
	for seed, runs := uint64(1), 0; runs < runsMax; seed++ {
		p := (&options{Advice: want == result.Advice}).draw(seed)
		if !mayBreak(p, want) {
			continue
		}
		r, err := runSeed(t.Context(), p)
		if runs++; err != nil {
			t.Fatal(err)
		}
		if r.Violation == nil {
			continue
		}
		if got[r.Violation.Rule]++; got[want] > 0 {
			t.Logf("run %d, seed %d: %.150s", runs, seed, r.Violation.What)
			return
		}
	}
	t.Errorf("got the broken rules %v in %d runs, want %s", got, runsMax, want)
}

func TestOnlySeedsWithAWantedKindOfFaultAreRun(t *testing.T) {
	o := options{Seeds: seeds{1, 50}, With: []plan.Kind{plan.Crash}}
	var got, want []uint64
	for seed := range uint64(50) {
		if plan.Draw(seed + 1).Has(plan.Crash) {
			want = append(want, seed+1)
		}
	}
	passing := func(_ context.Context, p plan.Plan) (*run, error) { return &run{plan: p}, nil }
	err := o.sweep(t.Context(), passing, func(r *run) { got = append(got, r.plan.Seed) })
	if err != nil || len(got) == 0 || !slices.Equal(got, want) {
		t.Errorf("got %v (%v), want %v", got, err, want)
	}
}
