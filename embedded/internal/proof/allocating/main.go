// Allocating is the negative control for the no-heap proof. It allocates on purpose, so it must fail to link with
// the proof's build flags; otherwise a successful link would prove nothing. The tests expect the build to report
// every line that is marked "allocates".
package main

import _ "github.com/driftless-raft/driftless/embedded/tinygo/target"

var grown, made []int

// What is made must also be used, or the optimizer takes the allocation out.
func main() {
	for n := range 3 {
		extend(n)
	}
	made = make([]int, len(grown)) // allocates
	copy(made, grown)
	for _, n := range made {
		print(n, "\n")
	}
}

func extend(n int) {
	grown = append(grown, n) // allocates
}
