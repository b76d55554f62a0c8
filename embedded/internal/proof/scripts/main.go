// Scripts runs the scripts of package script against the Raft core as it is built for boards. For each script, it
// prints "=== " and the script's name, followed by the script's output. Run it in the same way as
// embedded/internal/proof/core.
package main

import (
	_ "github.com/driftless-raft/driftless/embedded/tinygo/target"
	"github.com/driftless-raft/driftless/internal/harness/script"
)

var player script.Player

func main() {
	for i := range script.Files {
		file := &script.Files[i]
		print("=== ", file.Name, "\n")
		player.Play(file.Text, func(piece string) { print(piece) })
	}
}
