package raft_test

import (
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// These tests give a server messages that are late, repeated or about something else.

func TestAPreVoteForATermThatHasBegunIsRefusedWithTheCurrentOne(t *testing.T) {
	for _, term := range []raft.Term{4, 5} {
		s := inRole(t, raft.PreCandidate)
		from(s, raft.Message{Kind: raft.PreVote, Term: term})
		reply := s.reply(raft.PreVoteReply)
		s.tc.check(reply.Reject && reply.Term == 5, "a pre-vote for term %d gets %s", term, reply)
	}
}

func TestARepeatedRequestForAVoteWaitsForNoWrite(t *testing.T) {
	s := inRole(t, raft.PreCandidate)
	for _, s.slow = range []bool{false, true} {
		from(s, raft.Message{Kind: raft.Vote, Term: 5})
		s.tc.check(!s.reply(raft.VoteReply).Reject, "the vote is denied")
	}
}

func TestALateAppendIsAnsweredWithTheCommitIndexUnlessItsLastEntryConflicts(t *testing.T) {
	tc := newTestCluster(t, 3)
	s, entries := tc.server(3), commands(1, 1, "a", "b")
	for _, count := range []int{2, 1} {
		s.receiveAppend(1, 1, 0, 0, 2, entries[:count]...)
		tc.check(s.reply(raft.AppendReply).Index == 2, "an Append of %d entries", count)
	}
	refusal := s.receiveAppend(2, 2, 0, 0, 2, commands(1, 2, "c", "d")...)
	tc.check(refusal == raft.Refusal{Code: raft.Diverged, Node: 3, Index: 2, Term: 2}, "got %v", refusal)
}

func TestNumbersAtTheirLimitsAreAccepted(t *testing.T) {
	tc := newTestCluster(t, 3, func(tc *testCluster) { tc.settings.ElectionTimeout = 1 << 50 })
	refusal := tc.server(3).receive(raft.Message{Kind: raft.Heartbeat, From: memberOf(1), Term: 1 << 62, Index: 1 << 62, Offset: 1 << 62})
	tc.check(refusal.Code == raft.OK, "got %v", refusal)
}

func TestALeaderThatHasSteppedDownIgnoresRepliesOfItsTerm(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.elect(1)
	tc.advance(timeout)
	before := fieldsOf(s.node()).values
	for _, k := range []raft.MessageKind{raft.AppendReply, raft.HeartbeatReply, raft.SnapshotReply} {
		s.receive(raft.Message{Kind: k, From: memberOf(2), Term: 1, Index: 1, Last: 1, LogTerm: 1})
		tc.check(slices.Equal(fieldsOf(s.node()).values, before), "a %s changes the node", kindNames[k])
	}
}

func TestAReplyThatAcknowledgesNothingMovesNoMatchIndex(t *testing.T) {
	for _, m := range []raft.Message{
		{Kind: raft.HeartbeatReply, Term: 5, Index: 1, Last: 1, LogTerm: 6},
		{Kind: raft.AppendReply, Term: 5, Index: 9, Reject: true},
	} {
		s := inRole(t, raft.Leader)
		from(s, m)
		s.tc.check(s.node().Role() == raft.Leader && s.node().Match(2) == 0, "after %s", &packet{Message: m})
	}
}

func TestOnlyTheDamagedEntryIsRepairedAndOnlyAStoredOneIsSent(t *testing.T) {
	for _, c := range []struct {
		damaged raft.Index
		m       raft.Message
		repairs bool
	}{
		{3, raft.Message{Kind: raft.FetchEntryReply, Index: 3, LogTerm: 1}, true},
		{3, raft.Message{Kind: raft.FetchEntryReply, Index: 2, LogTerm: 1}, false},
		{3, raft.Message{Kind: raft.FetchEntryReply, Index: 3}, false},
		{0, raft.Message{Kind: raft.FetchEntryReply}, false},
		{0, raft.Message{Kind: raft.FetchEntry, Index: 3}, false},
		{0, raft.Message{Kind: raft.FetchEntry, Index: 9}, false},
	} {
		tc, s := damagedCluster(t)
		b := s.bare()
		c.m.Cluster, c.m.From, c.m.To, c.m.Term = clusterID, memberOf(2), s.member, 1
		b.Step(tc.now, &raft.Input{Kind: raft.Receive, Message: c.m, Room: raft.Room{Damaged: c.damaged}}, &b.out)
		tc.check(b.out.Repair == c.repairs && b.out.Count == 0, "with entry %d damaged, after %s", c.damaged, &packet{Message: c.m})
	}
}

func TestOnlyAFollowerThatCouldLeadCampaignsForACompactedEntry(t *testing.T) {
	for _, c := range []struct {
		id   raft.ID
		full bool
		want raft.Role
	}{{3, false, raft.PreCandidate}, {3, true, raft.Follower}, {1, false, raft.Leader}} {
		tc := newTestCluster(t, 3)
		tc.elect(1)
		s := tc.server(c.id)
		s.damaged, s.full = 1, c.full
		p := &packet{entries: []raft.Entry{{Index: 1}}}
		p.Message = raft.Message{Kind: raft.FetchEntryReply, Cluster: clusterID, From: memberOf(2), To: s.member, Term: 1, Index: 1}
		p.Reject, p.Force = true, true // Force makes the server act as if no leader were alive.
		tc.deliverTo(s, p)
		tc.check(s.node().Role() == c.want, "%+v", c)
	}
}

func TestARefusalNamesTheServerIndexAndTermConcerned(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader, joint, two := tc.elect(1), configurationOf(3), configurationOf(2)
	joint.Outgoing = 1
	expect := func(got, want raft.Refusal) {
		t.Helper()
		tc.check(got == want, "got %+v, want %+v", got, want)
	}
	expect(tc.server(2).driver.Transfer(memberOf(3)), raft.Refusal{Code: raft.NotLeader, Node: 1, Term: 1})
	_, refusal := leader.driver.Change(&joint)
	expect(refusal, raft.Refusal{Code: raft.BadConfiguration, Node: 1, Term: 1})
	index := leader.change(two)
	_, refusal = leader.driver.Change(&two)
	expect(refusal, raft.Refusal{Code: raft.ChangePending, Node: 1, Index: index, Term: 1})
	for _, initial := range []*raft.Configuration{&joint, &two} {
		expect(new(raft.Driver).Bootstrap(newQueue(8), &raft.Identity{Self: memberOf(3)}, initial), raft.Refusal{Code: raft.BadConfiguration, Node: 3})
	}
}

func TestALateAppendIsAnsweredIfItHasEntriesAndStopsTheNodeIfItEndsBeforeItBegins(t *testing.T) {
	for last, replies := range []int{0, 0, 1} {
		tc := newTestCluster(t, 3)
		tc.server(3).receiveAppend(1, 1, 0, 0, 2, commands(1, 1, "a", "b")...)
		b := tc.server(3).bare()
		b.receive(raft.Message{Kind: raft.Append, From: memberOf(1), Term: 1, Index: 1, LogTerm: 1, Last: raft.Index(last), EntryTerm: 1})
		tc.check(len(b.sent(raft.AppendReply)) == replies && (b.Role() == raft.Stopped) == (last == 0), "an Append from 1 to %d", last)
	}
}

func TestAProbeOfACommittedIndexIsAnswered(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	s.receiveAppend(1, 1, 0, 0, 2, commands(1, 1, "a", "b")...)
	tc.inFlight = nil
	s.receiveAppend(1, 1, 1, 1, 2)
	tc.check(s.reply(raft.AppendReply).Index == 2, "the leader does not learn how far the log is committed")
}

func TestAnAppendThatSpansTheSnapshotWithAnEarlierTermStopsTheNode(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(3)
	tc.deliverTo(s, wholeSnapshot())
	refusal := s.receiveAppend(2, 2, 8, 1, 0, commands(9, 1, "a", "b")...)
	tc.check(refusal.Code == raft.Diverged, "got %v", refusal)
}

func TestAReportOfEntriesSentIsIgnoredUnlessTheyCanBeInFlight(t *testing.T) {
	elected := func() *server { return newTestCluster(t, 3).elect(1) }
	blocked, deposed := elected(), elected()
	for range 6 {
		blocked.propose(string(make([]byte, 1024)))
	}
	deposed.receiveAppend(3, 2, 1, 1, 1, commands(2, 2, "a")...)
	for name, c := range map[string]struct {
		s     *server
		index raft.Index
	}{
		"beyond the log": {elected(), 2}, "of what is acknowledged": {elected(), 1}, "beyond the window": {blocked, 7},
		"to a follower": {deposed, 2}, "of a probe": {inRole(t, raft.Leader), 1},
	} {
		b := c.s.bare()
		b.step(raft.Input{Kind: raft.EntriesSent, Peer: memberOf(2), Index: c.index})
		b.tc.check(slices.Equal(fieldsOf(&b.Node).values, fieldsOf(c.s.node()).values), "a report %s changes the node", name)
	}
}

func TestAHeldEntryIsNotSentOnceAnotherHasReplacedIt(t *testing.T) {
	for _, term := range []raft.Term{1, 2, 4} {
		tc := newTestCluster(t, 3)
		s := tc.server(1)
		s.slow = true
		s.receiveAppend(2, 3, 0, 0, 0, commands(1, 2, "a")...)
		from(s, raft.Message{Kind: raft.FetchEntry, Term: 3, Index: 1, LogTerm: 2})
		s.receiveAppend(2, 4, 0, 0, 0, commands(1, term, "a")...)
		s.persist()
		sent := s.replies(raft.FetchEntryReply)
		tc.check((len(sent) == 1) == (term == 2), "with an entry of term %d it sends %v", term, sent)
	}
}

func TestASoleVoterWithADamagedEntryAsksNoOneAndSendsAStrangerNoSnapshot(t *testing.T) {
	tc := newTestCluster(t, 1)
	leader := tc.elect(1)
	leader.snapshotAt(1)
	from(leader, raft.Message{Kind: raft.FetchEntry, Term: 1, Index: 1, LogTerm: 1})
	leader.damaged, _ = leader.propose("a")
	tc.advance(2 * heartbeat)
	tc.check(len(tc.inFlight) == 0, "it sends %v", tc.inFlight)
}

func TestAnUndefinedCodeIsPrintedAsUnknown(t *testing.T) {
	if got := (raft.NoQuorum + 1).String(); got != "unknown code" {
		t.Errorf("got %q", got)
	}
}

func TestNoMessageOfASecondLeaderHasAnEffectButToStopTheNode(t *testing.T) {
	packets := validPackets()
	packets[raft.Append].Message = raft.Message{Kind: raft.Append, Last: 1, EntryTerm: 5}
	for _, k := range []raft.MessageKind{raft.Append, raft.Heartbeat, raft.SnapshotChunk, raft.TimeoutNow} {
		b, m := inRole(t, raft.Follower).bare(), raft.Message{}
		if p := packets[k]; p != nil {
			m = p.Message
		}
		m.Kind, m.From, m.Term = k, memberOf(3), 5
		b.receive(m, *packets[raft.SnapshotChunk].snapshot)
		b.tc.check(b.Role() == raft.Stopped && b.out == raft.Effects{Refusal: b.out.Refusal, FirstWrite: b.out.FirstWrite}, "after a %s: %+v", kindNames[k], b.out)
	}
}

func TestAnAppendWithoutEntriesNeedsNoPayload(t *testing.T) {
	s := inRole(t, raft.Follower)
	refusal := s.driver.Receive(&raft.Message{Kind: raft.Append, Cluster: clusterID, From: memberOf(2), To: s.member, Term: 5}, nil)
	s.tc.check(refusal.Code == raft.OK, "got %v", refusal)
}

func TestARejectionOfAnIndexThatIsKnownToMatchIsIgnored(t *testing.T) {
	leader := newTestCluster(t, 3).elect(1)
	from(leader, raft.Message{Kind: raft.AppendReply, Term: 1, Round: 1, Index: 1, Reject: true})
	leader.expectNone(raft.Append)
}

func TestAConfigurationWithOneMemberInTwoSlotsStopsTheNode(t *testing.T) {
	s, twice := inRole(t, raft.Follower), membersOf([]raft.ID{1, 1})
	twice.Voters, twice.Outgoing = 1, 2
	refusal := s.receiveAppend(2, 5, 0, 0, 0, raft.Entry{Index: 1, Term: 5, Kind: raft.ConfigurationChange, Configuration: &twice})
	s.tc.check(refusal.Code == raft.Diverged, "got %v", refusal)
}

func TestAnEntryThatIsDamagedHereTooIsNotSent(t *testing.T) {
	s := newTestCluster(t, 3).elect(1)
	s.damaged = 1
	from(s, raft.Message{Kind: raft.FetchEntry, Term: 1, Index: 1, LogTerm: 1})
	s.expectNone(raft.FetchEntryReply)
}

func TestAFollowerOfALiveLeaderDoesNotCampaignForACompactedEntry(t *testing.T) {
	b := inRole(t, raft.Follower).bare()
	compacted := raft.Message{Kind: raft.FetchEntryReply, Cluster: clusterID, From: memberOf(3), To: b.Self(), Term: 5, Index: 1, Reject: true}
	b.Step(b.tc.now, &raft.Input{Kind: raft.Receive, Message: compacted, Room: raft.Room{Entries: 9, Damaged: 1}}, &b.out)
	b.tc.check(b.Role() == raft.Follower, "it is %s", b.Role())
}

func TestOnlyTheLeaderAnswersAFollowersRead(t *testing.T) {
	s := inRole(t, raft.Follower)
	point := s.read(raft.Linearizable)
	from(s, raft.Message{Kind: raft.ReadIndexReply, Term: 5, Round: point.Round})
	s.tc.check(s.driver.Resolve(&point) == raft.ReadPending, "the read does not wait")
}

func TestAnAppendBeyondTheLogIsRejectedThoughItNamesTermZero(t *testing.T) {
	s := inRole(t, raft.Follower)
	s.receiveAppend(2, 5, 3, 0, 0)
	s.tc.check(s.reply(raft.AppendReply).Reject, "it is acknowledged")
}

func TestAReadThatTheLeaderHasRejectedStaysLost(t *testing.T) {
	s := inRole(t, raft.Follower)
	point := s.read(raft.Linearizable)
	for _, reject := range []bool{true, false} {
		s.receive(raft.Message{Kind: raft.ReadIndexReply, From: memberOf(2), Term: 5, Round: point.Round, Reject: reject})
		s.tc.check(s.driver.Resolve(&point) == raft.ReadLost, "the read is not lost")
	}
}
