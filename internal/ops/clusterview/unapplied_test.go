package clusterview

import (
	"testing"

	"github.com/driftless-raft/driftless/api"
)

func TestAStaleReadIsDoubtedIfAnyMemberThatCouldAnswerLags(t *testing.T) {
	current := &api.StatusResponse{Cluster: 1, Last: 12, Applied: 12}
	for name, c := range map[string]struct {
		other *api.StatusResponse
		want  uint64
	}{
		"as current":    {current, 0},
		"silent":        {nil, 0},
		"in no cluster": {&api.StatusResponse{}, 0},
		"restarted":     {&api.StatusResponse{Cluster: 1, Last: 12, Applied: 2}, 10},
		"half joined":   {&api.StatusResponse{Cluster: 1}, 12},
		"with a leader": {&api.StatusResponse{Cluster: 1, Leader: 3}, 0},
	} {
		if got := UnappliedByAny([]*api.StatusResponse{current, c.other}); got != c.want {
			t.Errorf("beside a server that is %s: %d entries, want %d", name, got, c.want)
		}
	}
}
