package main

import (
	"context"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

const (
	// schedulesPerPlan is how often a smaller plan is tried. Without a fault all later delays are different, so a race
	// may need several runs to recur.
	schedulesPerPlan = 4
	// shrinkBudget is the processor time after which the smallest failure so far has to do.
	shrinkBudget = time.Minute
)

// shrink returns a run that breaks the same rule with as few of the faults as it can find.
func shrink(ctx context.Context, runOnce runner, failed *run) (*run, error) {
	if failed.Violation.Rule == result.Deterministic {
		runOnce = runOnce.twice
	}
	used := failed.cpu
	// Halves are removed first, and single faults last. Late ones go first, since that keeps the run's beginning.
	for size := len(failed.plan.Faults); size > 0; size /= 2 {
		for end := len(failed.plan.Faults); end > 0; end -= size {
			smaller := failed.plan.Only(slices.Delete(failed.plan.Numbers(), max(0, end-size), end))
			for tries := 0; tries < schedulesPerPlan && used < shrinkBudget; tries++ {
				r, err := runOnce(ctx, smaller)
				if err != nil {
					return nil, err
				}
				if used += r.cpu; r.Violation != nil && r.Violation.Rule == failed.Violation.Rule {
					failed = r
					break
				}
				smaller.Schedule++
			}
		}
	}
	return failed, nil
}
