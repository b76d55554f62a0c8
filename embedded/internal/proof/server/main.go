// Server exercises all parts of a board's server other than the Raft core. Run it in the same way as
// embedded/internal/proof/core.
package main

import (
	"github.com/driftless-raft/driftless/embedded/internal/proof"
	_ "github.com/driftless-raft/driftless/embedded/tinygo/target"
)

func main() {
	proof.RunServer(func(piece string) { print(piece) })
}
