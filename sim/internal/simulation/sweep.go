package simulation

import (
	"context"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/rules"
	"github.com/driftless-raft/driftless/sim/internal/runhash"
)

// Checks returns how often each invariant was checked, by name.
func (s *Summary) Checks() map[string]uint64 {
	checks := make(map[string]uint64, len(rules.Classes))
	for rule := range rules.Classes {
		checks[rule] = s.evaluated.Of(rule)
	}
	checks["nondeterminism"] = s.Reruns
	return checks
}

// Checks returns how often each invariant was checked, sorted by name.
func (r *Result) Checks() []trace.Check {
	var checks []trace.Check
	for _, rule := range slices.Sorted(maps.Keys(rules.Classes)) {
		checks = append(checks, trace.Check{Rule: rule, Count: r.evaluated.Of(rule), Why: rules.Why(rule)})
	}
	return checks
}

// RareEvents returns how often each rare event occurred, by name. A rare event is a situation, such as a split vote,
// that a long sweep is expected to reach.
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
	Seeds     uint64 // the number of seeds that were run
	Failed    uint64
	First     *Result // the result of the lowest failing seed, or nil
	Messages  uint64  // the number of messages delivered to nodes
	Events    uint64
	Simulated uint64 // the virtual time that passed, in nanoseconds
	Hash      uint64 // a hash of all runs' hashes, in the order of the seeds
	Searches  uint64 // the number of searches for a linearization of the clients' operations
	Undecided uint64 // the number of histories whose linearizability could not be decided within the limit
	Scans     uint64 // the number of times that all stores were scanned
	Coverage  coverage.Counts

	// Reruns counts the seeds that were run twice to check determinism. RerunMessages counts the messages that were
	// delivered in the second runs, which Messages does not include.
	Reruns        uint64
	RerunMessages uint64

	rare      coverage.RareTotals
	evaluated rules.Evaluations
}

// Sweep runs the seeds from first to last on all CPUs. expand returns the options for a seed, usually from
// [options.FromSeed], and is called concurrently. Some seeds are run twice to check that runs are deterministic.
//
// If watch is not nil, it receives each result in the order of the seeds. The sweep stops early when watch returns
// false or the context ends.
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

// collect adds up the results in the order of their seeds. It holds back results that arrive early, so that the summary
// does not depend on how the workers were scheduled.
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
