// Core exercises the Raft core on its own, so that the size of its binary can be checked against a budget. The tests
// of package proof run it on emulated boards, as WebAssembly and on the host. To see the same output yourself, run
// `go run ./embedded/internal/proof/core`.
package main

import (
	"github.com/driftless-raft/driftless/embedded/internal/proof"
	_ "github.com/driftless-raft/driftless/embedded/tinygo/target"
)

// The predeclared print is the one way of output that needs no heap. It goes to
// UART0 on the board and to standard error elsewhere.
func main() {
	proof.RunCore(func(piece string) { print(piece) })
}
