package admin

import (
	"slices"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/server"
)

func TestASilenceIsDatedFromTheFirstMissingAnswer(t *testing.T) {
	var previous []serverView
	for i, step := range []struct {
		state   clusterview.State
		since   int64
		earlier bool
	}{{clusterview.Silent, 0, true}, {clusterview.Silent, 0, true}, {clusterview.Following, 2, false}, {clusterview.Unreachable, 3, false}, {clusterview.Silent, 3, false}} {
		views := []serverView{{ID: 1, State: step.state}}
		setStateTimes(views, previous, time.Unix(int64(i), 0))
		if previous = views; views[0].Since.Unix() != step.since || views[0].Earlier != step.earlier {
			t.Errorf("step %d: %+v", i, views[0])
		}
	}
}

func TestTheHealthOfAClusterListsEachServer(t *testing.T) {
	own := &api.StatusResponse{Cluster: 7, Id: 1, Members: []*api.Member{
		{Id: 1, Part: api.Member_VOTER}, {Id: 2, Part: api.Member_VOTER},
	}}
	replies := clusterview.Poll(t.Context(), clusterview.Query{Own: own})
	var got []uint32
	for _, s := range healthOf(replies.StatusFrom(clusterview.Viewpoint{Own: own, Alone: true})).Servers {
		got = append(got, s.ID)
	}
	if want := []uint32{1, 2}; !slices.Equal(got, want) {
		t.Errorf("got servers %v, want %v", got, want)
	}
}

func TestOnlyALeaderConfirmsTheQuotaAndHowFarAServerIsBehind(t *testing.T) {
	for role, leader := range map[string]uint32{"leader": 1, "follower": 2, "pre-candidate": 0} {
		own := &api.StatusResponse{Cluster: 7, Id: 1, Role: role, Leader: leader, StoredBytes: 5, QuotaBytes: 100, Members: []*api.Member{
			{Id: 1, Part: api.Member_VOTER}, {Id: 2, Part: api.Member_VOTER},
		}}
		health := healthOf(clusterview.Poll(t.Context(), clusterview.Query{Own: own}).StatusFrom(clusterview.Viewpoint{Own: own}))
		got, want := [2]bool{!health.Outdated, health.Servers[0].Lag != nil}, [2]bool{leader == 1, leader == 1}
		if got != want {
			t.Errorf("only a %s answers: got that the quota and the lag are known: %v, want %v", role, got, want)
		}
	}
}

func TestAnElectionHasAReasonAndAPreviousLeaderOnlyIfTheServerSawThem(t *testing.T) {
	var got []string
	for _, shown := range leaderships([]server.Leadership{
		{Leader: 1, Term: 1, TimedOut: true},
		{Leader: 2, Term: 2, TimedOut: true},
		{Leader: 3, Term: 3, Transferred: true},
		{Leader: 1, Term: 5, Transferred: true},
		{Leader: 2, Term: 6},
	}) {
		got = append(got, shown.Why)
	}
	want := []string{
		"unknown, because this server did not see the election", "the previous leader had asked it to take over",
		"server 2 had asked it to take over", "a majority no longer heard server 1", "the oldest that this server remembers",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
