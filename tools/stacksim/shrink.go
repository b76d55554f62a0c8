package main

import (
	"context"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

const (
	// schedulesPerPlan is how many times a smaller plan is run at most, each time with another value of Plan.Schedule. Removing a
	// fault changes all later timing, so a race may need several runs to recur.
	schedulesPerPlan = 4
	// shrinkBudget is the CPU time after which shrinking stops and returns the smallest failure found so far.
	shrinkBudget = time.Minute
)

// shrink returns the smallest run that it can find that violates the same invariant as the failed run. It tries to remove faults
// from the plan, and then to disable the optional features that [plan.Parts] lists.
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
	// Remove ever smaller groups of faults. Later faults are tried first, because removing them leaves the start of the run intact.
	for size := len(failed.plan.Faults); size > 0; size /= 2 {
		for end := len(failed.plan.Faults); end > 0; end -= size {
			try(failed.plan.Only(slices.Delete(failed.plan.Numbers(), max(0, end-size), end)))
		}
	}
	for _, part := range plan.Parts {
		if !slices.Contains(failed.plan.RemovedParts, part) {
			try(failed.plan.Without(part))
		}
	}
	return failed, err
}
