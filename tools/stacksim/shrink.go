package main

import (
	"context"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

const (
	// schedulesPerPlan is how often a smaller plan is tried. Without a fault all later delays are different, so a race
	// may need several runs to recur.
	schedulesPerPlan = 4
	// shrinkBudget is the processor time after which the smallest failure so far has to do.
	shrinkBudget = time.Minute
)

// shrink returns a run that breaks the same rule with as few faults and other parts as it can find.
func shrink(ctx context.Context, runOnce runner, failed *run) (_ *run, err error) {
	if failed.Violation.Rule == result.Deterministic {
		runOnce = runOnce.twice
	}
	used := failed.cpu
	try := func(smaller plan.Plan) {
		for tries := 0; tries < schedulesPerPlan && used < shrinkBudget && err == nil; tries++ {
			var r *run
			if r, err = runOnce(ctx, smaller); err != nil {
				return
			}
			if used += r.cpu; r.Violation != nil && r.Violation.Rule == failed.Violation.Rule {
				failed = r
				return
			}
			smaller.Schedule++
		}
	}
	// Halves are removed first, and single faults last. Late ones go first, since that keeps the run's beginning.
	for size := len(failed.plan.Faults); size > 0; size /= 2 {
		for end := len(failed.plan.Faults); end > 0; end -= size {
			try(failed.plan.Only(slices.Delete(failed.plan.Numbers(), max(0, end-size), end)))
		}
	}
	for _, part := range plan.Parts {
		if !slices.Contains(failed.plan.Lacks, part) {
			try(failed.plan.Without(part))
		}
	}
	return failed, err
}
