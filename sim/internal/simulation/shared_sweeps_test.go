package simulation

import (
	"context"
	"runtime"
	"sync"

	"github.com/driftless-raft/driftless/sim/internal/options"
)

// sharedSeeds is the last seed of the sweeps that several tests look at. Each of them runs once.
const sharedSeeds = 40

var (
	// plainSweep has the options that its seeds draw, and four processors.
	plainSweep = sync.OnceValue(func() *keptSweep {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(4))
		return sweepWith(sharedSeeds, unchanged)
	})
	specSweep = sync.OnceValue(func() *keptSweep { return sweepWith(sharedSeeds, followSpec) })
)

func unchanged(*options.Options) {}

func followSpec(o *options.Options) { o.Spec = true }

// A keptSweep is a summary with the result of each seed.
type keptSweep struct {
	Summary
	results []Result
}

// sweepWith runs the seeds from 1 with a change to the options that they draw.
func sweepWith(last uint64, change func(*options.Options)) *keptSweep {
	var kept keptSweep
	kept.Summary = Sweep(context.Background(), 1, last, func(seed uint64) options.Options {
		o := options.FromSeed(seed, 0)
		change(&o)
		return o
	}, func(r *Result) bool {
		kept.results = append(kept.results, *r)
		return true
	})
	return &kept
}
