package members_test

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/members"
)

func TestALearnerIsGivenUpWhenItIsSilentButNotWhileItReceivesASnapshot(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var learners members.LearnerProgress
		status := server.Status{Members: []server.MemberStatus{{Learner: true, Heard: true}}}
		for range 100 { // a snapshot counts as no progress until it is complete
			if learners.Stalled(&status) {
				t.Fatal("a learner that answers was given up")
			}
			time.Sleep(members.LearnerTimeout / 10)
		}
		status.Members[0].Heard = false
		time.Sleep(members.LearnerTimeout)
		if !learners.Stalled(&status) {
			t.Error("a silent learner is not given up")
		}
	})
}

func TestARefusedChangeIsRetriedWhileItMayBecomePossible(t *testing.T) {
	const never = time.Minute
	voter, silentVoter := server.MemberStatus{Voter: true, Heard: true}, server.MemberStatus{Voter: true}
	learner, silentLearner := server.MemberStatus{Learner: true, Heard: true}, server.MemberStatus{Learner: true}
	for i, c := range []struct {
		reason   string
		members  []server.MemberStatus
		progress time.Duration // for how long the last member takes entries
		want     time.Duration
	}{
		{protocol.BadMembers, []server.MemberStatus{voter}, 0, 0},
		{protocol.ChangePending, []server.MemberStatus{silentVoter}, 0, never},
		{protocol.Busy, []server.MemberStatus{silentVoter}, 0, never},
		{protocol.NoQuorum, []server.MemberStatus{voter, silentVoter}, 0, time.Second},
		{protocol.NoQuorum, []server.MemberStatus{voter, silentLearner}, 0, never},
		{protocol.NotCaughtUp, []server.MemberStatus{silentLearner, learner}, 0, 30 * time.Second},
		{protocol.NotCaughtUp, []server.MemberStatus{voter, silentLearner}, 10 * time.Second, 40 * time.Second},
		{protocol.NotCaughtUp, []server.MemberStatus{silentLearner, voter}, 10 * time.Second, 30 * time.Second},
		{protocol.NotCaughtUp, []server.MemberStatus{silentVoter, learner}, 0, never},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			var change members.RefusedChange
			begun, refusal := time.Now(), apierror.New(c.reason, "refused")
			for time.Since(begun) < never && change.Check(refusal, &server.Status{Members: c.members}, c.members) == nil {
				if time.Sleep(time.Second / 2); time.Since(begun) <= c.progress {
					c.members[len(c.members)-1].Match++
				}
			}
			if got := time.Since(begun); got != c.want {
				t.Errorf("case %d: %s is final after %v, want %v", i, c.reason, got, c.want)
			}
		})
	}
}

func TestAVoterIsLostByItsRemovalDemotionOrReplacement(t *testing.T) {
	member := func(id raft.ID, incarnation uint32, votes bool) server.MemberStatus {
		return server.MemberStatus{Member: raft.Member{ID: id, Incarnation: incarnation}, Voter: votes}
	}
	now := []server.MemberStatus{member(1, 1, true), member(2, 1, false)}
	for wanted, want := range map[server.MemberStatus]bool{
		member(1, 1, true): false, member(1, 1, false): true, member(1, 2, true): true, member(2, 1, true): true,
	} {
		if got := members.RemovesVoter(now, []server.MemberStatus{wanted}); got != want {
			t.Errorf("only %+v remains: got %t", wanted, got)
		}
	}
}

func TestAChangeThatStallsDoesNotUndoAnotherThatHasSucceededMeanwhile(t *testing.T) {
	fixtures.WithLeader1(t, 3, func(c *fixtures.Cluster) {
		leader := fixtures.MembersOf(c.Services[1])
		learner := func(id raft.ID) members.MemberChange {
			return func(now []server.MemberStatus) ([]server.MemberStatus, error) {
				if slices.ContainsFunc(now, func(m server.MemberStatus) bool { return m.ID == id }) {
					return now, nil
				}
				return append(now, server.MemberStatus{Member: raft.Member{ID: id, Incarnation: 1}, Learner: true}), nil
			}
		}
		meanwhile := sync.OnceFunc(func() { expect.Success(c, expect.ErrOf(leader.ChangeMembers(c.Ctx, learner(4)))) })
		expect.Success(c, expect.ErrOf(leader.ChangeMembers(c.Ctx, func(now []server.MemberStatus) ([]server.MemberStatus, error) {
			meanwhile()
			return learner(5)(now)
		})))
		fixtures.ExpectMembers(c, 1, "1 voter, 2 voter, 3 voter, 4 learner, 5 learner")
	})
}

func TestALateRemovalLeavesTheNextMemberWithItsID(t *testing.T) {
	fixtures.WithLeader1(t, 3, func(c *fixtures.Cluster) {
		remove := func(id raft.ID, offset uint32) error {
			return expect.ErrOf(fixtures.ClusterServerOf(c, 1).Remove(c.Ctx,
				&api.RemoveRequest{Id: uint32(id), Incarnation: c.Status(id).Identity.Self.Incarnation + offset}))
		}
		expect.Outcome(c, remove(1, 1), protocol.NoSuchMember, "another server has ID 1")
		expect.Outcome(c, remove(3, 1), protocol.NoSuchMember, "another server has ID 3")
		fixtures.ExpectMembers(c, 1, "1 voter, 2 voter, 3 voter")
		expect.Success(c, remove(3, 0))
		fixtures.ExpectMembers(c, 1, "1 voter, 2 voter")
	})
}
