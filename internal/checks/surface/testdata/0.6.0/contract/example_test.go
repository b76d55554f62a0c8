package contract_test

import (
	"fmt"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/sim"
)

// The simulated realization is held against the first scenarios. Any other would bring a
// runner of its own.
func Example() {
	runner := sim.Runner{Seed: 1}
	for _, scenario := range contract.Scenarios()[:3] {
		if missing := scenario.Missing(runner); missing != "" {
			fmt.Println("n/a:", scenario.Name, "for it lacks", missing)
		} else if err := contract.Check(runner, &scenario); err != nil {
			fmt.Println(err) // the whole story
		} else {
			fmt.Println("holds:", scenario.Name)
		}
	}
	// Output:
	// holds: elects one leader
	// holds: a single server leads itself
	// holds: keeps its leader as long as all is well
}
