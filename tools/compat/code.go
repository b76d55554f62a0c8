package main

import (
	"context"
	_ "embed"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/internal/harness/checks/manualcode"
)

//go:embed breaks.txt
var acceptedBreaks string

// code checks the Go code of the previous release's manual and examples against the working tree. A change that edits
// the API together with its pages and examples passes every other check.
func (comp *comparison) code(ctx context.Context) error {
	comp.logf("checking the Go code of the manual and the examples of %s", comp.old.name)
	found, err := manualcode.Check(ctx, os.DirFS(comp.old.source), comp.new.source)
	if err != nil {
		return err
	}
	comp.record(fmt.Sprintf("the code of %s compiles (%d blocks, %d inline names, %d files of examples)",
		comp.old.name, found.Blocks, found.Names, found.ExampleFiles), withoutAccepted(found.Problems, acceptedBreaks)...)
	return nil
}

// withoutAccepted removes the problems that a list accepts. A line that accepts nothing becomes a problem itself, so
// that it can't hide a later break.
func withoutAccepted(problems []string, list string) []string {
	var unused []string
	for line := range strings.Lines(list) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		cells := strings.Split(line, "|")
		before := len(problems)
		problems = slices.DeleteFunc(problems, func(problem string) bool {
			return len(cells) == 3 && cells[2] != "" &&
				strings.HasPrefix(problem, strings.TrimSpace(cells[0])) && strings.Contains(problem, strings.TrimSpace(cells[1]))
		})
		if len(problems) == before {
			unused = append(unused, fmt.Sprintf("tools/compat/breaks.txt: %q accepts nothing: correct or remove it", line))
		}
	}
	return append(problems, unused...)
}
