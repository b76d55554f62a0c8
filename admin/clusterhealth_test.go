package admin

import (
	"slices"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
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
