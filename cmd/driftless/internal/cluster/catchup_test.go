package cluster

import (
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
)

func TestTheProgressOfANewMemberNamesItsPhase(t *testing.T) {
	leader := &api.StatusResponse{
		Cluster: 7, Id: 1, Term: 2, Role: "leader", Leader: 1, First: 100, Last: 120, Commit: 120, Applied: 120,
		StoredBytes: 5 << 20, Members: []*api.Member{{Id: 1, Part: api.Member_VOTER}, {Id: 2, Part: api.Member_LEARNER}},
	}
	for want, answer := range map[string]*api.StatusResponse{
		"waiting for the leader to add server 2":        nil,
		"0 of 5 MiB of a snapshot received by server 2": {Cluster: 7, Id: 2, Role: "follower"},
		"server 2 has 110 of 120 entries":               {Cluster: 7, Id: 2, Role: "follower", Last: 110},
	} {
		now, err := clusterview.Replies{{Address: "a", Given: true, Answer: leader}, {Address: "b", Answer: answer}}.Status()
		if err != nil {
			t.Fatal(err)
		}
		if got := catchUpOf(now, 2).Text; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
