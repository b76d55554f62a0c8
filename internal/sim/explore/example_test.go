package explore_test

import (
	"context"
	"fmt"

	"github.com/driftless-raft/driftless/internal/sim/explore"
)

// This example visits every state that three servers can reach with one election and one proposal.
func Example() {
	result, err := explore.Run(context.Background(), &explore.Options{Nodes: 3, Elections: 1, Proposals: 1}, nil)
	if err != nil {
		panic(err)
	}
	fmt.Println("all of them:", result.Limit == "")
	fmt.Println("violation:", result.Violation)
	// Output:
	// all of them: true
	// violation: <nil>
}
