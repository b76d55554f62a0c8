package main

import (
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
