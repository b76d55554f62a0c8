package connect

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/wording"
)

func TestAnAdditionSaysThatTheLogIsCutBeforeTheNewServerCatchesUp(t *testing.T) {
	members := []*api.Member{{Id: 1, Part: api.Member_VOTER}, {Id: 2, Part: api.Member_LEARNER}}
	for last, stuck := range map[uint64]bool{98: true, 99: false} {
		now, err := clusterview.Replies{
			{Address: "a", Given: true, Answer: &api.StatusResponse{Cluster: 7, Id: 1, Term: 2, Role: "leader", Leader: 1, First: 100, Last: 120, Members: members}},
			{Address: "b", Answer: &api.StatusResponse{Cluster: 7, Id: 2, Term: 2, Role: "follower", Leader: 1, Last: last}},
		}.Status()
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

func TestACommandDoesNotSayThatServersWithFullDisksDoNotRespond(t *testing.T) {
	members := []*api.Member{{Id: 1, Part: api.Member_VOTER, Stalled: true}, {Id: 2, Part: api.Member_VOTER, Stalled: true}}
	now, err := clusterview.Replies{
		{Address: "a", Given: true, Answer: &api.StatusResponse{Cluster: 7, Id: 1, Term: 2, Role: "leader", Leader: 1, Members: members}},
		{Address: "b", Answer: &api.StatusResponse{Cluster: 7, Id: 2, Term: 2, Role: "follower", Leader: 1}},
	}.Status()
	if got, want := causeOfDelay(now, err, 0), "no writes are acknowledged by servers 1, 2"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestACommandThatCreatesAClusterDoesNotReportEmptyServersAsAFault(t *testing.T) {
	t.Parallel()
	cause := causeOfDelay(&clusterview.Status{Cluster: wording.ClusterName(0)}, nil, 0)
	creating := &Flags{Needs: Needs{NamedServers: []operator.Server{{ID: 1, Address: "a:1"}}}}
	creating.ShowSteps("checking")
	if notice := creating.delayNotice(cause); notice != "" {
		t.Errorf("got the notice %q beside the progress, want none", notice)
	}
	if notice := new(Flags).delayNotice(cause); !strings.Contains(notice, "no cluster") {
		t.Errorf("other commands print %q", notice)
	}
}
