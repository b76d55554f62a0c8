package service

import (
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
)

func TestAnInvalidChangeOfMembersIsRefusedAndChangesNothing(t *testing.T) {
	WithCluster(t, 1, shortLog, func(c *VirtualCluster) {
		leader, address := clusterServerOf(c, 1), memhosts.PeerAddress(2)
		for _, r := range []*api.AddRequest{{Incarnation: 1, Address: address}, {Id: 2, Address: address}, {Id: 2, Incarnation: 1}} {
			expectOutcome(c, errOf(leader.Add(c.Ctx, r)), protocol.BadRequest, "a member needs an id, an incarnation and an address")
		}
		long := &api.AddRequest{Id: 2, Incarnation: 1, Address: strings.Repeat("a", 1025)}
		expectOutcome(c, errOf(leader.Add(c.Ctx, long)), protocol.ValueTooLong, "more than 1,024 bytes")
		expectOutcome(c, errOf(leader.Promote(c.Ctx, &api.PromoteRequest{Id: 2})), protocol.NoSuchMember, "the cluster has no server 2")
		expectOutcome(c, errOf(leader.Remove(c.Ctx, &api.RemoveRequest{Id: 1})), protocol.BadMembers, "server 1 leads, and hears from no voter")
		expectMembers(c, 1, "1 voter")
	})
}

func TestAChangeThatWasMadeAlreadySucceedsAtOnce(t *testing.T) {
	WithCluster(t, 1, shortLog, func(c *VirtualCluster) {
		leader := clusterServerOf(c, 1)
		expectDuration(c, pollInterval, func() { mustSucceed(c, errOf(leader.Add(c.Ctx, absentLearner(2)))) })
		expectDuration(c, 0, func() {
			added, err := leader.Add(c.Ctx, absentLearner(2))
			if m := added.GetMembers(); err != nil || added.GetCluster() != memcluster.ID || len(m) != 2 || m[1].GetAddress() != memhosts.PeerAddress(2) {
				c.Errorf("%v, %v", added, err)
			}
			mustSucceed(c, errOf(leader.Add(c.Ctx, &api.AddRequest{Id: 1, Incarnation: 101, Address: memhosts.PeerAddress(1)})))
			mustSucceed(c, errOf(leader.Promote(c.Ctx, &api.PromoteRequest{Id: 1})))
			mustSucceed(c, errOf(leader.Remove(c.Ctx, &api.RemoveRequest{Id: 3})))
		})
		expectMembers(c, 1, "1 voter, 2 learner")
	})
}

func TestALeaderWithoutAMajorityDoesNotSayThatAChangeWasMadeAlready(t *testing.T) {
	WithCluster(t, 2, shortLog, func(c *VirtualCluster) {
		leader := clusterServerOf(c, c.Leader())
		c.Kill(c.Follower())
		if _, err := leader.Remove(c.Ctx, &api.RemoveRequest{Id: 3}); err == nil {
			c.Error("server 3 is said to be no member, though a later leader may have added it")
		}
	})
}

func TestALeaderWithoutAMajorityDoesNotSayThatItLeadsAlready(t *testing.T) {
	withLeader1(t, 2, func(c *VirtualCluster) {
		c.Cut(1, 2)
		if _, err := clusterServerOf(c, 1).Transfer(c.Ctx, &api.TransferRequest{To: 1}); err == nil {
			c.Error("server 1 is said to lead, though it may have a successor")
		}
	})
}

func TestAFollowerThatIsCutOffDoesNotSayThatItsLeaderLeadsAlready(t *testing.T) {
	withLeader1(t, 3, func(c *VirtualCluster) {
		c.Isolate(3)
		expectTransfer(c, 1, 2, 2)
		if _, err := clusterServerOf(c, 3).Transfer(c.Ctx, &api.TransferRequest{To: 1}); err == nil {
			c.Error("server 1 is said to lead, though server 2 does")
		}
	})
}

func TestAnAdditionExcludesAnotherOfItsIDAndEndsWithARemoval(t *testing.T) {
	WithCluster(t, 1, shortLog, func(c *VirtualCluster) {
		leader, asVoter := clusterServerOf(c, 1), absentLearner(2)
		asVoter.Voter = true
		first := inBackground(func() error { return errOf(leader.Add(c.Ctx, asVoter)) })
		time.Sleep(110 * time.Millisecond)
		expectOutcome(c, errOf(leader.Add(c.Ctx, absentLearner(2))), protocol.ChangePending, "another request is adding server 2")
		mustSucceed(c, errOf(leader.Remove(c.Ctx, &api.RemoveRequest{Id: 2})))
		expectOutcome(c, <-first, protocol.NoSuchMember, "another request has removed server 2 again")
		mustSucceed(c, errOf(leader.Add(c.Ctx, absentLearner(2))))
	})
}

func TestAMemberIsReplacedOnlyAfterASecondOfSilence(t *testing.T) {
	WithCluster(t, 1, shortLog, func(c *VirtualCluster) {
		leader, replacement := clusterServerOf(c, 1), absentLearner(2)
		mustSucceed(c, errOf(leader.Add(c.Ctx, replacement)))
		replacement.Incarnation++
		expectDuration(c, time.Second+pollInterval, func() { mustSucceed(c, errOf(leader.Add(c.Ctx, replacement))) })
		expectDuration(c, 2*time.Second, func() {
			expectOutcome(c, errOf(leader.Add(c.Ctx, absentLearner(1))), protocol.BadMembers, "another server has ID 1, and answers")
		})
		if m := c.Status(1).Members; len(m) != 2 || m[0].Incarnation != 101 || m[1].Incarnation != 2 {
			c.Errorf("the members are %+v", m)
		}
	})
}

func TestAClusterHasAtMostTheMaximumOfMembers(t *testing.T) {
	WithCluster(t, 1, shortLog, func(c *VirtualCluster) {
		for id := raft.ID(2); id <= raft.MaxMembers; id++ {
			mustSucceed(c, errOf(clusterServerOf(c, 1).Add(c.Ctx, absentLearner(id))))
		}
		expectOutcome(c, errOf(clusterServerOf(c, 1).Add(c.Ctx, absentLearner(raft.MaxMembers+1))), protocol.TooManyMembers, "16 members, which is the maximum")
	})
}

func TestAMemberOfAFullClusterIsReplacedInTwoChanges(t *testing.T) {
	WithCluster(t, 1, shortLog, func(c *VirtualCluster) {
		leader, replacement := clusterServerOf(c, 1), absentLearner(5)
		for id := raft.ID(2); id <= raft.MaxMembers; id++ {
			mustSucceed(c, errOf(leader.Add(c.Ctx, absentLearner(id))))
		}
		replacement.Incarnation++
		mustSucceed(c, errOf(leader.Add(c.Ctx, replacement)))
		if m := c.Status(1).Members; len(m) != raft.MaxMembers || m[4].Member != (raft.Member{ID: 5, Incarnation: 2}) {
			c.Errorf("the members are %+v", m)
		}
	})
}

func TestOnlyALeaderChangesMembers(t *testing.T) {
	withLeader1(t, 2, func(c *VirtualCluster) {
		follower := clusterServerOf(c, 2)
		expectRefusals := func(reason, message string) {
			expectDuration(c, 0, func() {
				expectOutcome(c, errOf(follower.Add(c.Ctx, absentLearner(1))), reason, message)
				expectOutcome(c, errOf(follower.Promote(c.Ctx, &api.PromoteRequest{Id: 2})), reason, message)
				expectOutcome(c, errOf(follower.Remove(c.Ctx, &api.RemoveRequest{Id: 2})), reason, message)
				expectOutcome(c, errOf(follower.Transfer(c.Ctx, &api.TransferRequest{})), reason, message)
				expectOutcome(c, errOf(follower.FinalizeUpgrade(c.Ctx, nil)), reason, "")
			})
		}
		expectRefusals(protocol.NotLeader, "server 1 leads")
		c.Kill(1)
		time.Sleep(2 * time.Second)
		expectRefusals(protocol.NoLeader, "no leader is known")
		stopServer(c, 2)
		expectRefusals(protocol.Stopped, "")
	})
}

func TestALeaderIsRemovedByItsSuccessorAndANewVoterTakesItsPlace(t *testing.T) {
	withLeader1(t, 2, func(c *VirtualCluster) {
		expectOutcome(c, errOf(clusterServerOf(c, 1).Remove(c.Ctx, &api.RemoveRequest{Id: 1})), protocol.NotLeader, "server 2 leads")
		expectDuration(c, 500*time.Millisecond+pollInterval, func() { // first the leader finds out which voters answer
			mustSucceed(c, errOf(clusterServerOf(c, 2).Remove(c.Ctx, &api.RemoveRequest{Id: 1})))
		})
		expectMembers(c, 2, "2 voter")
		c.Start(3)
		mustSucceed(c, errOf(clusterServerOf(c, 3).Join(c.Ctx, &api.JoinRequest{Id: 3, Through: memhosts.Address(2)})))
		expectMembers(c, 2, "3 voter, 2 voter")
	})
}

func TestALearnerIsPromotedAndLeadsOnlyThen(t *testing.T) {
	WithCluster(t, 1, shortLog, func(c *VirtualCluster) {
		c.Start(2)
		mustSucceed(c, errOf(clusterServerOf(c, 2).Join(c.Ctx, &api.JoinRequest{Id: 2, Through: memhosts.Address(1), Learner: true})))
		expectMembers(c, 1, "1 voter, 2 learner")
		for _, to := range []uint32{0, 2, 3} {
			expectOutcome(c, errOf(clusterServerOf(c, 1).Transfer(c.Ctx, &api.TransferRequest{To: to})), protocol.NoSuchMember, "there is no such voter")
		}
		mustSucceed(c, errOf(clusterServerOf(c, 1).Promote(c.Ctx, &api.PromoteRequest{Id: 2})))
		expectMembers(c, 1, "1 voter, 2 voter")
		mustSucceed(c, errOf(clusterServerOf(c, 1).Transfer(c.Ctx, &api.TransferRequest{To: 2})))
	})
}

func TestAChangeThatIsNotCommittedHasAnUnknownOutcome(t *testing.T) {
	withLeader1(t, 2, func(c *VirtualCluster) {
		leader := clusterServerOf(c, 1)
		mustSucceed(c, errOf(leader.Add(c.Ctx, absentLearner(3))))
		c.Cut(1, 2)
		for _, id := range []uint32{3, 1} {
			expectOutcome(c, errOf(leader.Remove(withTimeout(c, 110*time.Millisecond), &api.RemoveRequest{Id: id})), protocol.OutcomeUnknown, "deadline exceeded")
		}
	})
}

func TestAnErrorSaysWhetherTheChangeHasBegun(t *testing.T) {
	withLeader1(t, 2, func(c *VirtualCluster) {
		leader, asVoter := clusterServerOf(c, 1), absentLearner(3)
		asVoter.Voter = true
		expect := func(err error, reason, begun string) {
			if got, details := errorinfo.Reason(err); got != reason || details[protocol.Begun] != begun {
				c.Errorf("got %s %v (%v), want %s and begun %q", got, details, err, reason, begun)
			}
		}
		for range 2 { // the repetition finds the learner
			expect(errOf(leader.Add(c.Ctx, asVoter)), protocol.NotCaughtUp, "true")
		}
		expect(errOf(leader.Promote(c.Ctx, &api.PromoteRequest{Id: 3})), protocol.NotCaughtUp, "")
		c.Cut(1, 2)
		expect(errOf(leader.Remove(c.Ctx, &api.RemoveRequest{Id: 3})), protocol.NoLeader, "true")
	})
}

func TestAVoterIsNotRemovedIfTheOthersWouldHaveNoQuorum(t *testing.T) {
	withLeader1(t, 3, func(c *VirtualCluster) {
		mustSucceed(c, errOf(clusterServerOf(c, 1).Add(c.Ctx, absentLearner(4))))
		c.Kill(3)
		expectOutcome(c, errOf(clusterServerOf(c, 1).Remove(c.Ctx, &api.RemoveRequest{Id: 2})), protocol.NoQuorum, "of the 2 remaining voters, these do not answer: 3. ")
		expectMembers(c, 1, "1 voter, 2 voter, 3 voter, 4 learner")
	})
}

// absentLearner returns the request to add a server as a learner. None runs with its incarnation.
func absentLearner(id raft.ID) *api.AddRequest {
	return &api.AddRequest{Id: uint32(id), Incarnation: 1, Address: memhosts.PeerAddress(id)}
}

func TestAReplacedServerThatReturnsDoesNotPassForItsSuccessor(t *testing.T) {
	WithCluster(t, 3, nil, func(c *VirtualCluster) {
		leader, replaced := c.Leader(), c.Follower()
		c.Kill(replaced)
		c.Start(4)
		wanted := &api.JoinRequest{Id: uint32(replaced), Through: memhosts.Address(leader)}
		mustSucceed(c, errOf(clusterServerOf(c, 4).Join(c.Ctx, wanted)))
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
