package simulation

import (
	"context"
	"runtime"
	"sync"

	"github.com/driftless-raft/driftless/sim/internal/options"
)

// sharedSeeds is the last seed of the sweeps that several tests share. Each shared sweep runs only once.
const sharedSeeds = 40

var (
	// plainSweep runs the seeds with their own options, on four CPUs.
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

// sweepWith runs the seeds from 1 to last, and applies change to each seed's options.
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
