package apistatus

import (
	"testing"

	"github.com/driftless-raft/driftless/api"
)

func TestDataThatDiffersIsDisputedUnlessALeaderHearsAMajorityThatConfirmsIt(t *testing.T) {
	for name, c := range map[string]struct {
		self, third *bool // heard: only a leader says
		own, second uint64
		want        bool
	}{
		"leader with a majority":    {new(true), new(true), 0, 9, false},
		"leader not yet confirmed":  {new(true), new(true), 9, 0, true},
		"leader without a majority": {new(true), new(false), 0, 9, true},
		"follower":                  {nil, nil, 0, 9, true},
		"follower that agrees":      {nil, nil, 0, 0, false},
	} {
		if got := Disputed(&api.StatusResponse{Id: 1, Members: []*api.Member{
			{Id: 1, Part: api.Member_VOTER, Heard: c.self, Differs: c.own},
			{Id: 2, Part: api.Member_VOTER, Differs: c.second},
			{Id: 3, Part: api.Member_VOTER, Heard: c.third},
		}}); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
