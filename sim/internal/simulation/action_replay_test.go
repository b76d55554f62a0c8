package simulation

import (
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

func TestPerformingAllThatHappenedIsTheSameRun(t *testing.T) {
	skipShort(t)
	for seed := uint64(1); seed <= slow.Pick[uint64](4, 20); seed++ {
		options := options.FromSeed(seed, 0)
		w := Simulation{Recorder: &Recorder{}}
		tape := decisions.Random(seed)
		tape.Record = true
		w.Reset(&options, tape)
		w.begin()
		w.Recorder.bootstrapped(&w)
		w.Until(options.FaultPhase)
		var again Simulation
		taken := again.Perform(&options, w.Recorder.Actions)
		if again.Hash != w.Hash || len(taken) != len(w.Recorder.Actions) || again.Messages != w.Messages {
			t.Errorf("seed %d: %d actions and %d messages with hash %016x, then %d and %d with %016x", seed,
				len(w.Recorder.Actions), w.Messages, w.Hash, len(taken), again.Messages, again.Hash)
		}
	}
}
