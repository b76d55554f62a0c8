package members_test

import (
	"context"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// localStatusWith returns the status of server 1, which knows no leader, in a cluster with others.
func localStatusWith(others ...raft.ID) *server.Status {
	self := raft.Member{ID: 1, Incarnation: 101}
	own := &server.Status{Identity: raft.Identity{Cluster: memcluster.ID, Self: self}, Commit: 100}
	own.Members = []server.MemberStatus{{Member: self, ClientAddress: memhosts.Address(1), Voter: true}}
	for _, id := range others {
		own.Members = append(own.Members, server.MemberStatus{
			Member: raft.Member{ID: id, Incarnation: 100 + uint32(id)}, ClientAddress: memhosts.Address(id), Voter: true,
		})
	}
	return own
}

func TestOnlyACurrentLeaderOfItsClusterCanTellAServerOfItsRemoval(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		second, third := fixtures.NewScriptedMember(c, 2, nil), fixtures.NewScriptedMember(c, 3, nil)
		fixtures.NewScriptedMember(c, 4, fixtures.AnsweringStatus(fixtures.StatusOfMember(4, 4, 4)))
		own := localStatusWith(9, 2, 3)
		own.Members[1].ClientAddress = ""
		leaderless := fixtures.AnsweringStatus(fixtures.StatusOfMember(3, 0, 3, 4))
		without := func(change func(*api.StatusResponse)) fixtures.MemberScript {
			return fixtures.AnsweringStatus(fixtures.ChangedStatus(fixtures.StatusOfMember(2, 2, 2, 3), change))
		}
		for name, step := range map[string]struct {
			second, third fixtures.MemberScript
			want          bool
		}{
			"the leader lacks it":        {without(func(*api.StatusResponse) {}), leaderless, true},
			"the leader has it":          {fixtures.AnsweringStatus(fixtures.StatusOfMember(2, 2, 1, 2)), leaderless, false},
			"the change is in progress":  {without(func(s *api.StatusResponse) { s.Settled = false }), leaderless, false},
			"the leader knows less":      {without(func(s *api.StatusResponse) { s.Commit-- }), leaderless, false},
			"it is of another cluster":   {without(func(s *api.StatusResponse) { s.Cluster++ }), leaderless, false},
			"the first does not answer":  {fixtures.NeverAnswering, fixtures.AnsweringStatus(fixtures.StatusOfMember(3, 3, 3)), true},
			"the leader is a new member": {fixtures.AnsweringStatus(fixtures.StatusOfMember(2, 4, 2, 4)), leaderless, true},
			"each names the other": {fixtures.AnsweringStatus(fixtures.StatusOfMember(2, 3, 2,
				3)), fixtures.AnsweringStatus(fixtures.StatusOfMember(3, 2, 2, 3)), false},
		} {
			second.SetScript(step.second)
			third.SetScript(step.third)
			before, _ := second.Received()
			got := fixtures.MembersOf(c.Services[1]).IsRemoved(c.Ctx, own)
			if after, _ := second.Received(); got != step.want || after["Status"] != before["Status"]+1 {
				c.Errorf("%s: removed: %t, after %d requests to server 2", name, got, after["Status"]-before["Status"])
			}
		}
	})
}

func TestTheSearchForALeaderEndsAfterTwiceTheMaximumOfMembers(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		asked := 0
		for id := raft.ID(2); id <= 2*raft.MaxMembers+2; id++ {
			fixtures.NewScriptedMember(c, id, func(context.Context, string, proto.Message) (proto.Message, error) {
				asked++
				return fixtures.StatusOfMember(id, id+1, id+1), nil
			})
		}
		if removed := fixtures.MembersOf(c.Services[1]).IsRemoved(c.Ctx, localStatusWith(2)); removed || asked != 2*raft.MaxMembers {
			c.Errorf("removed: %t, after %d requests", removed, asked)
		}
	})
}
