package contract_test

import (
	"fmt"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/sim"
)

// This runs the first scenarios on the simulator. Another implementation provides its own runner.
func Example() {
	runner := sim.Runner{Seed: 1}
	for _, scenario := range contract.Scenarios()[:3] {
		if missing := scenario.Missing(runner); missing != "" {
			fmt.Println("n/a:", scenario.Name, "because it lacks", missing)
		} else if err := contract.Check(runner, &scenario); err != nil {
			fmt.Println(err) // the failure, and the steps that led to it
		} else {
			fmt.Println("holds:", scenario.Name)
		}
	}
	// Output:
	// holds: elects one leader
	// holds: a single server leads itself
	// holds: keeps its leader as long as all is well
}
