package service

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

func addressesUpTo(size raft.ID) (addresses []string) {
	for id := range size {
		addresses = append(addresses, memhosts.Address(id+1))
	}
	return addresses
}

func withMemberList(size raft.ID) func(raft.ID, *Config) {
	return shortLogAnd(func(config *Config) { config.Members = addressesUpTo(size) })
}

// manualAutoJoin returns an autoJoin for a service without one, whose steps the test takes.
func manualAutoJoin(c *VirtualCluster, id raft.ID, members []string) *autoJoin {
	return &autoJoin{clusterServer: clusterServerOf(c, id), members: members, ownAddress: memhosts.Address(id)}
}

func TestMembersFormAClusterAndRememberThatItWasComplete(t *testing.T) {
	WithServices(t, 3, withMemberList(3), func(c *VirtualCluster) {
		c.Start(2, 1)
		expectOutcome(c, c.Services[1].Ready(withTimeout(c, 110*time.Millisecond)), "", "not ready: the member at 192.0.2.3:7400 does not answer")
		expectOutcome(c, errOf(clusterServerOf(c, 1).host.Put(c.Ctx, &api.PutRequest{Key: "k"})), protocol.NoLeader, "waits for other members to join")
		c.Start(3)
		for id, s := range c.Services {
			mustSucceed(c, s.Ready(withTimeout(c, 10*time.Second)))
			expectLogged(c, id, fmt.Sprintf("level=INFO msg=joined cluster=%016x id=%d", c.Status(1).Identity.Cluster, uint32(id)), 1)
			mustSucceed(c, errOf(c.Files(id).Stat(memcluster.Path("members-joined"))))
		}
		expectLogged(c, 1, fmt.Sprintf(`level=INFO msg="created a cluster, since all members are empty" cluster=%016x`, c.Status(1).Identity.Cluster), 1)
		expectTransfer(c, c.Leader(), 1, 1)
		c.Kill(3)
		mustSucceed(c, errOf(clusterServerOf(c, 1).Remove(c.Ctx, &api.RemoveRequest{Id: 3})))
		c.Restart(1)
		mustSucceed(c, c.Services[1].Ready(withTimeout(c, 10*time.Second)))
	})
}

func TestAMemberLogsEachNewReasonToWaitButAtMostOneASecond(t *testing.T) {
	WithServices(t, 2, withMemberList(2), func(c *VirtualCluster) {
		other := newScriptedMember(c, 2, neverAnswering)
		c.Start(1)
		expectOutcome(c, c.Services[1].Ready(withTimeout(c, time.Millisecond)), "", "not ready: no leader is known")
		other.setScript(failingWith(refuse(protocol.Stopped, "first")))
		c.Restart(1)
		expectAfter := func(wait time.Duration, lines int) {
			time.Sleep(wait)
			expectLogged(c, 1, `level=INFO msg="this server is not ready" because="the member at 192.0.2.2:7400 does not answer: `, lines)
		}
		expectAfter(time.Second-time.Millisecond, 0)
		expectAfter(2*time.Millisecond, 1)
		other.setScript(failingWith(refuse(protocol.Stopped, "second")))
		expectAfter(time.Second-2*time.Millisecond, 1)
		expectAfter(2*time.Millisecond, 2)
		expectAfter(1500*time.Millisecond, 2)
		other.setScript(neverAnswering)
		expectAfter(statusTimeout/2, 2)
		c.Kill(1) // which cancels the request
		expectAfter(0, 2)
		if err := c.Services[1].Ready(c.Ctx); !errors.Is(err, server.ErrClosed) {
			c.Errorf("a closed service is not ready because of %v", err)
		}
	})
}

func TestAVoterThatWasReplacedGivesUp(t *testing.T) {
	var members []string
	WithCluster(t, 2, shortLogAnd(func(config *Config) { config.Members = members }), func(c *VirtualCluster) {
		c.Kill(2)
		newScriptedMember(c, 2, answeringStatus(changedStatus(statusOfMember(2, 2, 1, 2), func(s *api.StatusResponse) { s.Members[0].Incarnation++ })))
		members = addressesUpTo(2)
		c.Restart(1)
		expectOutcome(c, c.Services[1].Ready(withTimeout(c, time.Second)), "", "service: this server was replaced by another one")
		expectLogged(c, 1, `level=ERROR msg="this server can't join" error="this server was replaced`, 1)
	})
}

func TestANewClusterIsReadyWithThreeCommittedVotersOrAll(t *testing.T) {
	WithServices(t, 1, shortLog, func(c *VirtualCluster) {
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
			a, own := manualAutoJoin(c, 1, addressesUpTo(step.members)), localStatusWith(2, 3)
			own.Members, own.Settled, own.Leader = own.Members[:step.voters+step.learners], step.settled, own.Identity.Self
			own.Members[len(own.Members)-1].Voter = step.learners == 0
			a.host.awaitsVoters.Store(true)
			expectOutcome(c, a.step(c.Ctx, own), "", step.want)
			files := environment.Of(&a.config.Server).Files()
			marked := files.Remove(memcluster.Path(datadir.VotersJoined)) == nil
			if marked != (step.want == "") || a.host.awaitsVoters.Load() == marked {
				c.Errorf("%+v: marked as complete: %t, refuses writes: %t", step, marked, a.host.awaitsVoters.Load())
			}
			_ = a.step(c.Ctx, own)
			if files.Remove(memcluster.Path(datadir.VotersJoined)) == nil {
				c.Errorf("%+v: the next step has written the marker", step)
			}
		}
	})
}

func TestTheMarkerOfAnEarlierClusterDoesNotLetASingleVoterTakeWrites(t *testing.T) {
	WithServices(t, 3, withMemberList(3), func(c *VirtualCluster) {
		c.WriteFile(1, memcluster.Path(datadir.VotersJoined), nil)
		newScriptedMember(c, 2, answeringStatus(&api.StatusResponse{}))
		newScriptedMember(c, 3, answeringStatus(&api.StatusResponse{}))
		c.Start(1)
		for range 2 {
			expectOutcome(c, c.Services[1].Ready(withTimeout(c, 5*time.Second)), "", "only 1 of the 3 members are voters")
			expectOutcome(c, errOf(clusterServerOf(c, 1).host.Put(c.Ctx, &api.PutRequest{Key: "k"})), protocol.NoLeader, "waits for other members to join")
			c.Restart(1)
		}
	})
}

func TestTheFirstOfThreeEmptyMembersCreatesAClusterOncePeersCanHaveDialled(t *testing.T) {
	WithServices(t, 1, shortLog, func(c *VirtualCluster) {
		c.Start()
		newScriptedMember(c, 2, answeringStatus(&api.StatusResponse{}))
		newScriptedMember(c, 3, answeringStatus(&api.StatusResponse{}))
		a := manualAutoJoin(c, 1, addressesUpTo(3))
		expectOutcome(c, a.step(c.Ctx, &server.Status{JustStarted: true}), "", "waits whether") // they may be a minority of seven
		expectOutcome(c, a.step(c.Ctx, &server.Status{}), "", "no leader is known")
		expectMembers(c, 1, "1 voter")
		if dials := c.Network.Dials(memhosts.Address(1)); dials != 0 {
			c.Errorf("the server has dialled itself %d times", dials)
		}
	})
}

func TestAServerThatIsNoVoterAsksTheLeaderToAddIt(t *testing.T) {
	WithServices(t, 1, shortLog, func(c *VirtualCluster) {
		c.Start()
		leader, a := newScriptedMember(c, 2, nil), manualAutoJoin(c, 1, addressesUpTo(2))
		const added = "this server was added, and waits for the leader at its address for peers, 192.0.2.1:7300"
		learner, sameTerm := localStatusWith(2), localStatusWith(2)
		learner.Members[0].Voter, sameTerm.Term = false, 100
		for _, step := range []struct {
			own    *server.Status
			script memberScript
			want   string
		}{
			{&server.Status{}, answeringStatus(statusOfMember(2, 2, 2), refuse(protocol.BadMembers, "no")), "the leader at 192.0.2.2:7400 has not added this server yet: no"},
			{sameTerm, answeringStatus(statusOfMember(2, 2, 1, 2)), added},
			{sameTerm, answeringStatus(statusOfMember(2, 2, 2, 8, 9)), added}, // it was removed
			{learner, answeringStatus(changedStatus(statusOfMember(2, 2, 1, 2), func(s *api.StatusResponse) { s.Members[0].Incarnation++ })), added},
		} {
			leader.setScript(step.script)
			expectOutcome(c, a.step(c.Ctx, step.own), "", step.want)
		}
		if identity := c.Status(1).Identity; identity.Cluster != memcluster.ID || identity.Self.ID != 1 {
			c.Errorf("the server has become %+v", identity)
		}
	})
}

func TestAServerDoesNotJoinAClusterThatHasTakenTheAddressOfTheCheckedLeader(t *testing.T) {
	WithServices(t, 1, shortLog, func(c *VirtualCluster) {
		c.Start()
		newScriptedMember(c, 2, answeringStatus(changedStatus(statusOfMember(2, 2, 2), func(s *api.StatusResponse) { s.Cluster = 8 })))
		err := manualAutoJoin(c, 1, addressesUpTo(2)).join(c.Ctx, &api.JoinRequest{Id: 1, Cluster: 7, Through: memhosts.Address(2)})
		expectOutcome(c, err, "", "now belongs to cluster 0000000000000008")
		if identity := c.Status(1).Identity; identity.Cluster != 0 {
			c.Errorf("the server has become %+v", identity)
		}
	})
}

func TestAMembersAddressesAreDerivedOrRefused(t *testing.T) {
	listener, most := memnet.New().Listen("a:7400"), addressesUpTo(raft.MaxMembers)
	for _, c := range []struct {
		config Config
		want   string // the addresses for clients and for peers, each as listened at and as advertised; or a part of the error
	}{
		{Config{Address: "a:7400"}, "[a:7400   ]"},
		{Config{Members: []string{"b:1", "a:7400"}, Address: "a:7400"}, "[a:7400 a:7400 a:7300 a:7300]"},
		{Config{Members: []string{"a:7400"}, Listener: listener}, "[a:7400 a:7400 a:7300 a:7300]"},
		{Config{Members: []string{"a:101"}, Server: server.Config{ClientAddress: "a:101"}}, "[a:101 a:101 a:1 a:1]"},
		{Config{Members: []string{"a:7400"}, Address: ":8400", Server: server.Config{ClientAddress: "a:7400"}}, "[:8400 a:7400 :8300 a:7300]"},
		{Config{Members: []string{"a:1"}, Address: "a:1", Server: server.Config{Address: "a:2"}}, "[a:1 a:1 a:2 ]"},
		{Config{Members: []string{"a:1"}, Address: "a:1", Server: server.Config{Listener: listener}}, "[a:1 a:1  ]"},
		{Config{Members: most, Address: most[0]}, "[192.0.2.1:7400 "},
		{Config{Members: append(most, "a:1")}, "has 17 addresses, and may have 16"},
		{Config{Members: []string{":7400"}}, `":7400", which must be a host and a port`},
		{Config{Members: []string{"a:0"}}, `"a:0", which must be a host and a port`},
		{Config{Members: []string{"a:65536"}}, `"a:65536", which must be a host and a port`},
		{Config{Members: []string{"a:1", "b:1", "a:1"}}, "has a:1 twice"},
		{Config{Members: []string{"a:7400"}, Address: "b:7400"}, `"b:7400" is not among Config.Members`},
		{Config{Members: []string{"a:7400"}, Address: ":100", Server: server.Config{ClientAddress: "a:7400"}}, "there is no port 100 below"},
	} {
		err := c.config.completeMembers()
		got := fmt.Sprint([]string{c.config.Address, c.config.Server.ClientAddress, c.config.Server.Address, c.config.Server.Advertise})
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) || !slices.IsSorted(c.config.Members) {
			t.Errorf("among %q: got %q, want %q", c.config.Members, got, c.want)
		}
	}
}
