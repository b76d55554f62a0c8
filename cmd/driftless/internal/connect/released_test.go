package connect

import (
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/checks/released"
)

func TestAReleasedContextStaysBoundToItsCluster(t *testing.T) {
	t.Setenv("XDG_STATE_HOME", released.Unpack(t, "0.7.0/state"))
	var want struct {
		Status struct {
			Cluster uint64 `json:"cluster,string"`
		}
	}
	released.Expect(t, "0.7.0/cluster", &want)
	if got, err := LoadContext("store"); err != nil || got.Cluster != want.Status.Cluster {
		t.Errorf("got %+v and %v, want the cluster %d", got, err, want.Status.Cluster)
	}
}
