package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/checks/surface"
)

func TestEveryReleasedCommandWithJSONIsCompared(t *testing.T) {
	compared := slices.Concat(clusterCommands, localCommands, withJSON("up", slices.Concat(shapeCommands, stoppedCommands)))
	compared = append(compared, benchCommand)
	found := 0
	for promise := range surface.Released(t, "commands") {
		name, hasJSON := strings.CutSuffix(strings.TrimPrefix(promise, "driftless "), " --json")
		if !hasJSON || name == "soak" { // It takes minutes.
			continue
		}
		found++
		runsIt := func(c command) bool { return strings.HasPrefix(c.line, name+" ") && strings.Contains(c.line, "--json") }
		if !slices.ContainsFunc(compared, runsIt) {
			t.Errorf("got no line for %q, want one in shapeCommands", promise)
		}
	}
	if found == 0 {
		t.Error("got no released command with --json, want some")
	}
}
