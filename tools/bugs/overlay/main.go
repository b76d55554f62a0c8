// Command overlay lets a shell script build the code with a seeded bug in it. Unlike patch and git apply, it accepts a
// diff whose comments no longer match the code.
//
//	go run ./tools/bugs/overlay tools/bugs/corpus/no-pre-vote.diff DIRECTORY >overlay.json
//	go build -overlay overlay.json ./sim
//
// It must run in the root of the repository. It writes the changed files below DIRECTORY, which must exist, and prints
// the file for the go command's -overlay flag.
package main

import (
	"encoding/json"
	"fmt"
	"os"

	"github.com/driftless-raft/driftless/tools/internal/patch"
	"github.com/driftless-raft/driftless/tools/internal/seeded"
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: overlay DIFF DIRECTORY")
		os.Exit(2)
	}
	if err := printOverlay(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintf(os.Stderr, "overlay: %s: %v\n", os.Args[1], err)
		os.Exit(1)
	}
}

func printOverlay(diff, directory string) error {
	files, err := patch.ApplyFile(diff, ".")
	if err != nil {
		return err
	}
	overlay, err := seeded.Store(directory, files)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(map[string]seeded.Overlay{"Replace": overlay})
}
