package cluster

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/ops/clusterview"
)

func statusOfOneServer() string {
	var text strings.Builder
	statusResult{&clusterview.Status{
		Cluster: "00000000000000a1", Leader: 1, Answering: 1, Settled: true, Release: 2,
		Servers: []clusterview.Server{{ID: 1, Role: "leader", Part: "voter", Version: "v0.10.0", NewestRelease: 3}},
	}}.WriteText(&text)
	return text.String()
}

func TestTheStatusDistinguishesFeatureLevelsFromVersions(t *testing.T) {
	got := statusOfOneServer()
	for _, want := range []string{"; feature level 2\n", "v0.10.0, feature level 3"} {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want it to contain %q", got, want)
		}
	}
}

func TestTheStatusOfOneServerUsesTheSingular(t *testing.T) {
	if got, want := statusOfOneServer(), "1 of 1 server answers\n"; !strings.Contains(got, want) {
		t.Errorf("got %q, want it to contain %q", got, want)
	}
}
