package clusterview

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
)

func TestAServerThatTheLeaderListsIsNotReportedAsRemoved(t *testing.T) {
	for listed, members := range map[bool][]*api.Member{true: {{Id: 1}, {Id: 2}}, false: {{Id: 1}}} {
		var status Status
		status.noteWarnings(Replies{
			{Address: "a", Given: true, Answer: &api.StatusResponse{Cluster: 7, Id: 1, Term: 2, Role: "leader", Leader: 1, Members: members}},
			{Address: "b", Given: true, Answer: &api.StatusResponse{Cluster: 7, Id: 2, Term: 1, Removed: true}},
		})
		if (len(status.Removed) == 0) != listed {
			t.Errorf("listed: %t; removed: %q", listed, status.Removed)
		}
	}
}

func TestTheAdviceDuringARemovalNamesTheSilentVoterThatItNeeds(t *testing.T) {
	members := []*api.Member{{Id: 1, Part: api.Member_VOTER}, {Id: 2, Part: api.Member_LEAVING}, {Id: 3, Part: api.Member_VOTER}}
	now, err := Replies{
		{Address: "a", Given: true, Answer: &api.StatusResponse{Cluster: 7, Id: 1, Term: 2, Role: "follower", Members: members}},
		{Address: "b", Given: true, Answer: &api.StatusResponse{Cluster: 7, Id: 2, Term: 2, Role: "follower", Members: members}},
	}.Status()
	if err != nil {
		t.Fatal(err)
	}
	if said := strings.Join(now.Warnings, " "); !strings.Contains(said, "A leader needs a majority of the voters: start server 3") {
		t.Error(said)
	}
}

func TestTheAdviceForEmptyServersSaysThatASilentOneMayHaveACluster(t *testing.T) {
	now, err := Replies{{Address: "a", Given: true, Answer: &api.StatusResponse{}}, {Address: "b", Given: true, err: errors.New("refused")}}.Status()
	if err != nil {
		t.Fatal(err)
	}
	var said strings.Builder
	if now.WriteText(&said); !strings.HasPrefix(said.String(), "The server at b does not answer, and may belong to a cluster") {
		t.Error(said.String())
	}
}

func TestTheStatusNamesALearnerWithoutWhichNoFailureIsTolerated(t *testing.T) {
	for parts, warns := range map[string]bool{"voter learner": false, "voter learner voter": true, "voter learner voter voter": false} {
		var status Status
		for i, part := range strings.Fields(parts) {
			status.Servers = append(status.Servers, Server{ID: uint32(i + 1), Part: part, Role: "follower"})
		}
		status.noteWarnings(Replies{{Answer: &api.StatusResponse{}}})
		if strings.Contains(strings.Join(status.Warnings, " "), "cluster promote 2") != warns {
			t.Errorf("%s: %q", parts, status.Warnings)
		}
	}
}

func TestTheAdviceForDifferentDataMakesACorrectServerLeadBeforeAnyIsReplaced(t *testing.T) {
	status := Status{Servers: []Server{{ID: 1, DiffersFrom: []uint32{2}}}}
	if before, _, _ := strings.Cut(status.differences(), "cluster replace"); !strings.Contains(before, "cluster transfer") {
		t.Error(status.differences())
	}
}

func TestStatusSaysWhoseDataDiffers(t *testing.T) {
	member := func(id uint32, differs uint64) *api.Member { return &api.Member{Id: id, Differs: differs} }
	status := Status{Servers: []Server{
		{ID: 1, members: []*api.Member{member(1, 5), member(2, 7), member(3, 0)}},
		{ID: 2},
		{ID: 3, members: []*api.Member{member(1, 0), member(2, 7), member(3, 0)}},
	}}
	if status.differences() != "" {
		t.Error("before anything is known there is a difference")
	}
	status.noteDifferences()
	if from := status.Servers[1].DiffersFrom; !slices.Equal(from, []uint32{1, 3}) || status.Servers[0].DiffersFrom != nil {
		t.Errorf("server 2 differs from %v, and server 1 from %v", from, status.Servers[0].DiffersFrom)
	}
	if text := status.differences(); !strings.HasPrefix(text, "The data of server 2 differs from that of servers 1, 3.\n") {
		t.Error(text)
	}
}
