package keys

import (
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/contexts"
	"github.com/driftless-raft/driftless/internal/harness/scripted"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
)

func TestTheLeaderOfAnotherClusterDoesNotHideThatAStaleReadMayMissEntries(t *testing.T) {
	reused, c := scripted.ServeFixed(t, 1)
	own := &scripted.Fixed{}
	own.Answer.Store(&api.StatusResponse{Cluster: 9, Id: 1, Role: "follower", Last: 5, Applied: 3})
	known := &connect.Context{Context: contexts.Context{Cluster: 9, Servers: []string{reused[0], scripted.Serve(t, own)}}}
	if got := (&freshnessFlags{Stale: new(clusterview.StatusTimeout)}).missedEntries(t.Context(), c, known); got != 2 {
		t.Errorf("a stale read may have missed %d entries, want 2", got)
	}
}
