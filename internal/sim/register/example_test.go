package register_test

import (
	"fmt"

	"github.com/driftless-raft/driftless/internal/sim/register"
)

// A register is added to, swapped only if it holds what is expected, and read.
func Example() {
	var machine register.Machine
	var buffer [register.CommandBytes]byte

	added := machine.Apply(1, buffer[:register.PutAdd(buffer[:], 3, 5)])
	fmt.Println(register.ParseResponse(added))
	swapped := machine.Apply(2, buffer[:register.PutCompareAndSwap(buffer[:], 3, 4, 100)])
	fmt.Println(register.ParseResponse(swapped))
	read := machine.Query(buffer[:register.PutRead(buffer[:], 3)])
	fmt.Println(register.ParseResponse(read))
	// Output:
	// done 5
	// mismatch 5
	// done 5
}
