package simulation

import (
	"context"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/rules"
	"github.com/driftless-raft/driftless/sim/internal/runhash"
	"github.com/driftless-raft/driftless/trace"
)

// Checks is how often each rule was evaluated.
func (s *Summary) Checks() map[string]uint64 {
	checks := make(map[string]uint64, len(rules.Classes))
	for rule := range rules.Classes {
		checks[rule] = s.evaluated.Of(rule)
	}
	checks["nondeterminism"] = s.Reruns
	return checks
}

// Checks is how often each rule was evaluated, in the order of their names.
func (r *Result) Checks() []trace.Check {
	var checks []trace.Check
	for _, rule := range slices.Sorted(maps.Keys(rules.Classes)) {
		checks = append(checks, trace.Check{Rule: rule, Count: r.evaluated.Of(rule), Why: rules.Why(rule)})
	}
	return checks
}

// RareEvents returns how often each rare event occurred, by name. A long sweep must reach them
// all.
func (s *Summary) RareEvents() map[string]coverage.RareCount { return s.rare.ByName() }

// MissingRareEvents returns the rare events that never occurred.
func (s *Summary) MissingRareEvents() []string {
	missing := []string{}
	for name, met := range s.RareEvents() {
		if met.Seeds == 0 {
			missing = append(missing, name)
		}
	}
	slices.Sort(missing)
	return missing
}

// A Summary is the outcome of a range of seeds.
type Summary struct {
	Seeds     uint64 // that were run
	Failed    uint64
	First     *Result // the failure of the lowest seed, or nil
	Messages  uint64  // delivered to a node
	Events    uint64
	Simulated uint64 // nanoseconds of true time
	Hash      uint64 // the seeds' hashes, folded in the order of the seeds
	Searches  uint64 // linearizability searches
	Undecided uint64 // searches that exceeded their limit
	Scans     uint64 // of all stores
	Coverage  coverage.Counts

	// Seeds that were run once more, to see that they come out the same, and the
	// messages delivered then, which Messages does not count.
	Reruns        uint64
	RerunMessages uint64

	rare      coverage.RareTotals
	evaluated rules.Evaluations
}

// Sweep runs the seeds from first to last on all processors, each with the options
// that expand gives it, such as those of [FromSeed]; some twice, to see that nothing
// but the decisions has an influence. Each result is given to watch,
// if that is not nil, in the order of the seeds; watch returns false to stop, as
// does the end of the context.
func Sweep(ctx context.Context, first, last uint64, expand func(seed uint64) options.Options, watch func(*Result) bool) Summary {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	results := make(chan Result, runtime.GOMAXPROCS(0))
	var next atomic.Uint64
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			var sim Simulation
			for ctx.Err() == nil {
				seed := first + next.Add(1) - 1
				if seed > last || seed < first {
					return
				}
				options := expand(seed)
				r := sim.Run(seed, &options, decisions.Random(seed))
				if r.rerunDue() {
					r.rerun()
				}
				results <- r
			}
		})
	}
	go func() {
		workers.Wait()
		close(results)
	}()
	return collect(results, first, stop, watch)
}

// collect folds results in the order of their seeds, which is not the order in
// which they arrive.
func collect(results <-chan Result, first uint64, stop func(), watch func(*Result) bool) Summary {
	var sum Summary
	early := map[uint64]Result{}
	stopped := false
	for r := range results {
		early[r.Seed] = r
		for {
			r, arrived := early[first+sum.Seeds]
			if !arrived || stopped {
				break
			}
			delete(early, r.Seed)
			sum.add(&r)
			if watch != nil && !watch(&r) {
				stopped = true
				stop()
			}
		}
	}
	return sum
}

func (s *Summary) add(r *Result) {
	s.Seeds++
	s.Messages += r.Messages
	s.Events += r.Events
	s.Simulated += r.Simulated
	s.Hash = runhash.Mix(s.Hash, r.Hash)
	s.Searches += r.Searches
	s.Undecided += r.Undecided
	s.Scans += r.Scans
	for i, count := range r.Coverage {
		s.Coverage[i] += count
	}
	for i, count := range r.evaluated {
		s.evaluated[i] += count
	}
	s.rare.Add(r.Seed, &r.rare, &r.Coverage)
	s.Reruns += r.reruns
	s.RerunMessages += r.rerunMessages
	if r.Failure == nil {
		return
	}
	s.Failed++
	if s.First == nil {
		first := *r
		s.First = &first
	}
}
