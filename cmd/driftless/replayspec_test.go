package main

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/raft"
)

func TestAReplayOfAClusterGivesTheVerdictOfTheSpecification(t *testing.T) {
	directory := t.TempDir()
	if code, out, err := command(t, "replay --journal "+directory+" "+aTape(t, raft.Fingerprint)); code != cli.ExitOK {
		t.Fatalf("exit code %d, %q, %q", code, out, err)
	}
	for _, c := range []struct {
		servers, want string
		code          int
	}{
		{"123", "specification: followed by all", cli.ExitOK},
		{"23", "no recording of server 1 shows", cli.ExitOK},
		{"1233", "specification: NOT followed", cli.ExitFailed},
	} {
		line := "replay"
		for _, id := range c.servers {
			line += " " + directory + "/server-" + string(id) + ".journal"
		}
		if code, out, err := command(t, line); code != c.code || !strings.Contains(out, c.want) {
			t.Errorf("servers %s: exit code %d, %q, %q", c.servers, code, out, err)
		}
	}
}
