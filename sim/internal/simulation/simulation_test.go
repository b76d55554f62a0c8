package simulation

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// expand returns a function that derives options from a seed, and checks every fourth seed against the specification.
func expand(nodes int) func(uint64) options.Options {
	return func(seed uint64) options.Options {
		o := options.FromSeed(seed, nodes)
		o.Spec = seed%4 == 0
		return o
	}
}

// skipShort skips a test in short mode, which the race detector's runs use. A simulated cluster has no goroutines, so
// the detector would only make the test fifteen times slower. Some tests of sweeps, which do use goroutines, still run.
func skipShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("many clusters, each without goroutines: go test without -short")
	}
}

// A sweep reuses one Simulation for many seeds, while Run creates a new Simulation. Equal hashes show that no state
// leaks from one run to the next.
func TestTheSameSeedGivesTheSameHash(t *testing.T) {
	skipShort(t)
	for _, first := range plainSweep().results[:20] {
		second := Run(first.Seed, options.FromSeed(first.Seed, 0))
		if first.Hash != second.Hash || first.Messages != second.Messages {
			t.Errorf("seed %d: hash %016x with %d messages, then %016x with %d",
				first.Seed, first.Hash, first.Messages, second.Hash, second.Messages)
		}
	}
}

func TestDifferentSeedsGiveDifferentHashes(t *testing.T) {
	if a, b := Run(1, options.FromSeed(1, 3)), Run(2, options.FromSeed(2, 3)); a.Hash == b.Hash {
		t.Errorf("seeds 1 and 2 both have hash %016x", a.Hash)
	}
}

// This test uses its own seeds, because other tests already compare the shared seeds on four CPUs and on this
// computer's number of CPUs.
func TestTheHashOfASweepDoesNotDependOnTheNumberOfProcessors(t *testing.T) {
	const first, last = sharedSeeds + 1, sharedSeeds + 20
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	one := Sweep(context.Background(), first, last, expand(0), nil)
	runtime.GOMAXPROCS(4)
	four := Sweep(context.Background(), first, last, expand(0), nil)
	if one.Hash != four.Hash || one.Messages != four.Messages || one.Failed != 0 {
		t.Errorf("hash %016x on one processor, %016x on four; %d seeds failed", one.Hash, four.Hash, one.Failed)
	}
}

func TestARecordedTapeReplaysToTheSameHash(t *testing.T) {
	skipShort(t)
	for seed := uint64(1); seed <= 5; seed++ {
		options := options.FromSeed(seed, 0)
		var sim Simulation
		recording := decisions.Random(seed)
		recording.Record = true
		recorded := sim.Run(seed, &options, recording)
		replayed := new(Simulation).Run(seed, &options, decisions.Recorded(sim.Decisions.Choices))
		if recorded.Hash != replayed.Hash {
			t.Errorf("seed %d: recorded %016x, replayed %016x", seed, recorded.Hash, replayed.Hash)
		}
	}
}

func TestARunWithAnEmptyRecordingPasses(t *testing.T) {
	options := options.FromSeed(3, 3)
	if r := new(Simulation).Run(3, &options, decisions.Recorded(nil)); r.Failure != nil {
		t.Errorf("a run of nothing but quiet choices broke %s: %s", r.Failure.Rule, r.Failure.What)
	}
}

func TestAllRulesHoldWithEveryNumberOfNodes(t *testing.T) {
	skipShort(t)
	for _, nodes := range []int{1, 2, 3, 4, 5, 6, 7, 16} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			sum := Sweep(context.Background(), 1, slow.Pick[uint64](5, 30), expand(nodes), nil)
			if sum.First != nil {
				t.Errorf("seed %d breaks %s: %s", sum.First.Seed, sum.First.Failure.Rule, sum.First.Failure.What)
			}
		})
	}
}

func TestASweepReachesEveryCommonCoverageCounter(t *testing.T) {
	slow.Test(t)
	skipShort(t)
	sum := Sweep(context.Background(), 1, 300, expand(0), nil)
	// These counters need hundreds or thousands of seeds.
	rare := []int{
		coverage.ExemptFullLogs, coverage.ExemptNoneElectable, coverage.ExemptQuorumReplaced, coverage.NoSurvivingQuorum,
		coverage.BrokenLeases, coverage.SnapshotsGivenUp, coverage.InstallsKeepingLog,
	}
	for i, count := range sum.Coverage {
		if count == 0 && !slices.Contains(rare, i) {
			t.Errorf("in 300 seeds there were no %s", coverage.Names[i])
		}
	}
}

func TestCheckingHistoriesChangesNothingElse(t *testing.T) {
	judged := plainSweep()
	left := sweepWith(sharedSeeds, func(o *options.Options) { o.CheckHistories = false })
	if judged.Hash != left.Hash || left.Searches != 0 || judged.Searches == 0 {
		t.Errorf("%d searches and hash %016x, without %d and %016x", judged.Searches, judged.Hash, left.Searches, left.Hash)
	}
}

func TestNoLinearizabilitySearchIsAbandoned(t *testing.T) {
	skipShort(t)
	sum := slow.Pick(plainSweep, func() *keptSweep { return sweepWith(300, unchanged) })()
	if sum.Undecided != 0 || sum.Searches < sum.Seeds {
		t.Errorf("%d of %d searches were given up", sum.Undecided, sum.Searches)
	}
}

func TestTracingDoesNotChangeTheRun(t *testing.T) {
	told := 0
	options := options.FromSeed(4, 3)
	tell := func(e *trace.Event) { told += len(e.String()) }
	if traced, run := Trace(4, options, tell), Run(4, options); traced.Hash != run.Hash || told == 0 {
		t.Errorf("traced %016x in %d bytes, run %016x", traced.Hash, told, run.Hash)
	}
}

func BenchmarkRun(b *testing.B) {
	b.ReportAllocs()
	var sim Simulation
	messages := uint64(0)
	seed := uint64(0)
	for b.Loop() {
		seed++
		options := options.FromSeed(seed, 0)
		r := sim.Run(seed, &options, decisions.Random(seed))
		messages += r.Messages
	}
	b.ReportMetric(float64(messages)/b.Elapsed().Seconds(), "messages/s")
}
