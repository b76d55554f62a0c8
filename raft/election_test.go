package raft_test

import (
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// §3.4
func TestAServerWithoutALeaderBecomesOneByAMajorityOfVotes(t *testing.T) {
	tc := newTestCluster(t, 3)
	tc.run(timeout)
	tc.check(tc.server(1).node().Role() == raft.Leader, "server 1 should lead")
	for _, s := range tc.servers {
		tc.check(s.node().Leader() == memberOf(1) && s.node().Term() == 1, "all should follow server 1 in term 1")
	}
}

// §3.4
func TestAServerVotesOnceATerm(t *testing.T) {
	tc := newTestCluster(t, 3)
	tc.now += timeout + 1 // a server grants no vote for one election timeout after it starts
	s := tc.server(3)
	s.receive(raft.Message{Kind: raft.Vote, From: memberOf(1), Term: 5})
	tc.check(!s.reply(raft.VoteReply).Reject, "the first candidate should get the vote")
	s.receive(raft.Message{Kind: raft.Vote, From: memberOf(2), Term: 5})
	tc.check(s.reply(raft.VoteReply).Reject, "the second candidate should not")
	s.receive(raft.Message{Kind: raft.Vote, From: memberOf(1), Term: 5})
	tc.check(!s.reply(raft.VoteReply).Reject, "the first one should get it again when it asks again")
}

// §3.4, §3.8
func TestAVoteIsSentOnlyWhenItIsDurable(t *testing.T) {
	tc := newTestCluster(t, 3)
	tc.now += timeout + 1
	s := tc.server(3)
	s.slow = true
	s.receive(raft.Message{Kind: raft.Vote, From: memberOf(1), Term: 5})
	s.expectNone(raft.VoteReply)
	s.restart()
	tc.now += timeout + 1
	s.receive(raft.Message{Kind: raft.Vote, From: memberOf(2), Term: 5})
	s.expectNone(raft.VoteReply)
	s.persist()
	tc.check(!s.reply(raft.VoteReply).Reject, "the vote that was lost before it was told should be free")
	s.restart()
	tc.now += timeout + 1
	s.receive(raft.Message{Kind: raft.Vote, From: memberOf(1), Term: 5})
	tc.check(s.reply(raft.VoteReply).Reject, "a vote that was told should be remembered")
}

// slowCandidate returns server 1 of three, a candidate whose term and vote are not
// durable yet.
func slowCandidate(t *testing.T) (*testCluster, *server) {
	t.Helper()
	tc := newTestCluster(t, 3)
	s := tc.server(1)
	s.slow = true
	tc.advance(timeout)
	tc.deliver(kind(raft.PreVote))
	tc.deliver(kind(raft.PreVoteReply))
	tc.check(s.node().Role() == raft.Candidate, "server 1 should campaign")
	return tc, s
}

// §3.4, §10.2.1
func TestACandidateCountsItsOwnVoteOnlyWhenItIsDurable(t *testing.T) {
	tc, s := slowCandidate(t)
	s.expectNone(raft.Vote)
	s.receive(raft.Message{Kind: raft.VoteReply, From: memberOf(2), Term: 1})
	tc.check(s.node().Role() == raft.Candidate, "one other vote should not be enough before its own is durable")
	s.persist()
	tc.check(s.node().Role() == raft.Leader, "with its own it should be")
}

// §3.6.1
func TestAServerDeniesItsVoteToACandidateWithAnOlderLog(t *testing.T) {
	for _, c := range []struct {
		name     string
		index    raft.Index
		term     raft.Term
		upToDate bool
	}{
		{"an earlier last term, though a longer log", 9, 2, false},
		{"the same last term and a shorter log", 2, 3, false},
		{"the same log", 3, 3, true},
		{"the same last term and a longer log", 4, 3, true},
		{"a later last term, though a shorter log", 1, 4, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			tc := newTestCluster(t, 3)
			s := tc.server(3)
			s.receiveAppend(2, 3, 0, 0, 0, commands(1, 3, "a", "b", "c")...)
			tc.now += timeout + 1
			s.receive(raft.Message{Kind: raft.PreVote, From: memberOf(1), Term: 7, Index: c.index, LogTerm: c.term})
			tc.check(s.reply(raft.PreVoteReply).Reject != c.upToDate, "pre-vote")
			s.receive(raft.Message{Kind: raft.Vote, From: memberOf(1), Term: 7, Index: c.index, LogTerm: c.term})
			tc.check(s.reply(raft.VoteReply).Reject != c.upToDate, "vote")
		})
	}
}

// §9.6
func TestAPreVoteComesBeforeAnElectionAndRaisesNoTerm(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(1)
	tc.advance(timeout)
	tc.check(s.node().Role() == raft.PreCandidate && s.node().Term() == 0, "server 1 should ask first")
	tc.deliver(kind(raft.PreVote))
	for _, other := range tc.servers[1:] {
		tc.check(other.node().Term() == 0 && other.node().Vote() == (raft.Member{}), "a pre-vote should change neither term nor vote")
	}
}

// §9.6
func TestAServerThatWasCutOffComesBackWithoutRaisingTheTerm(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	tc.runWhere(10*timeout, cutOff(3))
	tc.check(tc.server(3).node().Term() == 1, "the server alone should still be in term 1")
	tc.run(timeout)
	tc.check(leader.node().Role() == raft.Leader && leader.node().Term() == 1, "the leader should not be deposed")
	tc.check(tc.server(3).node().Leader() == memberOf(1), "the server should follow again")
}

// §9.6
func TestAPreVoteThatWasGrantedForAnEarlierTermCountsForNothing(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(1)
	tc.advance(timeout)
	tc.deliver(kind(raft.PreVote))
	late := tc.take(kind(raft.PreVoteReply))
	tc.deliverPacket(late[0])
	tc.check(s.node().Role() == raft.Candidate && s.node().Term() == 1, "one pre-vote should be enough")
	tc.inFlight = nil
	for s.node().Role() != raft.PreCandidate {
		tc.advance(millisecond)
		tc.inFlight = nil
	}
	tc.deliverPacket(late[1])
	tc.check(s.node().Term() == 1, "a pre-vote for term 1 should not count for term 2")
}

// §9.6
func TestADeniedPreVoteOfTermZeroDoesNotStopTheNode(t *testing.T) {
	tc := newTestCluster(t, 3)
	tc.advance(timeout - millisecond)
	tc.server(2).restart() // The restart begins a new wait before the server votes. The server is still in term 0.
	tc.run(2 * timeout)
	for _, s := range tc.servers {
		tc.check(s.node().Stopped() == raft.OK, "server %d has stopped", s.member.ID)
	}
}

// §4.2.3
func TestAServerThatHearsFromALeaderDeniesItsVote(t *testing.T) {
	tc := newTestCluster(t, 3)
	tc.elect(1)
	s := tc.server(3)
	tc.inFlight = nil
	s.receive(raft.Message{Kind: raft.PreVote, From: memberOf(2), Term: 9, Index: 9, LogTerm: 8})
	tc.check(s.reply(raft.PreVoteReply).Reject, "no pre-vote")
	s.receive(raft.Message{Kind: raft.Vote, From: memberOf(2), Term: 9, Index: 9, LogTerm: 8})
	s.expectNone(raft.VoteReply)
	tc.check(s.node().Term() == 1, "the term should stay")
	tc.server(1).receive(raft.Message{Kind: raft.Vote, From: memberOf(2), Term: 9, Index: 9, LogTerm: 8})
	tc.check(tc.server(1).node().Role() == raft.Leader, "the leader itself should not listen either")
	tc.now += stickiness
	s.receive(raft.Message{Kind: raft.PreVote, From: memberOf(2), Term: 9, Index: 9, LogTerm: 8})
	tc.check(!s.reply(raft.PreVoteReply).Reject, "once the leader has been silent, a pre-vote")
	s.receive(raft.Message{Kind: raft.Vote, From: memberOf(2), Term: 9, Index: 9, LogTerm: 8})
	tc.check(!s.reply(raft.VoteReply).Reject, "and a vote")
}

// §6.4.1: the server may have forgotten that it supported a lease.
func TestARestartedServerGrantsNoVoteForOneElectionTimeout(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	for _, c := range []struct {
		after   raft.Instant
		granted bool
	}{{0, false}, {timeout - 1, false}, {timeout, true}} {
		tc.now += 10 * timeout
		s.restart()
		tc.now += c.after
		s.receive(raft.Message{Kind: raft.PreVote, From: memberOf(2), Term: 9, Index: 9, LogTerm: 8})
		tc.check(s.reply(raft.PreVoteReply).Reject != c.granted, "pre-vote %d ns after the start", c.after)
		s.receive(raft.Message{Kind: raft.Vote, From: memberOf(2), Term: 9, Index: 9, LogTerm: 8})
		tc.check(len(s.replies(raft.VoteReply)) > 0 == c.granted, "vote %d ns after the start", c.after)
	}
}

// §4.1
func TestAVoteForAServerOutsideTheConfigurationIsLegalAndSurvivesARestart(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	tc.now += timeout
	stranger := raft.Member{ID: 99, Incarnation: 7}
	s.receive(raft.Message{Kind: raft.Vote, From: stranger, Term: 5})
	tc.check(!s.reply(raft.VoteReply).Reject, "the stranger should get the vote")
	s.restart()
	tc.check(s.node().Vote() == stranger && s.node().Term() == 5, "the vote should be remembered")
	tc.now += timeout
	s.receive(raft.Message{Kind: raft.Vote, From: memberOf(1), Term: 5})
	tc.check(s.reply(raft.VoteReply).Reject, "no other candidate should get it")
}

// §6.2
func TestALeaderThatHearsFromNoQuorumStepsDown(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	tc.runWhere(timeout+2*heartbeat, cutOff(1))
	tc.check(leader.node().Role() != raft.Leader && leader.node().Term() == 1, "server 1 should have stepped down in its term")
}

// §3.3
func TestALeaderThatHearsOfAHigherTermStepsDown(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.receive(raft.Message{Kind: raft.AppendReply, Reject: true, From: memberOf(2), Term: 4})
	tc.check(leader.node().Role() == raft.Follower && leader.node().Term() == 4, "server 1 should follow in term 4")
}

// §3.6.3, Election Safety
func TestADeposedLeaderLearnsTheNewTermAndFollows(t *testing.T) {
	tc := newTestCluster(t, 3)
	old := tc.elect(1)
	tc.runWhere(3*timeout, cutOff(1)) // The old leader does not know that it has been replaced.
	tc.inFlight = nil
	for _, claim := range []raft.MessageKind{raft.Append, raft.Heartbeat} {
		voter := tc.server(3)
		voter.receive(raft.Message{Kind: claim, From: memberOf(1), Term: 1})
		answers := tc.take(func(p *packet) bool { return p.From.ID == 3 && p.To.ID == 1 })
		tc.check(len(answers) == 1 && answers[0].Term == voter.node().Term(), "%v should be answered with term %d", claim, voter.node().Term())
		tc.deliverPacket(answers[0])
		tc.check(old.node().Role() == raft.Follower && old.node().Term() == voter.node().Term(), "server 1 should follow in the new term")
	}
}

func TestAServerWhoseCampaignFailsTriesAgainAfterARandomTime(t *testing.T) {
	for _, jitter := range []raft.Duration{0, 40 * millisecond, timeout - 1} {
		tc := newTestCluster(t, 3)
		s := tc.server(1)
		s.jitter = jitter
		s.restart()
		tc.advance(timeout + jitter) // it campaigns, and its requests are lost
		wait := s.driver.Deadline() - tc.now
		tc.check(wait == raft.Instant(timeout+jitter), "server 1 should try again after %d and not after %d", timeout+jitter, wait)
	}
}

func TestASecondLeaderInATermIsRefusedAndTheServerStops(t *testing.T) {
	tc := newTestCluster(t, 3)
	tc.elect(1)
	s := tc.server(3)
	before := s.Pending()
	refusal := s.receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(2), Term: 1})
	tc.check(refusal.Code == raft.Diverged && s.node().Role() == raft.Stopped, "got %v", refusal)
	tc.check(len(before) == len(s.Pending()), "nothing should be written")
	refusal = s.receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(1), Term: 1})
	tc.check(refusal.Code == raft.HasStopped, "got %v", refusal)
}

// A message from another cluster must have no effect, however high its term is.
func TestMessagesOfAnotherClusterOrIncarnationAreRefusedWithoutRaisingTheTerm(t *testing.T) {
	tc := newTestCluster(t, 3)
	tc.elect(1)
	s := tc.server(3)
	for _, c := range []struct {
		name string
		m    raft.Message
		code raft.Code
	}{
		{"another cluster", raft.Message{Kind: raft.Heartbeat, From: memberOf(1), Term: 9, Cluster: clusterID + 1}, raft.WrongCluster},
		{"to another server", raft.Message{Kind: raft.Heartbeat, From: memberOf(1), Term: 9, To: memberOf(2)}, raft.WrongMember},
		{"to an earlier life", raft.Message{Kind: raft.Heartbeat, From: memberOf(1), Term: 9, To: raft.Member{ID: 3}}, raft.WrongMember},
		{"from another life of its own", raft.Message{Kind: raft.Heartbeat, From: raft.Member{ID: 3, Incarnation: 9}, Term: 9}, raft.WrongMember},
	} {
		refusal := s.receive(c.m)
		tc.check(refusal.Code == c.code, "%s: got %v, want %v", c.name, refusal.Code, c.code)
		tc.check(s.node().Term() == 1 && s.node().Role() == raft.Follower, "%s: the term should stay", c.name)
	}
}

// A server with an old configuration may know only an earlier incarnation of its leader. It must follow the new
// incarnation anyway, or it would never receive the configuration that names that incarnation (§4.1).
func TestAServerFollowsALeaderWhoseIncarnationItDoesNotKnow(t *testing.T) {
	tc := newTestCluster(t, 3)
	tc.elect(1)
	s := tc.server(3)
	second := raft.Member{ID: 2, Incarnation: 2}
	refusal := s.receive(raft.Message{Kind: raft.Heartbeat, From: second, Term: 9})
	tc.check(refusal.Code == raft.OK, "got %v", refusal.Code)
	tc.check(s.node().Term() == 9 && s.node().Leader() == second, "it should follow the new incarnation")
}

// A node without room for a no-op could commit nothing as a leader.
func TestAServerThatCouldNotLeadDoesNotCampaign(t *testing.T) {
	for name, hinder := range map[string]func(*server){
		"full":    func(s *server) { s.full = true },
		"damaged": func(s *server) { s.damaged = 1 },
	} {
		t.Run(name, func(t *testing.T) {
			tc := newTestCluster(t, 3)
			hinder(tc.server(1))
			tc.advance(timeout)
			tc.server(1).expectNone(raft.PreVote)
			tc.run(timeout)
			tc.check(tc.server(2).node().Role() == raft.Leader, "server 2 should lead")
		})
	}
}

// §3.8: a leader sends entries before they are durable, so its term must be durable first. In this test, votes arrive
// that no server can have given yet, but the candidate cannot know that.
func TestACandidateLeadsOnlyWhenItsTermIsDurable(t *testing.T) {
	tc, s := slowCandidate(t)
	for _, id := range []raft.ID{2, 3} {
		s.receive(raft.Message{Kind: raft.VoteReply, From: memberOf(id), Term: 1})
	}
	tc.check(s.node().Role() == raft.Candidate, "the votes of both others should wait for its term")
	s.expectNone(raft.Append)
	s.persist()
	tc.check(s.node().Role() == raft.Leader, "then they should count")
}

// This happens if all servers seed their random number generators alike (§3.4).
func TestServersThatAlwaysDrawTheSameJitterElectALeaderInTheEnd(t *testing.T) {
	tc := newTestCluster(t, 5)
	for _, s := range tc.servers {
		s.jitter = timeout / 3
		s.restart()
	}
	for range 100 * timeout / millisecond { // every message takes a millisecond
		sent := tc.inFlight
		tc.inFlight = nil
		for _, p := range sent {
			tc.deliverPacket(p)
		}
		tc.advance(millisecond)
	}
	for _, s := range tc.servers {
		tc.check(s.node().Leader() != (raft.Member{}), "server %d should know a leader", s.member.ID)
	}
}
