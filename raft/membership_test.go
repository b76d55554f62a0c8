package raft_test

import (
	"testing"

	"github.com/driftless-raft/driftless/raft"
)

// addLearners adds joining servers as learners, and lets them catch up.
func (tc *testCluster) addLearners(leader *server, ids ...raft.ID) {
	tc.t.Helper()
	for _, id := range ids {
		tc.join(id)
	}
	leader.change(membersOf([]raft.ID{1, 2, 3}, ids...))
	tc.run(5 * heartbeat)
}

// §4.3: a commit in a joint configuration needs a majority of the old voters and a majority of the new voters.
func TestAJointConfigurationNeedsBothMajorities(t *testing.T) {
	for _, c := range []struct {
		name  string
		reach []raft.ID // the servers that the leader reaches
		does  bool
	}{
		{"the old half alone", []raft.ID{1, 2, 3}, false},
		{"the new half alone", []raft.ID{1, 4, 5}, false},
		{"both", []raft.ID{1, 2, 4}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			tc := newTestCluster(t, 3)
			leader := tc.elect(1)
			tc.addLearners(leader, 4, 5)
			index := leader.change(membersOf([]raft.ID{1, 4, 5}))
			for _, id := range []raft.ID{2, 3, 4, 5} {
				reached := false
				for _, r := range c.reach {
					reached = reached || r == id
				}
				if reached {
					leader.receive(raft.Message{Kind: raft.AppendReply, From: memberOf(id), Term: 1, Index: index})
				}
			}
			tc.check(leader.node().Commit() >= index == c.does, "committed: %v, want %v", !c.does, c.does)
		})
	}
}

// §4.3: an election in a joint configuration needs both majorities too.
func TestACandidateInAJointConfigurationNeedsBothMajorities(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	tc.addLearners(leader, 4, 5)
	leader.change(membersOf([]raft.ID{1, 4, 5}))
	tc.inFlight = nil
	s := leader
	// The higher term deposes the leader.
	s.receive(raft.Message{Kind: raft.AppendReply, Reject: true, From: memberOf(2), Term: 1 + 1})
	for s.node().Role() != raft.PreCandidate {
		tc.now += millisecond
		s.driver.Wake()
	}
	for _, id := range []raft.ID{4, 5} {
		s.receive(raft.Message{Kind: raft.PreVoteReply, From: memberOf(id), Term: 3})
	}
	tc.check(s.node().Role() == raft.PreCandidate, "the new half alone should not be enough")
	s.receive(raft.Message{Kind: raft.PreVoteReply, From: memberOf(2), Term: 3})
	tc.check(s.node().Role() == raft.Candidate, "both halves should be")
}

// §4.2.1
func TestALearnerCountsForNoQuorum(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	tc.addLearners(leader, 4, 5)
	tc.runWhere(heartbeat, cutOff(2, 3))
	index, _ := leader.propose("x")
	tc.runWhere(3*heartbeat, cutOff(2, 3))
	tc.check(leader.node().Match(3) >= index && leader.node().Match(4) >= index, "the learners should have the entry")
	tc.check(leader.node().Commit() < index, "one voter of three should commit nothing")
	tc.runWhere(2*timeout, cutOff(2, 3))
	tc.check(leader.node().Role() != raft.Leader, "nor lead on")
}

// §4.2.1
func TestALearnerDoesNotCampaign(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	tc.addLearners(leader, 4)
	leader.crash()
	s := tc.server(4)
	tc.runWhere(5*timeout, cutOff(1, 2, 3))
	tc.check(s.node().Role() == raft.Follower && s.node().Term() == 1, "server 4 should wait")
}

// §4.1: a configuration takes effect as soon as it is in the log, and loses effect if its entry is removed.
func TestAConfigurationIsRolledBackWhenItsEntryIsRemoved(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	tc.addLearners(leader, 4)
	before, _ := leader.node().Configuration()
	held := *before
	index := leader.change(membersOf([]raft.ID{1, 2, 3, 4}))
	tc.inFlight = nil
	now, at := leader.node().Configuration()
	tc.check(at == index && now.Outgoing != 0, "the joint configuration should be in force")
	leader.receiveAppend(2, 2, index-1, 1, 0, commands(index, 2, "y")...)
	now, _ = leader.node().Configuration()
	tc.check(*now == held, "the one before should be in force again, not %+v", now)
}

// §4.3: the leader takes the second step automatically.
func TestTheLeaderLeavesAJointConfigurationAutomatically(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	tc.addLearners(leader, 4)
	leader.change(membersOf([]raft.ID{1, 2, 3, 4}))
	tc.run(5 * heartbeat)
	for _, s := range tc.servers {
		c, _ := s.node().Configuration()
		tc.check(c.Outgoing == 0 && c.Voters == 0b1111, "server %d is in %+v", s.member.ID, c)
	}
}

// This rule is Ongaro's July 2015 correction of §4.1.
func TestNoChangeBeginsBeforeTheLeaderHasCommittedInItsTerm(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.winAmong(1, cutOff(3))
	c := membersOf([]raft.ID{1, 2})
	_, refusal := leader.driver.Change(&c)
	tc.check(refusal.Code == raft.TermNotCommitted, "got %v", refusal)
}

// §4.1
func TestOneChangeIsMadeAtATime(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.change(membersOf([]raft.ID{1, 2}))
	c := membersOf([]raft.ID{1, 3})
	_, refusal := leader.driver.Change(&c)
	tc.check(refusal.Code == raft.ChangePending, "got %v", refusal)
}

// §4.2.1
func TestOnlyALearnerThatHasCaughtUpIsPromoted(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	c := membersOf([]raft.ID{1, 2, 3, 4})
	_, refusal := leader.driver.Change(&c)
	tc.check(refusal.Code == raft.NotCaughtUp && refusal.Node == 4, "got %v", refusal)
}

// §4.2.2
func TestALeaderThatRemovesItselfStepsDownOnceAQuorumKnowsOfTheCommit(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	leader.change(membersOf([]raft.ID{2, 3}))
	tc.run(timeout)
	tc.check(leader.node().Role() == raft.Follower, "server 1 should have gone")
	found := 0
	for _, s := range tc.servers[1:] {
		c, _ := s.node().Configuration()
		tc.check(c.Outgoing == 0 && c.Find(memberOf(1)) == 0, "server %d is in %+v", s.member.ID, c)
		if s.node().Role() == raft.Leader {
			found++
		}
	}
	tc.check(found == 1, "%d of the others lead", found)
}

// §4.2.2: a server that is not in its own latest configuration still starts elections, because it may be needed until
// that configuration is committed. Here, only the log of server 1 has the entry that removes server 1.
func TestARemovedServerMayCampaignUntilItsRemovalIsCommitted(t *testing.T) {
	tc := newTestCluster(t, 3)
	s := tc.server(1)
	leave := membersOf([]raft.ID{1, 2, 3})
	leave.Voters &^= leave.Find(memberOf(1))
	s.receiveAppend(2, 1, 0, 0, 0, raft.Entry{Index: 1, Term: 1, Kind: raft.ConfigurationChange, Configuration: &leave})
	s.persist()
	s.replies(raft.AppendReply)
	tc.check(s.node().Last() == 1 && s.node().Commit() == 0, "it should hold the leave, uncommitted: %s", s)
	tc.advance(3 * timeout)
	tc.check(s.node().Role() == raft.PreCandidate, "it should ask for votes: %s", s)

	s.receiveAppend(2, 1, 1, 1, 1)
	tc.check(s.node().Commit() == 1, "it should know of the commit: %s", s)
	tc.advance(3 * timeout)
	tc.check(s.node().Role() == raft.Follower, "it has left: %s", s)
}

func TestAChangeIsRefusedWithTheReason(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	tc.addLearners(leader, 4)
	refuses := func(name string, s *server, c raft.Configuration, want raft.Code, node raft.ID) {
		t.Helper()
		last := s.node().Last()
		_, refusal := s.driver.Change(&c)
		tc.check(refusal.Code == want && refusal.Node == node, "%s: got %+v, want %v", name, refusal, want)
		tc.check(s.node().Last() == last, "%s: nothing should be appended", name)
	}
	refuses("at a follower", tc.server(2), membersOf([]raft.ID{1, 2}), raft.NotLeader, 1)
	refuses("no voters", leader, membersOf(nil, 1, 2), raft.BadConfiguration, 1)
	refuses("ID 0", leader, membersOf([]raft.ID{1, 0}), raft.BadConfiguration, 1)
	refuses("a member twice", leader, membersOf([]raft.ID{1, 2, 2}), raft.BadConfiguration, 1)
	refuses("a voter and a learner at once", leader, membersOf([]raft.ID{1, 2}, 2), raft.BadConfiguration, 1)
	another := membersOf([]raft.ID{1, 2, 3})
	another.Members[3], another.Learners = raft.Member{ID: 3, Incarnation: 2}, 1<<3
	refuses("two lives of a member", leader, another, raft.BadConfiguration, 1)
	joint := membersOf([]raft.ID{1, 2})
	joint.Outgoing = 0b111
	refuses("a joint one", leader, joint, raft.BadConfiguration, 1)
	many := membersOf([]raft.ID{1, 2, 3}, 4)
	for slot := 4; slot < raft.MaxMembers; slot++ {
		many.Members[slot], many.Learners = memberOf(raft.ID(slot+1)), many.Learners|1<<slot
	}
	many.Members[0] = memberOf(99) // A new server replaces a voter, whose slot is not free yet.
	many.Learners |= 1
	many.Voters &^= 1
	refuses("more members at once than slots", leader, many, raft.NoSlot, raft.MaxMembers)
	leader.full = true
	refuses("a full log", leader, membersOf([]raft.ID{1, 2}), raft.NoRoom, 1)
	leader.full = false
	leader.driver.Transfer(memberOf(2))
	refuses("a transfer under way", leader, membersOf([]raft.ID{1, 2}), raft.Transferring, 2)
}

// §4.2.1
func TestALearnerThatIsBehindOrSilentIsNotPromoted(t *testing.T) {
	tc := newTestCluster(t, 3)
	leader := tc.elect(1)
	tc.addLearners(leader, 4)
	voters := membersOf([]raft.ID{1, 2, 3, 4})
	leader.propose("x")
	tc.runWhere(2*heartbeat, func(p *packet) bool { return p.To.ID != 4 || p.Kind != raft.Append })
	_, refusal := leader.driver.Change(&voters)
	tc.check(refusal.Code == raft.NotCaughtUp && refusal.Node == 4, "it lacks what is committed: got %v", refusal)
	tc.run(3 * heartbeat)
	tc.runWhere(timeout+heartbeat, cutOff(4))
	_, refusal = leader.driver.Change(&voters)
	tc.check(refusal.Code == raft.NotCaughtUp && refusal.Node == 4, "it is silent: got %v", refusal)
	tc.run(3 * heartbeat)
	leader.change(voters)
}

// After such a change, nothing could be committed, not even the change that undoes it.
func TestAChangeThatLeavesNoQuorumInContactIsRefused(t *testing.T) {
	for _, c := range []struct {
		servers int
		dead    []raft.ID
		wanted  []raft.ID
		want    raft.Code
	}{
		{3, []raft.ID{3}, []raft.ID{1, 3}, raft.NoQuorum},
		{3, []raft.ID{3}, []raft.ID{2, 3}, raft.NoQuorum},
		{3, []raft.ID{3}, []raft.ID{1, 2}, raft.OK},
		{5, []raft.ID{4, 5}, []raft.ID{1, 3, 4, 5}, raft.NoQuorum},
		{5, []raft.ID{4, 5}, []raft.ID{1, 2, 3, 4}, raft.OK},
	} {
		tc := newTestCluster(t, c.servers)
		leader := tc.elect(1)
		for _, id := range c.dead {
			tc.server(id).crash()
		}
		tc.run(3 * timeout)
		wanted := membersOf(c.wanted)
		_, refusal := leader.driver.Change(&wanted)
		tc.check(refusal.Code == c.want, "with %v of %d dead, a change to %v: %v", c.dead, c.servers, c.wanted, refusal.Code)
		tc.run(10 * timeout)
		leader.propose("after")
		tc.run(3 * heartbeat)
		tc.check(leader.node().Commit() == leader.node().Last(), "the cluster should go on")
	}
}

// A new leader counts all peers as in contact, so that it has time to reach them. A dead peer must still not count
// towards the quorum for a change.
func TestANewLeaderDoesNotCountOnAVoterThatHasNotAnsweredItYet(t *testing.T) {
	tc := newTestCluster(t, 3)
	tc.elect(1)
	tc.run(3 * heartbeat)
	tc.server(1).crash()
	for tc.server(2).node().Role() != raft.Leader || tc.server(2).node().Commit() < tc.server(2).node().Last() {
		tc.run(millisecond)
	}
	wanted := membersOf([]raft.ID{1, 2})
	_, refusal := tc.server(2).driver.Change(&wanted)
	tc.check(refusal.Code == raft.NoQuorum, "got %v", refusal.Code)
}

func TestALeaderThatWasTooFullToLeaveAJointConfigurationLeavesItOnceItHasRoom(t *testing.T) {
	tc := newTestCluster(t, 3)
	joint := configurationOf(3)
	joint.Voters, joint.Outgoing = 0b011, 0b111
	tc.server(1).receiveAppend(2, 1, 0, 0, 0, raft.Entry{Index: 1, Term: 1, Kind: raft.ConfigurationChange, Configuration: &joint})
	leader := tc.lead()
	for _, leader.full = range []bool{true, false} {
		tc.run(2 * heartbeat)
		c, _ := leader.node().Configuration()
		tc.check(leader.node().Commit() >= 2 && (*c == configurationOf(2)) != leader.full, "full: %v; the configuration: %+v", leader.full, c)
	}
}

// §4.1: a change is only proposed once the previous change is committed.
func TestASecondConfigurationTellsAFollowerThatTheFirstIsCommitted(t *testing.T) {
	tc := newTestCluster(t, 3)
	s, c := tc.server(3), configurationOf(3)
	for prev := range raft.Index(2) {
		s.receiveAppend(1, 1, prev, raft.Term(prev), 0, raft.Entry{Index: prev + 1, Term: 1, Kind: raft.ConfigurationChange, Configuration: &c})
		tc.check(s.node().Commit() == prev, "after %d configurations", prev+1)
	}
}

func TestAServerWhoseRemovalIsTruncatedIsAVoterAgain(t *testing.T) {
	tc := newTestCluster(t, 3)
	s, without := tc.server(3), configurationOf(2)
	s.receiveAppend(1, 1, 0, 0, 0, raft.Entry{Index: 1, Term: 1, Kind: raft.ConfigurationChange, Configuration: &without})
	s.receiveAppend(2, 2, 0, 0, 0, commands(1, 2, "a")...)
	s.receive(raft.Message{Kind: raft.TimeoutNow, From: memberOf(2), Term: 2})
	tc.check(s.node().Role() == raft.Candidate, "it does not campaign")
}

func TestAChangeThatNeedsAnAbsentVoterIsRefusedUntilItReturns(t *testing.T) {
	for _, c := range []struct {
		name              string
		voters            int
		absent, returning []raft.ID
		wanted            raft.Configuration
		crashed, compact  bool
	}{
		{"the leader of five removes itself", 5, []raft.ID{4, 5}, []raft.ID{4, 5}, membersOf([]raft.ID{2, 3, 4, 5}), true, false},
		{"a live voter of five becomes a learner", 5, []raft.ID{2, 3}, []raft.ID{2, 3}, membersOf([]raft.ID{1, 2, 3, 4}, 5), true, false},
		{"three live voters of five are removed", 5, []raft.ID{5}, []raft.ID{5}, membersOf([]raft.ID{1, 5}), true, false},
		{"one of three dead voters of seven returns", 7, []raft.ID{5, 6, 7}, []raft.ID{6}, membersOf([]raft.ID{1, 2, 3, 5, 6, 7}), true, false},
		{"a partition ends", 3, []raft.ID{2}, []raft.ID{2}, membersOf([]raft.ID{2, 3}), false, false},
		{"the voter needs a snapshot when it returns", 4, []raft.ID{4}, []raft.ID{4}, membersOf([]raft.ID{1, 4}), true, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			tc := newTestCluster(t, c.voters)
			leader, open := tc.elect(1), cutOff(c.absent...)
			if c.crashed {
				tc.crash(c.absent...)
			}
			tc.runWhere(2*timeout, open)
			_, refusal := leader.driver.Change(&c.wanted)
			tc.check(refusal.Code == raft.NoQuorum && leader.node().Last() == 1, "got %v", refusal)
			tc.runWhere(3*timeout, open)
			if tc.checkWritable(open); c.compact {
				leader.snapshotAt(leader.applied)
			}
			for _, id := range c.returning {
				if c.crashed {
					tc.start(tc.server(id))
				}
			}
			tc.run(timeout)
			leader.change(c.wanted)
			tc.run(3 * timeout)
			tc.checkMembers(tc.checkWritable(cutOff()), &c.wanted)
		})
	}
}

// checkMembers checks that a server's configuration has the wanted voters and learners, in any slots.
func (tc *testCluster) checkMembers(s *server, wanted *raft.Configuration) {
	tc.t.Helper()
	got, _ := s.node().Configuration()
	var voters, learners raft.MemberSet
	for slot, m := range wanted.Members {
		if wanted.Voters>>slot&1 != 0 {
			voters |= got.Find(m)
		} else if wanted.Learners>>slot&1 != 0 {
			learners |= got.Find(m)
		}
		tc.check(wanted.AllMembers()>>slot&1 == 0 || got.Find(m) != 0, "%v is no member", m)
	}
	tc.check(got.Voters == voters && got.Learners == learners && got.Outgoing == 0, "the configuration is %+v", *got)
}

func TestReplacingAMemberTakesTwoChangesWhenNoSlotIsFree(t *testing.T) {
	const last = raft.MaxMembers - 1
	for _, c := range []struct {
		name         string
		voters, slot int
		next         raft.Member
	}{
		{"a voter by a server with another ID", raft.MaxMembers, last, memberOf(99)},
		{"a learner by its next incarnation", 3, last, raft.Member{ID: last + 1, Incarnation: 2}},
		{"a voter while learners hold the other slots", 3, 1, raft.Member{ID: 2, Incarnation: 2}},
	} {
		t.Run(c.name, func(t *testing.T) {
			tc, full := newTestCluster(t, c.voters), configurationOf(raft.MaxMembers)
			leader := tc.elect(1)
			if c.voters < raft.MaxMembers {
				for id := c.voters + 1; id <= raft.MaxMembers; id++ {
					tc.join(raft.ID(id))
				}
				full.Voters, full.Learners = 1<<c.voters-1, full.Voters&^(1<<c.voters-1)
				leader.change(full)
				tc.run(3 * heartbeat)
			}
			tc.servers[c.slot].crash()
			s := tc.addServer(c.next.ID, c.next.Incarnation)
			new(raft.Driver).Join(s, &raft.Identity{Cluster: clusterID, Self: c.next})
			tc.start(s)
			removed := full
			removed.Members[c.slot], removed.Voters, removed.Learners = raft.Member{}, full.Voters&^(1<<c.slot), full.Learners&^(1<<c.slot)
			replaced := removed
			replaced.Members[c.slot], replaced.Learners = c.next, removed.Learners|1<<c.slot
			_, refusal := leader.driver.Change(&replaced)
			tc.check(refusal.Code == raft.NoSlot && refusal.Node == c.next.ID, "got %v", refusal)
			for _, step := range []*raft.Configuration{&full, &removed, &replaced} {
				if step != &full {
					leader.change(*step)
				}
				tc.run(3 * heartbeat)
				tc.checkMembers(leader, step)
			}
			tc.check(s.applied == leader.node().Last(), "the new member has applied %d entries", s.applied)
		})
	}
}
