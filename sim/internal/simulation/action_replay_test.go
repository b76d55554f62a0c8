package simulation

import (
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

func TestReplayingAllRecordedActionsReproducesTheRun(t *testing.T) {
	skipShort(t)
	for seed := uint64(1); seed <= slow.Pick[uint64](4, 20); seed++ {
		options := options.FromSeed(seed, 0)
		sim := Simulation{Recorder: &Recorder{}}
		source := decisions.Random(seed)
		source.Record = true
		sim.Reset(&options, source)
		sim.begin()
		sim.Recorder.bootstrapped(&sim)
		sim.Until(options.FaultPhase)
		var again Simulation
		taken := again.Perform(&options, sim.Recorder.Actions)
		if again.Hash != sim.Hash || len(taken) != len(sim.Recorder.Actions) || again.Messages != sim.Messages {
			t.Errorf("seed %d: %d actions and %d messages with hash %016x, then %d and %d with %016x", seed,
				len(sim.Recorder.Actions), sim.Messages, sim.Hash, len(taken), again.Messages, again.Hash)
		}
	}
}
