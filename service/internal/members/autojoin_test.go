package members_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/members"
	"github.com/driftless-raft/driftless/service/internal/samples"
)

func withMemberList(size raft.ID) func(raft.ID, *service.Config) {
	return fixtures.ShortLogAnd(func(config *service.Config) { config.Members = samples.AddressesUpTo(size) })
}

// manualAutoJoin returns an autoJoin for a service without one, whose steps the test takes.
func manualAutoJoin(c *fixtures.Cluster, id raft.ID, addresses []string) *members.AutoJoin {
	return members.ManualAutoJoin(fixtures.MembersOf(c.Services[id]), addresses)
}

func TestMembersFormAClusterAndRememberThatItWasComplete(t *testing.T) {
	fixtures.WithServices(t, 3, withMemberList(3), func(c *fixtures.Cluster) {
		c.Start(2, 1)
		expect.Outcome(c, c.Services[1].Ready(fixtures.WithTimeout(c, 110*time.Millisecond)), "",
			"not ready: the member at 192.0.2.3:7400 does not answer")
		expect.Outcome(c, expect.ErrOf(fixtures.RequestsOf(c.Services[1]).Put(c.Ctx, &api.PutRequest{Key: "k"})),
			protocol.NoLeader, "waits for other members to join")
		c.Start(3)
		for id, s := range c.Services {
			expect.Success(c, s.Ready(fixtures.WithTimeout(c, 10*time.Second)))
			fixtures.ExpectLogged(c, id, fmt.Sprintf("level=INFO msg=joined cluster=%016x id=%d", c.Status(1).Identity.Cluster, uint32(id)), 1)
			expect.Success(c, expect.ErrOf(c.Files(id).Stat(memcluster.Path("members-joined"))))
		}
		fixtures.ExpectLogged(c, 1,
			fmt.Sprintf(`level=INFO msg="created a cluster, since all members are empty" cluster=%016x`, c.Status(1).Identity.Cluster), 1)
		fixtures.ExpectTransfer(c, c.Leader(), 1, 1)
		c.Kill(3)
		expect.Success(c, expect.ErrOf(fixtures.ClusterServerOf(c, 1).Remove(c.Ctx, &api.RemoveRequest{Id: 3})))
		c.Restart(1)
		expect.Success(c, c.Services[1].Ready(fixtures.WithTimeout(c, 10*time.Second)))
	})
}

func TestAMemberLogsEachNewReasonToWaitButAtMostOneASecond(t *testing.T) {
	fixtures.WithServices(t, 2, withMemberList(2), func(c *fixtures.Cluster) {
		other := fixtures.NewScriptedMember(c, 2, fixtures.NeverAnswering)
		c.Start(1)
		expect.Outcome(c, c.Services[1].Ready(fixtures.WithTimeout(c, time.Millisecond)), "", "not ready: no leader is known")
		other.SetScript(fixtures.FailingWith(apierror.New(protocol.Stopped, "first")))
		c.Restart(1)
		expectAfter := func(wait time.Duration, lines int) {
			time.Sleep(wait)
			fixtures.ExpectLogged(c, 1,
				`level=INFO msg="this server is not ready" because="the member at 192.0.2.2:7400 does not answer: `, lines)
		}
		expectAfter(time.Second-time.Millisecond, 0)
		expectAfter(2*time.Millisecond, 1)
		other.SetScript(fixtures.FailingWith(apierror.New(protocol.Stopped, "second")))
		expectAfter(time.Second-2*time.Millisecond, 1)
		expectAfter(2*time.Millisecond, 2)
		expectAfter(1500*time.Millisecond, 2)
		other.SetScript(fixtures.NeverAnswering)
		expectAfter(members.StatusTimeout/2, 2)
		c.Kill(1) // which cancels the request
		expectAfter(0, 2)
		if err := c.Services[1].Ready(c.Ctx); !errors.Is(err, server.ErrClosed) {
			c.Errorf("a closed service is not ready because of %v", err)
		}
	})
}

func TestAVoterThatWasReplacedGivesUp(t *testing.T) {
	var members []string
	fixtures.WithCluster(t, 2, fixtures.ShortLogAnd(func(config *service.Config) { config.Members = members }), func(c *fixtures.Cluster) {
		c.Kill(2)
		fixtures.NewScriptedMember(c, 2, fixtures.AnsweringStatus(fixtures.ChangedStatus(fixtures.StatusOfMember(2, 2, 1,
			2), func(s *api.StatusResponse) { s.Members[0].Incarnation++ })))
		members = samples.AddressesUpTo(2)
		c.Restart(1)
		expect.Outcome(c, c.Services[1].Ready(fixtures.WithTimeout(c, time.Second)), "", "service: this server was replaced by another one")
		fixtures.ExpectLogged(c, 1, `level=ERROR msg="this server can't join" error="this server was replaced`, 1)
	})
}

func TestANewClusterIsReadyWithThreeCommittedVotersOrAll(t *testing.T) {
	fixtures.WithServices(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		c.Start()
		for _, step := range []struct {
			members          raft.ID
			voters, learners int
			settled          bool
			want             string
		}{
			{5, 2, 1, true, "only 2 of the 5 members are voters"},
			{5, 3, 0, false, "a change of the members is not complete"},
			{5, 3, 0, true, ""},
			{2, 1, 1, true, "only 1 of the 2 members are voters"},
			{2, 2, 0, true, ""},
		} {
			a, own := manualAutoJoin(c, 1, samples.AddressesUpTo(step.members)), localStatusWith(2, 3)
			own.Members, own.Settled, own.Leader = own.Members[:step.voters+step.learners], step.settled, own.Identity.Self
			own.Members[len(own.Members)-1].Voter = step.learners == 0
			fixtures.RequestsOf(c.Services[1]).SetAwaitsVoters(true)
			expect.Outcome(c, a.Step(c.Ctx, own), "", step.want)
			files := environment.Of(&fixtures.ConfigOf(c.Services[1]).Server).Files()
			marked := files.Remove(memcluster.Path(datadir.VotersJoined)) == nil
			if marked != (step.want == "") || fixtures.RequestsOf(c.Services[1]).AwaitsVoters() == marked {
				c.Errorf("%+v: marked as complete: %t, refuses writes: %t", step, marked, fixtures.RequestsOf(c.Services[1]).AwaitsVoters())
			}
			_ = a.Step(c.Ctx, own)
			if files.Remove(memcluster.Path(datadir.VotersJoined)) == nil {
				c.Errorf("%+v: the next step has written the marker", step)
			}
		}
	})
}

func TestTheMarkerOfAnEarlierClusterDoesNotLetASingleVoterTakeWrites(t *testing.T) {
	fixtures.WithServices(t, 3, withMemberList(3), func(c *fixtures.Cluster) {
		c.WriteFile(1, memcluster.Path(datadir.VotersJoined), nil)
		fixtures.NewScriptedMember(c, 2, fixtures.AnsweringStatus(&api.StatusResponse{}))
		fixtures.NewScriptedMember(c, 3, fixtures.AnsweringStatus(&api.StatusResponse{}))
		c.Start(1)
		for range 2 {
			expect.Outcome(c, c.Services[1].Ready(fixtures.WithTimeout(c, 5*time.Second)), "", "only 1 of the 3 members are voters")
			expect.Outcome(c, expect.ErrOf(fixtures.RequestsOf(c.Services[1]).Put(c.Ctx, &api.PutRequest{Key: "k"})),
				protocol.NoLeader, "waits for other members to join")
			c.Restart(1)
		}
	})
}

func TestTheFirstOfThreeEmptyMembersCreatesAClusterOncePeersCanHaveDialled(t *testing.T) {
	fixtures.WithServices(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		c.Start()
		fixtures.NewScriptedMember(c, 2, fixtures.AnsweringStatus(&api.StatusResponse{}))
		fixtures.NewScriptedMember(c, 3, fixtures.AnsweringStatus(&api.StatusResponse{}))
		a := manualAutoJoin(c, 1, samples.AddressesUpTo(3))
		expect.Outcome(c, a.Step(c.Ctx, &server.Status{JustStarted: true}), "", "has just started") // they may be a minority of seven
		expect.Outcome(c, a.Step(c.Ctx, &server.Status{}), "", "no leader is known")
		fixtures.ExpectMembers(c, 1, "1 voter")
		if dials := c.Network.Dials(memhosts.Address(1)); dials != 0 {
			c.Errorf("the server has dialled itself %d times", dials)
		}
	})
}

func TestAServerThatIsNoVoterAsksTheLeaderToAddIt(t *testing.T) {
	fixtures.WithServices(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		c.Start()
		leader, a := fixtures.NewScriptedMember(c, 2, nil), manualAutoJoin(c, 1, samples.AddressesUpTo(2))
		const added = "this server was added, and waits for the leader at its address for peers, 192.0.2.1:7300"
		learner, sameTerm := localStatusWith(2), localStatusWith(2)
		learner.Members[0].Voter, sameTerm.Term = false, 100
		for _, step := range []struct {
			own    *server.Status
			script fixtures.MemberScript
			want   string
		}{
			{
				&server.Status{}, fixtures.AnsweringStatus(fixtures.StatusOfMember(2, 2, 2),
					apierror.New(protocol.BadMembers, "no")), "the leader at 192.0.2.2:7400 has not added this server yet: no",
			},
			{sameTerm, fixtures.AnsweringStatus(fixtures.StatusOfMember(2, 2, 1, 2)), added},
			{sameTerm, fixtures.AnsweringStatus(fixtures.StatusOfMember(2, 2, 2, 8, 9)), added}, // it was removed
			{
				learner, fixtures.AnsweringStatus(fixtures.ChangedStatus(fixtures.StatusOfMember(2, 2, 1,
					2), func(s *api.StatusResponse) { s.Members[0].Incarnation++ })), added,
			},
		} {
			leader.SetScript(step.script)
			expect.Outcome(c, a.Step(c.Ctx, step.own), "", step.want)
		}
		if identity := c.Status(1).Identity; identity.Cluster != memcluster.ID || identity.Self.ID != 1 {
			c.Errorf("the server has become %+v", identity)
		}
	})
}

func TestAServerDoesNotJoinAClusterThatHasTakenTheAddressOfTheCheckedLeader(t *testing.T) {
	fixtures.WithServices(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		c.Start()
		fixtures.NewScriptedMember(c, 2, fixtures.AnsweringStatus(fixtures.ChangedStatus(fixtures.StatusOfMember(2, 2,
			2), func(s *api.StatusResponse) { s.Cluster = 8 })))
		err := manualAutoJoin(c, 1, samples.AddressesUpTo(2)).AskToJoin(c.Ctx,
			&api.JoinRequest{Id: 1, Cluster: 7, Through: memhosts.Address(2)})
		expect.Outcome(c, err, "", "now belongs to cluster 0000000000000008")
		if identity := c.Status(1).Identity; identity.Cluster != 0 {
			c.Errorf("the server has become %+v", identity)
		}
	})
}
