package sim_test

import (
	"fmt"

	"github.com/driftless-raft/driftless/sim"
)

// A cluster of three goes through the faults that seed 7 stands for, and through the same ones
// again.
func Example() {
	result := sim.Run(7, sim.OptionsFromSeed(7, 3))
	if result.Failure != nil {
		fmt.Println(result.Failure.Rule, result.Failure.What)
		return
	}
	fmt.Println("no rule broke; once more:", result.Replay(3))

	again := sim.Run(7, sim.OptionsFromSeed(7, 3))
	fmt.Println("the same run:", again.Hash == result.Hash)
	// Output:
	// no rule broke; once more: go run ./cmd/driftless sim --seeds 7-7 --nodes 3 --verbose
	// the same run: true
}
