package raft_test

import (
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// These tests are about what a node keeps, and may do, after its role or its leader has changed.

// field is the value of a node's field with the given number.
func field(n *raft.Node, number int) uint64 {
	f := fieldsOf(n)
	return f.values[slices.Index(f.fields, number<<16)]
}

func TestALeaderThatStepsDownInItsTermServesNoRead(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.elect(1)
	point := s.read(raft.Linearizable)
	tc.advance(timeout)
	tc.check(s.node().Term() == 1 && s.driver.Resolve(&point) == raft.ReadLost, "its own read is not lost")
	from(s, raft.Message{Kind: raft.ReadIndex, Term: 1, Round: 7})
	reply := s.reply(raft.ReadIndexReply)
	tc.check(reply.Reject && reply.Round == 7, "a follower's read gets %s", reply)
}

// The explorer tells states apart by their fields.
func TestADeposedLeaderShowsNothingOfItsLeadership(t *testing.T) {
	const termStart, transferDeadline, transferTarget = 22, 53, 115
	tc := newTestCluster(t, 3)
	s := tc.elect(1)
	s.driver.Transfer(memberOf(2))
	from(s, raft.Message{Kind: raft.Heartbeat, Term: 2})
	n := s.node()
	got := [4]uint64{field(n, termStart), field(n, transferDeadline), field(n, transferTarget), uint64(n.Match(1))}
	tc.check(got == [4]uint64{1: 1<<64 - 1}, "got %v", got)
}

func TestAFollowerAsksItsNewLeaderForAReadAtOnce(t *testing.T) {
	s := inRole(t, raft.Follower)
	s.read(raft.Linearizable)
	s.reply(raft.ReadIndex)
	from(s, raft.Message{Kind: raft.Heartbeat, Term: 6})
	s.read(raft.Linearizable)
	s.tc.check(s.reply(raft.ReadIndex).To.ID == 3, "it asks the old leader")
}

func TestTheFirstReadOfATermWaitsForNoRoundOfAnEarlierTerm(t *testing.T) {
	tc := newTestCluster(t, 3)
	tc.elect(1)
	tc.advance(timeout)
	leader := tc.lead()
	point := leader.read(raft.Linearizable)
	tc.deliverAll()
	tc.check(leader.driver.Resolve(&point) == raft.ReadReady, "the read waits")
}

func TestALeaderWhoseRemovalIsCommittedTakesNoProposalAndNoChange(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader, others := tc.elect(1), membersOf([]raft.ID{2, 3})
	leader.change(others)
	tc.deliverWhere(func(p *packet) bool { return p.Kind != raft.Heartbeat })
	_, _, proposal := leader.tryPropose("a")
	_, change := leader.driver.Change(&others)
	tc.check(proposal.Code == raft.Transferring && change.Code == raft.Transferring, "got %v and %v", proposal, change)
}

func TestARemovedLearnerLearnsThatItsRemovalIsCommitted(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader, learner := tc.elect(1), tc.join(4)
	leader.change(membersOf([]raft.ID{1, 2, 3}, 4))
	tc.run(2 * heartbeat)
	joint := leader.change(membersOf([]raft.ID{1, 2}))
	tc.deliverAll()
	tc.check(learner.node().Commit() == joint, "its removal is entry %d", joint)
}

func TestNoChangeBeginsWhileACommittedJointConfigurationWaitsForRoom(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader, two := tc.elect(1), configurationOf(2)
	joint := leader.change(two)
	leader.full = true
	tc.deliverAll()
	_, refusal := leader.driver.Change(&two)
	tc.check(leader.node().Commit() == joint && refusal.Code == raft.ChangePending, "got %v", refusal)
	tc.check(leader.driver.WantsSnapshot(), "it asks for no snapshot")
	b := leader.bare()
	b.Step(tc.now, &raft.Input{Kind: raft.Persisted}, &b.out)
	tc.check(!b.out.WantSnapshot, "it asks again though nothing more is committed")
}

func TestAServerThatIsNotAVoterNeverCampaigns(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.join(4)
	s.receiveAppend(1, 1, 0, 0, 0, commands(1, 1, "a")...)
	tc.now += 3 * timeout
	b := s.bare()
	b.step(raft.Input{Kind: raft.Tick})
	tc.check(b.Role() == raft.Follower, "it campaigns after a tick")
	compacted := raft.Message{Kind: raft.FetchEntryReply, Cluster: clusterID, From: memberOf(2), To: s.member, Term: 1, Index: 1, Reject: true}
	b.Step(tc.now, &raft.Input{Kind: raft.Receive, Message: compacted, Room: raft.Room{Entries: 9, Damaged: 1}}, &b.out)
	tc.check(b.Role() == raft.Follower, "it campaigns for a compacted entry")
}

func TestARestartedServerCampaignsUnlessAWriteHasBeenPendingForAnElectionTimeout(t *testing.T) {
	for wait, want := range map[raft.Instant]raft.Role{timeout - 1: raft.Candidate, timeout: raft.Follower} {
		tc := newTestCluster(t, 3)
		s := tc.server(1)
		s.slow = true
		from(s, raft.Message{Kind: raft.Heartbeat, Term: 1})
		tc.start(s)
		tc.now += wait
		from(s, raft.Message{Kind: raft.TimeoutNow, Term: 1})
		tc.check(s.node().Role() == want, "after %d ns it should be %s", wait, want)
	}
}

func TestAStoppedServerHasNoDeadline(t *testing.T) {
	s := inRole(t, raft.Stopped)
	s.tc.check(s.driver.Deadline() == 1<<64-1, "its deadline is %d", s.driver.Deadline())
}

func TestADiskThatCompletesSomeOfItsWritesIsNotStalled(t *testing.T) {
	s := inRole(t, raft.Follower)
	s.slow = true
	for _, term := range []raft.Term{6, 7} {
		from(s, raft.Message{Kind: raft.Heartbeat, Term: term})
	}
	s.tc.now += timeout - 1
	s.Complete(s.Pending()[0])
	s.driver.Wake()
	s.tc.now++
	from(s, raft.Message{Kind: raft.TimeoutNow, Term: 7})
	s.tc.check(s.node().Term() == 8, "it does not campaign")
}

func TestACandidateGetsAWholeTimeoutHoweverLongItsPreVoteTook(t *testing.T) {
	s := inRole(t, raft.PreCandidate)
	s.tc.now += timeout / 2
	from(s, raft.Message{Kind: raft.PreVoteReply, Term: 6})
	s.tc.check(s.node().Term() == 6 && s.driver.Deadline() == s.tc.now+timeout, "its deadline is in %d ns", s.driver.Deadline()-s.tc.now)
}

func TestAFollowerKeepsItsRandomTimeoutUnderANewLeader(t *testing.T) {
	s := inRole(t, raft.Follower)
	s.driver.Start(&s.tc.settings, &countingClock{server: s}, s, s)
	from(s, raft.Message{Kind: raft.Heartbeat, Term: 6})
	s.tc.check(s.driver.Deadline() == s.tc.now+timeout+1, "its deadline is in %d ns", s.driver.Deadline()-s.tc.now)
}

func TestARefusedReadHasNoPoint(t *testing.T) {
	s := inRole(t, raft.Follower)
	point, refusal := s.driver.Read(raft.Lease)
	s.tc.check(refusal.Code == raft.NotLeader && point == raft.ReadPoint{}, "got %+v, %v", point, refusal)
}

func TestALeaderDoesNotCountOnAVoterThatAnsweredItOnlyInAnEarlierTerm(t *testing.T) {
	tc := newTestCluster(t, 3)
	tc.elect(1)
	tc.advance(timeout)
	leader, two := tc.lead(), membersOf([]raft.ID{1, 3})
	tc.deliverWhere(cutOff(3))
	_, refusal := leader.driver.Change(&two)
	tc.check(refusal.Code == raft.NoQuorum, "got %v", refusal)
}

func TestTheSnapshotThatADeposedLeaderWasSendingMayBeReplaced(t *testing.T) {
	tc, s := withLaggingFollower(t)
	index, _ := s.propose("more")
	tc.deliverWhere(cutOff(3))
	from(s, raft.Message{Kind: raft.Heartbeat, Term: 2})
	s.snapshotAt(index)
}

func TestACandidateShowsNoReadRequestOfItsTimeAsAFollower(t *testing.T) {
	const inFlight = 104
	s := inRole(t, raft.Follower)
	s.read(raft.Linearizable)
	s.tc.check(field(s.node(), inFlight) == 1, "the follower has no request in flight")
	s.receive(raft.Message{Kind: raft.TimeoutNow, From: s.node().Leader(), Term: s.node().Term()})
	s.tc.check(s.node().Role() == raft.Candidate && field(s.node(), inFlight) == 0, "the request is still in flight")
}

func TestAStartedServerShowsNoTransferAndNoUnansweredReadRequest(t *testing.T) {
	const request, answered, transferDeadline = 41, 42, 53
	tc := newTestCluster(t, 3)
	n := tc.server(1).node()
	got := [2]uint64{field(n, request) - field(n, answered), field(n, transferDeadline)}
	tc.check(got == [2]uint64{1: 1<<64 - 1}, "got %v", got)
}

func TestASnapshotOfADeposedLeaderChangesNothingAboutItsPeers(t *testing.T) {
	const firstOfAPeer = 192
	tc, s := withLaggingFollower(t)
	index, _ := s.propose("more")
	tc.deliverWhere(cutOff(3))
	from(s, raft.Message{Kind: raft.Heartbeat, Term: s.node().Term() + 1})
	peers := func() (values []uint64) {
		f := fieldsOf(s.node())
		for i, number := range f.fields {
			if number>>16 >= firstOfAPeer {
				values = append(values, f.values[i])
			}
		}
		return values
	}
	before := peers()
	s.snapshotAt(index)
	tc.check(slices.Equal(peers(), before), "got %v, want %v", peers(), before)
}

func TestAConfirmedRoundGivesNoReadIndexBeforeTheTermsFirstCommit(t *testing.T) {
	s := inRole(t, raft.Leader)
	point := s.read(raft.Linearizable)
	from(s, raft.Message{Kind: raft.HeartbeatReply, Term: 5, Round: point.Round})
	_, outcome := s.node().Resolve(&point)
	s.tc.check(outcome == raft.ReadPending, "the outcome is %d", outcome)
}

func TestAFollowersReadIsLostWhenItsElectionTimeoutEnds(t *testing.T) {
	s := inRole(t, raft.Follower)
	point := s.read(raft.Linearizable)
	s.tc.advance(timeout)
	s.tc.check(s.driver.Resolve(&point) == raft.ReadLost, "the read waits")
}

func TestAPreVoteIsCountedThoughTheCurrentTermIsNotYetDurable(t *testing.T) {
	b := inRole(t, raft.PreCandidate).bare()
	b.receive(raft.Message{Kind: raft.VoteReply, From: memberOf(2), Term: 6, Reject: true})
	compacted := raft.Message{Kind: raft.FetchEntryReply, Cluster: clusterID, From: memberOf(2), To: b.Self(), Term: 6, Index: 1, Reject: true}
	b.Step(b.tc.now, &raft.Input{Kind: raft.Receive, Message: compacted, Room: raft.Room{Entries: 9, Damaged: 1}}, &b.out)
	b.receive(raft.Message{Kind: raft.PreVoteReply, From: memberOf(2), Term: 7})
	b.tc.check(b.Role() == raft.Candidate, "it is %s", b.Role())
}

func TestAnOrdinaryElectionIsNotForcedAndLeavesNoVotesBehind(t *testing.T) {
	const votes = 66
	s := inRole(t, raft.Leader)
	requests := s.replies(raft.Vote)
	s.tc.check(len(requests) == 2 && !requests[0].Force && field(s.node(), votes) == 0, "it has sent %v", requests)
}

func TestALearnerWhoseAdditionIsNotCommittedHasNoElectionTimer(t *testing.T) {
	s, c := newTestCluster(t, 3).join(4), membersOf([]raft.ID{1, 2, 3}, 4)
	s.receiveAppend(1, 1, 0, 0, 0, raft.Entry{Index: 1, Term: 1, Kind: raft.ConfigurationChange, Configuration: &c})
	s.tc.check(s.driver.Deadline() == 1<<64-1, "its deadline is %d", s.driver.Deadline())
}

func TestASoleVoterCommitsThoughItsTableOfTermsIsDownToTheReserve(t *testing.T) {
	tc := newTestCluster(t, 1, func(tc *testCluster) { tc.entries = 1000 })
	tc.server(1).receiveTerms(raft.MaxTermRuns-2, 0)
	tc.check(tc.lead().node().Commit() == raft.MaxTermRuns-1, "its no-op is not committed")
}

func TestAVoterThatHasOnlyAcknowledgedEntriesCountsAsResponsive(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.lead()
	tc.deliverAll()
	leader.change(membersOf([]raft.ID{1, 3}))
}

func TestARemovedLeaderOwesNoEntriesToTheVoterWhoseReplyLetsItLeave(t *testing.T) {
	const entriesOwed = 68
	tc := newTestCluster(t, 4)
	s := tc.elect(1)
	s.change(membersOf([]raft.ID{2, 3, 4}))
	tc.deliverWhere(func(p *packet) bool { return !kind(raft.Append, 4)(p) && p.Kind != raft.Heartbeat })
	tc.runWhere(heartbeat, cutOff(3))
	tc.check(s.node().Role() == raft.Follower && field(s.node(), entriesOwed) == 0, "it owes %b", field(s.node(), entriesOwed))
}

func TestAPreCandidateThatVotesOrFollowsDropsItsVotesAndWaitsAWholeTimeout(t *testing.T) {
	const votes = 66
	for _, k := range []raft.MessageKind{raft.Vote, raft.Heartbeat} {
		s := inRole(t, raft.PreCandidate)
		s.tc.now += timeout / 2
		from(s, raft.Message{Kind: k, Term: 5})
		s.tc.check(field(s.node(), votes) == 0 && s.driver.Deadline() == s.tc.now+timeout, "after a %s", kindNames[k])
	}
}

func TestAServerNumbersItsReadRequestsAnewAtEachStart(t *testing.T) {
	s := inRole(t, raft.Follower)
	before := s.read(raft.Linearizable)
	s.tc.now += millisecond
	s.restart()
	from(s, raft.Message{Kind: raft.Heartbeat, Term: 5})
	s.tc.check(s.read(raft.Linearizable).Round != before.Round, "request %d is made twice", before.Round)
}
