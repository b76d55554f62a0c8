package main

import (
	"errors"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
)

func TestAServerThatTheLeaderListsIsNotReportedAsRemoved(t *testing.T) {
	for listed, members := range map[bool][]*api.Member{true: {{Id: 1}, {Id: 2}}, false: {{Id: 1}}} {
		var status clusterStatus
		status.noteWarnings(clusterPoll{
			{address: "a", given: true, answer: &api.StatusResponse{Cluster: 7, Id: 1, Term: 2, Role: "leader", Leader: 1, Members: members}},
			{address: "b", given: true, answer: &api.StatusResponse{Cluster: 7, Id: 2, Term: 1, Removed: true}},
		})
		if (len(status.Removed) == 0) != listed {
			t.Errorf("listed: %t; removed: %q", listed, status.Removed)
		}
	}
}

func TestAnAdditionSaysThatTheLogIsCutBeforeTheNewServerCatchesUp(t *testing.T) {
	members := []*api.Member{{Id: 1, Part: api.Member_VOTER}, {Id: 2, Part: api.Member_LEARNER}}
	for last, stuck := range map[uint64]bool{98: true, 99: false} {
		now, err := clusterPoll{
			{address: "a", given: true, answer: &api.StatusResponse{Cluster: 7, Id: 1, Term: 2, Role: "leader", Leader: 1, First: 100, Last: 120, Members: members}},
			{address: "b", answer: &api.StatusResponse{Cluster: 7, Id: 2, Term: 2, Role: "follower", Leader: 1, Last: last}},
		}.status()
		for _, said := range []string{causeOfDelay(now, err, 2), strings.Join(now.Warnings, " ")} {
			if strings.Contains(said, "snapshot-rate") != stuck {
				t.Errorf("with entries up to %d: %q", last, said)
			}
		}
		if cause := causeOfDelay(now, err, 0); cause != "" {
			t.Errorf("other commands are told: %s", cause)
		}
	}
}

func TestTheAdviceDuringARemovalNamesTheSilentVoterThatItNeeds(t *testing.T) {
	members := []*api.Member{{Id: 1, Part: api.Member_VOTER}, {Id: 2, Part: api.Member_LEAVING}, {Id: 3, Part: api.Member_VOTER}}
	now, err := clusterPoll{
		{address: "a", given: true, answer: &api.StatusResponse{Cluster: 7, Id: 1, Term: 2, Role: "follower", Members: members}},
		{address: "b", given: true, answer: &api.StatusResponse{Cluster: 7, Id: 2, Term: 2, Role: "follower", Members: members}},
	}.status()
	if err != nil {
		t.Fatal(err)
	}
	if said := strings.Join(now.Warnings, " "); !strings.Contains(said, "A leader needs a majority of the voters: start server 3") {
		t.Error(said)
	}
}

func TestTheAdviceForEmptyServersSaysThatASilentOneMayHaveACluster(t *testing.T) {
	now, err := clusterPoll{{address: "a", given: true, answer: &api.StatusResponse{}}, {address: "b", given: true, err: errors.New("refused")}}.status()
	if err != nil {
		t.Fatal(err)
	}
	var said strings.Builder
	if now.writeText(&said); !strings.HasPrefix(said.String(), "The server at b does not answer, and may belong to a cluster") {
		t.Error(said.String())
	}
}

func TestTheStatusNamesALearnerWithoutWhichNoFailureIsTolerated(t *testing.T) {
	for parts, warns := range map[string]bool{"voter learner": false, "voter learner voter": true, "voter learner voter voter": false} {
		var status clusterStatus
		for i, part := range strings.Fields(parts) {
			status.Servers = append(status.Servers, serverStatus{ID: uint32(i + 1), Part: part, Role: "follower"})
		}
		status.noteWarnings(clusterPoll{{answer: &api.StatusResponse{}}})
		if strings.Contains(strings.Join(status.Warnings, " "), "cluster promote 2") != warns {
			t.Errorf("%s: %q", parts, status.Warnings)
		}
	}
}

func TestTheAdviceForDifferentDataMakesACorrectServerLeadBeforeAnyIsReplaced(t *testing.T) {
	status := clusterStatus{Servers: []serverStatus{{ID: 1, DiffersFrom: []uint32{2}}}}
	if before, _, _ := strings.Cut(status.differences(), "cluster replace"); !strings.Contains(before, "cluster transfer") {
		t.Error(status.differences())
	}
}
