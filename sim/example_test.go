package sim_test

import (
	"fmt"

	"github.com/driftless-raft/driftless/sim"
)

// This example runs a cluster of three nodes through the faults that seed 7 chooses. A second run of the same seed has
// the same hash.
func Example() {
	result := sim.Run(7, sim.OptionsFromSeed(7, 3))
	if result.Failure != nil {
		fmt.Println(result.Failure.Rule, result.Failure.What)
		return
	}
	fmt.Println("all invariants held; to repeat the run:", result.Replay(3))

	again := sim.Run(7, sim.OptionsFromSeed(7, 3))
	fmt.Println("the same run:", again.Hash == result.Hash)
	// Output:
	// all invariants held; to repeat the run: go run ./cmd/driftless sim --seeds 7-7 --nodes 3 --verbose
	// the same run: true
}
