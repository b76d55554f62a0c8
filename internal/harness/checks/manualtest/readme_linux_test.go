package manualtest

import (
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
)

// The README promises the same output on every machine, so here no number may differ.
func TestTheReadmesSimulationPrintsExactlyWhatItShows(t *testing.T) {
	slow.Test(t)
	steps := stepsOf(readFile(t, "README.md"))
	i := slices.IndexFunc(steps, func(s step) bool { return strings.Contains(s.command, "driftless sim ") })
	if i < 0 {
		t.Fatal("got no simulation in README.md, want one")
	}
	got, err := shell(t, "../../../..", steps[i].command).Output()
	if want := steps[i].output; err != nil || string(got) != want {
		t.Errorf("got %v and\n%s\nwant what README.md shows:\n%s", err, got, want)
	}
}
