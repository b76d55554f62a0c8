package members_test

import (
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/members"
	"github.com/driftless-raft/driftless/service/internal/poll"
)

func TestAnInvalidChangeOfMembersIsRefusedAndChangesNothing(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		leader, address := fixtures.ClusterServerOf(c, 1), memhosts.PeerAddress(2)
		for _, r := range []*api.AddRequest{{Incarnation: 1, Address: address}, {Id: 2, Address: address}, {Id: 2, Incarnation: 1}} {
			expect.Outcome(c, expect.ErrOf(leader.Add(c.Ctx, r)), protocol.BadRequest, "a member needs an id, an incarnation and an address")
		}
		long := &api.AddRequest{Id: 2, Incarnation: 1, Address: strings.Repeat("a", 1025)}
		expect.Outcome(c, expect.ErrOf(leader.Add(c.Ctx, long)), protocol.ValueTooLong, "more than 1,024 bytes")
		expect.Outcome(c, expect.ErrOf(leader.Promote(c.Ctx, &api.PromoteRequest{Id: 2})), protocol.NoSuchMember, "the cluster has no server 2")
		expect.Outcome(c, expect.ErrOf(leader.Remove(c.Ctx, &api.RemoveRequest{Id: 1})), protocol.BadMembers,
			"server 1 leads, and hears from no voter")
		fixtures.ExpectMembers(c, 1, "1 voter")
	})
}

func TestAChangeThatWasMadeAlreadySucceedsAtOnce(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		leader := fixtures.ClusterServerOf(c, 1)
		expect.Duration(c, poll.Interval, func() { expect.Success(c, expect.ErrOf(leader.Add(c.Ctx, fixtures.AbsentLearner(2)))) })
		expect.Duration(c, 0, func() {
			added, err := leader.Add(c.Ctx, fixtures.AbsentLearner(2))
			if m := added.GetMembers(); err != nil || added.GetCluster() != memcluster.ID || len(m) != 2 ||
				m[1].GetAddress() != memhosts.PeerAddress(2) {
				c.Errorf("%v, %v", added, err)
			}
			expect.Success(c, expect.ErrOf(leader.Add(c.Ctx, &api.AddRequest{Id: 1, Incarnation: 101, Address: memhosts.PeerAddress(1)})))
			expect.Success(c, expect.ErrOf(leader.Promote(c.Ctx, &api.PromoteRequest{Id: 1})))
			expect.Success(c, expect.ErrOf(leader.Remove(c.Ctx, &api.RemoveRequest{Id: 3})))
		})
		fixtures.ExpectMembers(c, 1, "1 voter, 2 learner")
	})
}

func TestALeaderWithoutAMajorityDoesNotSayThatAChangeWasMadeAlready(t *testing.T) {
	fixtures.WithCluster(t, 2, fixtures.ShortLog, func(c *fixtures.Cluster) {
		leader := fixtures.ClusterServerOf(c, c.Leader())
		c.Kill(c.Follower())
		if _, err := leader.Remove(c.Ctx, &api.RemoveRequest{Id: 3}); err == nil {
			c.Error("server 3 is said to be no member, though a later leader may have added it")
		}
	})
}

func TestALeaderWithoutAMajorityDoesNotSayThatItLeadsAlready(t *testing.T) {
	fixtures.WithLeader1(t, 2, func(c *fixtures.Cluster) {
		c.Cut(1, 2)
		if _, err := fixtures.ClusterServerOf(c, 1).Transfer(c.Ctx, &api.TransferRequest{To: 1}); err == nil {
			c.Error("server 1 is said to lead, though it may have a successor")
		}
	})
}

func TestAFollowerThatIsCutOffDoesNotSayThatItsLeaderLeadsAlready(t *testing.T) {
	fixtures.WithLeader1(t, 3, func(c *fixtures.Cluster) {
		c.Isolate(3)
		fixtures.ExpectTransfer(c, 1, 2, 2)
		if _, err := fixtures.ClusterServerOf(c, 3).Transfer(c.Ctx, &api.TransferRequest{To: 1}); err == nil {
			c.Error("server 1 is said to lead, though server 2 does")
		}
	})
}

func TestAnAdditionExcludesAnotherOfItsIDAndEndsWithARemoval(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		leader, asVoter := fixtures.ClusterServerOf(c, 1), fixtures.AbsentLearner(2)
		asVoter.Voter = true
		first := fixtures.InBackground(func() error { return expect.ErrOf(leader.Add(c.Ctx, asVoter)) })
		time.Sleep(110 * time.Millisecond)
		expect.Outcome(c, expect.ErrOf(leader.Add(c.Ctx, fixtures.AbsentLearner(2))), protocol.ChangePending,
			"another request is adding server 2")
		expect.Success(c, expect.ErrOf(leader.Remove(c.Ctx, &api.RemoveRequest{Id: 2})))
		expect.Outcome(c, <-first, protocol.NoSuchMember, "another request has removed server 2 again")
		expect.Success(c, expect.ErrOf(leader.Add(c.Ctx, fixtures.AbsentLearner(2))))
	})
}

func TestAMemberIsReplacedOnlyAfterASecondOfSilence(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		leader, replacement := fixtures.ClusterServerOf(c, 1), fixtures.AbsentLearner(2)
		expect.Success(c, expect.ErrOf(leader.Add(c.Ctx, replacement)))
		replacement.Incarnation++
		expect.Duration(c, time.Second+poll.Interval, func() { expect.Success(c, expect.ErrOf(leader.Add(c.Ctx, replacement))) })
		expect.Duration(c, 2*time.Second, func() {
			expect.Outcome(c, expect.ErrOf(leader.Add(c.Ctx, fixtures.AbsentLearner(1))), protocol.BadMembers,
				"another server has ID 1, and answers")
		})
		if m := c.Status(1).Members; len(m) != 2 || m[0].Incarnation != 101 || m[1].Incarnation != 2 {
			c.Errorf("the members are %+v", m)
		}
	})
}

func TestAClusterHasAtMostTheMaximumOfMembers(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		for id := raft.ID(2); id <= raft.MaxMembers; id++ {
			expect.Success(c, expect.ErrOf(fixtures.ClusterServerOf(c, 1).Add(c.Ctx, fixtures.AbsentLearner(id))))
		}
		expect.Outcome(c, expect.ErrOf(fixtures.ClusterServerOf(c, 1).Add(c.Ctx,
			fixtures.AbsentLearner(raft.MaxMembers+1))), protocol.TooManyMembers, "16 members, which is the maximum")
	})
}

func TestAMemberOfAFullClusterIsReplacedInTwoChanges(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		leader, replacement := fixtures.ClusterServerOf(c, 1), fixtures.AbsentLearner(5)
		for id := raft.ID(2); id <= raft.MaxMembers; id++ {
			expect.Success(c, expect.ErrOf(leader.Add(c.Ctx, fixtures.AbsentLearner(id))))
		}
		replacement.Incarnation++
		expect.Success(c, expect.ErrOf(leader.Add(c.Ctx, replacement)))
		if m := c.Status(1).Members; len(m) != raft.MaxMembers || m[4].Member != (raft.Member{ID: 5, Incarnation: 2}) {
			c.Errorf("the members are %+v", m)
		}
	})
}

func TestOnlyALeaderChangesMembers(t *testing.T) {
	fixtures.WithLeader1(t, 2, func(c *fixtures.Cluster) {
		follower := fixtures.ClusterServerOf(c, 2)
		expectRefusals := func(reason, message string) {
			expect.Duration(c, 0, func() {
				expect.Outcome(c, expect.ErrOf(follower.Add(c.Ctx, fixtures.AbsentLearner(1))), reason, message)
				expect.Outcome(c, expect.ErrOf(follower.Promote(c.Ctx, &api.PromoteRequest{Id: 2})), reason, message)
				expect.Outcome(c, expect.ErrOf(follower.Remove(c.Ctx, &api.RemoveRequest{Id: 2})), reason, message)
				expect.Outcome(c, expect.ErrOf(follower.Transfer(c.Ctx, &api.TransferRequest{})), reason, message)
				expect.Outcome(c, expect.ErrOf(follower.FinalizeUpgrade(c.Ctx, nil)), reason, "")
			})
		}
		expectRefusals(protocol.NotLeader, "server 1 leads")
		c.Kill(1)
		time.Sleep(2 * time.Second)
		expectRefusals(protocol.NoLeader, "no leader is known")
		fixtures.StopServer(c, 2)
		expectRefusals(protocol.Stopped, "")
	})
}

func TestALeaderIsRemovedByItsSuccessorAndANewVoterTakesItsPlace(t *testing.T) {
	fixtures.WithLeader1(t, 2, func(c *fixtures.Cluster) {
		expect.Outcome(c, expect.ErrOf(fixtures.ClusterServerOf(c, 1).Remove(c.Ctx, &api.RemoveRequest{Id: 1})),
			protocol.NotLeader, "server 2 leads")
		expect.Duration(c, 500*time.Millisecond+poll.Interval, func() { // first the leader finds out which voters answer
			expect.Success(c, expect.ErrOf(fixtures.ClusterServerOf(c, 2).Remove(c.Ctx, &api.RemoveRequest{Id: 1})))
		})
		fixtures.ExpectMembers(c, 2, "2 voter")
		c.Start(3)
		expect.Success(c, expect.ErrOf(fixtures.ClusterServerOf(c, 3).Join(c.Ctx, &api.JoinRequest{Id: 3, Through: memhosts.Address(2)})))
		fixtures.ExpectMembers(c, 2, "3 voter, 2 voter")
	})
}

func TestALearnerIsPromotedAndLeadsOnlyThen(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		c.Start(2)
		expect.Success(c, expect.ErrOf(fixtures.ClusterServerOf(c, 2).Join(c.Ctx,
			&api.JoinRequest{Id: 2, Through: memhosts.Address(1), Learner: true})))
		fixtures.ExpectMembers(c, 1, "1 voter, 2 learner")
		for _, to := range []uint32{0, 2, 3} {
			expect.Outcome(c, expect.ErrOf(fixtures.ClusterServerOf(c, 1).Transfer(c.Ctx, &api.TransferRequest{To: to})),
				protocol.NoSuchMember, "there is no such voter")
		}
		expect.Success(c, expect.ErrOf(fixtures.ClusterServerOf(c, 1).Promote(c.Ctx, &api.PromoteRequest{Id: 2})))
		fixtures.ExpectMembers(c, 1, "1 voter, 2 voter")
		expect.Success(c, expect.ErrOf(fixtures.ClusterServerOf(c, 1).Transfer(c.Ctx, &api.TransferRequest{To: 2})))
	})
}

func TestAChangeThatIsNotCommittedHasAnUnknownOutcome(t *testing.T) {
	fixtures.WithLeader1(t, 2, func(c *fixtures.Cluster) {
		leader := fixtures.ClusterServerOf(c, 1)
		expect.Success(c, expect.ErrOf(leader.Add(c.Ctx, fixtures.AbsentLearner(3))))
		c.Cut(1, 2)
		for _, id := range []uint32{3, 1} {
			expect.Outcome(c, expect.ErrOf(leader.Remove(fixtures.WithTimeout(c, 110*time.Millisecond),
				&api.RemoveRequest{Id: id})), protocol.OutcomeUnknown, "deadline exceeded")
		}
	})
}

func TestAnErrorSaysWhetherTheChangeHasBegun(t *testing.T) {
	fixtures.WithLeader1(t, 2, func(c *fixtures.Cluster) {
		leader, asVoter := fixtures.ClusterServerOf(c, 1), fixtures.AbsentLearner(3)
		asVoter.Voter = true
		check := func(err error, reason, begun string) {
			if got, details := errorinfo.Reason(err); got != reason || details[protocol.Begun] != begun {
				c.Errorf("got %s %v (%v), want %s and begun %q", got, details, err, reason, begun)
			}
		}
		for range 2 { // the repetition finds the learner
			check(expect.ErrOf(leader.Add(c.Ctx, asVoter)), protocol.NotCaughtUp, "true")
		}
		check(expect.ErrOf(leader.Promote(c.Ctx, &api.PromoteRequest{Id: 3})), protocol.NotCaughtUp, "")
		c.Cut(1, 2)
		check(expect.ErrOf(leader.Remove(c.Ctx, &api.RemoveRequest{Id: 3})), protocol.NoLeader, "true")
	})
}

func TestAVoterIsNotRemovedIfTheOthersWouldHaveNoQuorum(t *testing.T) {
	fixtures.WithLeader1(t, 3, func(c *fixtures.Cluster) {
		expect.Success(c, expect.ErrOf(fixtures.ClusterServerOf(c, 1).Add(c.Ctx, fixtures.AbsentLearner(4))))
		c.Kill(3)
		expect.Outcome(c, expect.ErrOf(fixtures.ClusterServerOf(c, 1).Remove(c.Ctx, &api.RemoveRequest{Id: 2})),
			protocol.NoQuorum, "of the 2 remaining voters, these do not answer: 3. ")
		fixtures.ExpectMembers(c, 1, "1 voter, 2 voter, 3 voter, 4 learner")
	})
}

func TestAReplacedServerThatReturnsDoesNotPassForItsSuccessor(t *testing.T) {
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		leader, replaced := c.Leader(), c.Follower()
		c.Kill(replaced)
		c.Start(4)
		wanted := &api.JoinRequest{Id: uint32(replaced), Through: memhosts.Address(leader)}
		expect.Success(c, expect.ErrOf(fixtures.ClusterServerOf(c, 4).Join(c.Ctx, wanted)))
		c.Kill(4)
		c.Start(replaced)
		time.Sleep(5 * time.Second)
		for _, m := range c.Status(leader).Members {
			if want := m.ID != replaced; m.Heard != want {
				c.Errorf("server %d is heard: got %t, want %t", m.ID, m.Heard, want)
			}
		}
	})
}

func TestAddVoterReplacesOnlyAMemberThatIsSilent(t *testing.T) {
	for _, isLost := range []bool{true, false} {
		fixtures.WithLeader1(t, 3, func(c *fixtures.Cluster) {
			if c.Start(4); isLost {
				c.Kill(3)
			}
			self := raft.Member{ID: 3, Incarnation: 2}
			expect.Success(c, c.Services[4].Server().Join(c.Ctx, &raft.Identity{Cluster: memcluster.ID, Self: self}))
			err := c.Services[1].Server().AddVoter(c.Ctx, self, memhosts.PeerAddress(4))
			if got := members.Voter(new(c.Status(1)), 3) == self; got != isLost || (err == nil) != isLost {
				c.Errorf("got replaced %t and %v, want %t", got, err, isLost)
			}
		})
	}
}

func TestAddVoterKeepsASilentMemberIfTheNewOneIsDown(t *testing.T) {
	fixtures.WithLeader1(t, 3, func(c *fixtures.Cluster) {
		want := members.Voter(new(c.Status(1)), 3)
		c.Kill(3)
		err := c.Services[1].Server().AddVoter(c.Ctx, raft.Member{ID: 3, Incarnation: 2}, memhosts.PeerAddress(3))
		if got := members.Voter(new(c.Status(1)), 3); got != want || err == nil {
			c.Errorf("got %v and %v, want %v and an error", got, err, want)
		}
	})
}
