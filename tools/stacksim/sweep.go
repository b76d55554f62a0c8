package main

import (
	"cmp"
	"context"
	"os"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/progress"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
)

// sweep runs the seeds in parallel, and passes the finished runs to add in the order of their seeds.
func (o *options) sweep(ctx context.Context, runOnce runner, add func(*run)) error {
	type ended struct {
		*run
		err error
	}
	jobs := cmp.Or(max(o.Jobs, 0), runtime.GOMAXPROCS(0))
	done, waiting := make(chan ended, jobs), map[uint64]*run{}
	ctx, cancel := context.WithCancel(ctx)
	var workers sync.WaitGroup
	defer workers.Wait()
	defer cancel()
	bar := progress.New(os.Stderr, o.Seeds.last-o.Seeds.first+1, "seeds")
	defer bar.Finish()

	var used time.Duration
	next, nextToReport, running, enough := o.Seeds.first, o.Seeds.first, 0, false
	for {
		for ; running < jobs && next <= o.Seeds.last && !enough; next, running = next+1, running+1 {
			p, runSeed := o.plan(next), runOnce
			if o.Twice > 0 && next%o.Twice == 0 {
				runSeed = runOnce.twice
			}
			if !o.selects(p) {
				runSeed = func(context.Context, plan.Plan) (*run, error) { return &run{plan: p}, nil }
			}
			workers.Go(func() {
				r, err := runSeed(ctx, p)
				done <- ended{r, err}
			})
		}
		if running == 0 {
			return nil
		}
		e := <-done
		if e.err != nil {
			return e.err
		}
		running, used, waiting[e.plan.Seed] = running-1, used+e.cpu, e.run
		enough = enough || o.Stop && e.Violation != nil || o.Budget > 0 && used >= o.Budget
		for ; waiting[nextToReport] != nil; nextToReport++ {
			if o.selects(waiting[nextToReport].plan) {
				add(waiting[nextToReport])
			}
			delete(waiting, nextToReport)
		}
		bar.Advance(nextToReport - o.Seeds.first)
	}
}

func (o *options) selects(p plan.Plan) bool {
	return o.With == nil || slices.ContainsFunc(o.With, p.Has)
}
