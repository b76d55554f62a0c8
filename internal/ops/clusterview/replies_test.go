package clusterview

import (
	"testing"

	"github.com/driftless-raft/driftless/api"
)

func TestTheStatusIsThatOfTheClusterThatWorks(t *testing.T) {
	t.Parallel()
	left := &api.StatusResponse{Cluster: 1, Term: 57, Applied: 900} // of a cluster that was replaced
	fresh := &api.StatusResponse{Cluster: 2, Term: 1, Leader: 1, Applied: 5}
	behind := &api.StatusResponse{Cluster: 2, Term: 1, Leader: 1, Applied: 4}
	stray := &api.StatusResponse{Cluster: 3, Term: 9, Leader: 2, Applied: 70} // created on a member that had lost its disk
	for _, answers := range [][]*api.StatusResponse{{stray, behind, fresh}, {fresh, stray, behind}, {left, behind, nil, fresh}, {fresh, behind, left}, {behind, left, fresh}} {
		if best := newestStatus(answers); best != fresh {
			t.Errorf("of %v the best informed is %v", answers, best)
		}
	}
	if best := newestStatus([]*api.StatusResponse{nil, left}); best != left {
		t.Errorf("the only answer is passed over for %v", best)
	}
	if best := newestStatus(make([]*api.StatusResponse, 3)); best != nil {
		t.Errorf("there is no answer, and the best informed is %v", best)
	}
}

func TestEmptyServersDoNotHideAMemberThatHasSeenNoElection(t *testing.T) {
	t.Parallel()
	if best := newestStatus([]*api.StatusResponse{{}, {Cluster: 7}, {}}); best.GetCluster() != 7 {
		t.Error("the servers are said to belong to no cluster")
	}
}
