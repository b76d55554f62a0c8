package seeds

import (
	"os"
	"strconv"
	"testing"

	"github.com/driftless-raft/driftless/sim"
	"github.com/driftless-raft/driftless/tools/mutate/internal/switches"
)

// The subtests are numbered as the simulator's entry in tools/mutate/testsets.go expects.
const blocks, seedsPerBlock = 40, 20

func TestEveryRuleHolds(t *testing.T) {
	if os.Getenv(switches.ChosenVariable) == "" {
		t.Skip("tools/mutate runs this test; without a mutation, use driftless sim")
	}
	for block := range uint64(blocks) {
		t.Run(strconv.FormatUint(block, 10), func(t *testing.T) {
			for seed := block*seedsPerBlock + 1; seed <= (block+1)*seedsPerBlock; seed++ {
				options := sim.OptionsFromSeed(seed, 0)
				options.Spec = seed%4 == 0
				if failure := sim.Run(seed, options).Failure; failure != nil {
					t.Fatalf("seed %d breaks %s: %s", seed, failure.Rule, failure.What)
				}
			}
		})
	}
}
