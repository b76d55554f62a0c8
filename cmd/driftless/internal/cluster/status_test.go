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

func TestAStatusWithoutWarningsLeavesNoGapForThem(t *testing.T) {
	if got := statusOfOneServer(); strings.Contains(got, "\n\n\n") {
		t.Errorf("got %q, want no two empty lines in a row", got)
	}
}

func TestTheStatusMentionsAMembershipChangeInProgress(t *testing.T) {
	got := statusResult{&clusterview.Status{Settled: false}}.figures()
	if want := "a membership change is in progress"; !strings.Contains(got, want) {
		t.Errorf("got %q, want it to contain %q", got, want)
	}
}

func TestTheStatusMarksALearner(t *testing.T) {
	var out strings.Builder
	statusResult{&clusterview.Status{
		Cluster: "00000000000000a1", Servers: []clusterview.Server{{ID: 1, Role: "follower", Part: "learner"}},
	}}.WriteText(&out)
	if got, want := out.String(), "learner follower"; !strings.Contains(got, want) {
		t.Errorf("got %q, want it to contain %q", got, want)
	}
}

func TestTheStatusTableStaysAlignedWhenAServerIsDown(t *testing.T) {
	var out strings.Builder
	statusResult{&clusterview.Status{Cluster: "00000000000000a1", Leader: 1, Servers: []clusterview.Server{
		{ID: 1, Role: "leader", Part: "voter", ClientAddress: "a:7400", Applied: 1000, Last: 1000, Version: "v0.11.0", NewestRelease: 3, UptimeMs: 8000},
		{ID: 2, Part: "voter", ClientAddress: "b:7400", Problem: "dial tcp b:7400: connect: connection refused"},
		{ID: 3, Role: "follower", Part: "voter", ClientAddress: "c:7400", Applied: 9, Last: 9, Version: "v0.9.0", NewestRelease: 3, UptimeMs: 8000},
	}}}.WriteText(&out)
	const want = `
  id  role       clients  applied       version                   up
  1   leader     a:7400   1000 of 1000  v0.11.0, feature level 3  8s
  2   no answer  b:7400   -             -                         connection refused
  3   follower   c:7400   9 of 9        v0.9.0, feature level 3   8s
`
	if got := out.String(); !strings.Contains(got, want) {
		t.Errorf("got:\n%s\nwant it to contain:%s", got, want)
	}
}
