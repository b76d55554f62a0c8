package client

import (
	"testing"

	"google.golang.org/grpc/connectivity"

	"github.com/driftless-raft/driftless/api"
)

func TestTheBestAddressIsChosenAndEqualOnesTakeTurns(t *testing.T) {
	given := func(state connectivity.State) addressFacts { return addressFacts{isConfigured: true, state: state} }
	member := func(state connectivity.State) addressFacts { return addressFacts{isMember: true, state: state} }
	ready, down := given(connectivity.Ready), given(connectivity.TransientFailure)
	failed, leaderless := ready, ready
	failed.hasJustFailed, leaderless.isInDoubt = true, true
	for name, c := range map[string]struct {
		facts []addressFacts // The last choice was the first.
		want  int
	}{
		"the next in turn":                     {[]addressFacts{ready, ready, ready}, 1},
		"one that was never dialled":           {[]addressFacts{ready, given(connectivity.Idle)}, 1},
		"not one that is being dialled":        {[]addressFacts{ready, given(connectivity.Connecting)}, 0},
		"not one without a leader":             {[]addressFacts{ready, leaderless}, 0},
		"not the one that has just failed":     {[]addressFacts{leaderless, failed}, 0},
		"that one again, if the rest are down": {[]addressFacts{failed, down}, 0},
		"a member that is connected":           {[]addressFacts{failed, member(connectivity.Ready)}, 1},
		"no member that would be waited for":   {[]addressFacts{down, member(connectivity.Idle)}, 0},
		"no former member":                     {[]addressFacts{down, {state: connectivity.Ready}}, 0},
	} {
		if got := choose(len(c.facts), 0, func(i int) addressFacts { return c.facts[i] }); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestOnlyAServerWithALeaderAndNoOlderLogReplacesTheListOfMembers(t *testing.T) {
	members := []*api.Member{{Id: 1}}
	earlier := &api.StatusResponse{Members: members, Commit: 5}
	for name, c := range map[string]struct {
		status *api.StatusResponse
		want   bool
	}{
		"a follower":                  {&api.StatusResponse{Members: members, Id: 2, Leader: 1, Commit: 5}, true},
		"one that lags":               {&api.StatusResponse{Members: members, Id: 2, Leader: 1, Commit: 4}, false},
		"one that is cut off":         {&api.StatusResponse{Members: members, Id: 2, Commit: 9}, false},
		"the leader after a rollback": {&api.StatusResponse{Members: members, Id: 1, Leader: 1, Commit: 4}, true},
		"one that has just joined":    {&api.StatusResponse{Id: 2, Leader: 1, Commit: 5}, false},
	} {
		if got := isBetterInformed(c.status, earlier); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
