package linearizability_test

import (
	"fmt"

	"github.com/driftless-raft/driftless/linearizability"
)

// A read that overlaps a write may return the old value, but a read that begins after the write has returned must not.
func Example() {
	write := linearizability.RegisterInput{Kind: linearizability.Write, Value: 7}
	read := linearizability.RegisterInput{Kind: linearizability.Read}
	before, after := linearizability.RegisterOutput{Value: 0}, linearizability.RegisterOutput{Value: 7}

	history := []linearizability.RegisterOperation{
		{Client: 1, Invoked: 10, Returned: 30, Input: write, Output: after},
		{Client: 2, Invoked: 20, Returned: 40, Input: read, Output: before},
	}
	report := linearizability.Check(&linearizability.Register, history)
	fmt.Println(report.Verdict == linearizability.Linearizable)

	history[1].Invoked, history[1].Returned = 50, 60
	report = linearizability.Check(&linearizability.Register, history)
	fmt.Println(report.Verdict == linearizability.Linearizable)
	fmt.Println(report.Sentence)
	// Output:
	// true
	// false
	// no order of the operations explains that client 2 read and was told 0 (invoked at 50, returned at 60)
}
