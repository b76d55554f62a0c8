package contract

import "slices"

// threeAndSpares is a cluster of three voters, and three more servers that wait to be added.
var threeAndSpares = Setup{Servers: 6, Founders: 3}

// membership holds the scenarios about membership changes (§4).
var membership = []Scenario{
	{
		Group: "membership", Name: "a new server learns, and then votes",
		Setup: Setup{Servers: 4, Founders: 3}, Needs: []Capability{Membership}, script: (*scenarioRun).addServer,
	},
	{
		Group: "membership", Name: "learners count for nothing and never lead",
		Setup: threeAndSpares, Needs: []Capability{Membership}, script: (*scenarioRun).learnersDoNotCount,
	},
	{
		Group: "membership", Name: "a server that was not added takes no part",
		Setup: Setup{Servers: 4, Founders: 3}, Needs: []Capability{Membership}, script: (*scenarioRun).nonMember,
	},
	{
		Group: "membership", Name: "who has not caught up can't become a voter",
		Setup: Setup{Servers: 4, Founders: 3}, Needs: []Capability{Membership, GuardedPromotion}, script: (*scenarioRun).promoteEarly,
	},
	{
		Group: "membership", Name: "a removed leader hands over",
		Setup: five, Needs: []Capability{Membership}, script: (*scenarioRun).removeLeader,
	},
	{
		Group: "membership", Name: "a removed server that does not know it disturbs nobody",
		Setup: Setup{Servers: 4, Founders: 4}, Needs: []Capability{Membership}, script: (*scenarioRun).removeIsolatedServer,
	},
	{
		Group: "membership", Name: "replaces all servers while clients write",
		Setup: threeAndSpares, Needs: []Capability{Membership}, script: (*scenarioRun).replaceAll,
	},
	{
		Group: "membership", Name: "a change needs a majority of the old members",
		Setup: threeAndSpares, Needs: []Capability{Membership}, script: (*scenarioRun).changeNeedsOldMajority,
	},
	{
		Group: "membership", Name: "a change needs a majority of the new members",
		Setup: threeAndSpares, Needs: []Capability{Membership}, script: (*scenarioRun).changeNeedsNewMajority,
	},
	{
		Group: "membership", Name: "a joint majority of old members elects nobody alone",
		Setup: threeAndSpares, Needs: []Capability{Membership}, script: (*scenarioRun).electInJointConfiguration,
	},
	{
		Group: "membership", Name: "one change at a time",
		Setup: threeAndSpares, Needs: []Capability{Membership}, script: (*scenarioRun).changeTwice,
	},
	{
		Group: "membership", Name: "a change that its leader does not live to see ends one way or the other",
		Setup: threeAndSpares, Needs: []Capability{Membership}, script: (*scenarioRun).crashInChange,
	},
	{
		Group: "membership", Name: "shrinks to one server and grows again",
		Setup: three, Needs: []Capability{Membership}, script: (*scenarioRun).shrink,
	},
	{
		Group: "membership", Name: "a new server catches up by snapshot",
		Setup: Setup{Servers: 4, Founders: 3}, Needs: []Capability{Membership, Snapshots}, script: (*scenarioRun).addBySnapshot,
	},
	{
		Group: "membership", Name: "the members survive crashes and snapshots",
		Setup: Setup{Servers: 4, Founders: 3}, Needs: []Capability{Membership, Snapshots}, script: (*scenarioRun).crashAfterChange,
	},
	{
		Group: "membership", Name: "a wiped server cannot vote",
		Setup: three, Needs: []Capability{Wipes}, script: (*scenarioRun).wipedCannotVote,
	},
	{
		Group: "membership", Name: "a wiped server acknowledges nothing",
		Setup: three, Needs: []Capability{Wipes}, script: (*scenarioRun).wipedCannotAcknowledge,
	},
	{
		Group: "membership", Name: "a wiped server is admitted again",
		Setup: three, Needs: []Capability{Wipes, Membership}, script: (*scenarioRun).admitAgain,
	},
	{
		Group: "membership", Name: "a server with an old disk cannot vote until it is admitted again",
		Setup: three, Needs: []Capability{OldDisks, Wipes, Membership}, script: (*scenarioRun).oldDiskCannotVote,
	},
}

func (s *scenarioRun) addServer() {
	c := s.client()
	c.add(1, 1)
	s.admit(s.members(1, 2, 3), 4)
	c.add(1, 1)
	s.awaitApplied(4)
	// Server 4 must count as a voter now: with another server isolated, a quorum of three needs it.
	s.isolate(s.others(4, s.awaitLeader())[0])
	c.add(1, 1)
	c.expect(1, 3)
}

// learnersDoNotCount adds enough learners to form a majority with one voter, if they counted.
func (s *scenarioRun) learnersDoNotCount() {
	c := s.client()
	c.add(1, 1)
	s.change(s.members(1, 2, 3), s.members(4, 5, 6))
	s.awaitApplied(4, 5, 6)
	leader := s.awaitLeader()
	s.partition([]int{leader, 4, 5, 6})
	o := c.newCommand(add, 1, 1, 0)
	o.send(leader)
	s.expectNever("the learners' copies count", 6*ElectionTimeout, func() bool { return o.poll().Outcome == Done })
	s.crash(1, 2, 3)
	s.heal()
	s.expectNever("a learner leads", 6*ElectionTimeout, func() bool { return s.leader(4, 5, 6) != 0 })
	s.restart(1)
	s.expectNever("learners vote", 6*ElectionTimeout, func() bool { return s.leader(1, 4, 5, 6) != 0 })
	s.restart(2, 3)
	o.finish()
	c.expect(1, 2)
}

func (s *scenarioRun) nonMember() {
	s.client().write(1, 1)
	s.expectNever("a server leads that was not added, or has applied something", 8*ElectionTimeout, func() bool {
		status, ok := s.status(4)
		return ok && (status.Role != Follower || status.Applied > 0)
	})
	leader := s.awaitLeader(1, 2, 3)
	term := s.term(1, 2, 3)
	s.crash(s.others(leader, 4)...)
	s.expectNever("a server that was not added elects a leader", 10*ElectionTimeout, func() bool {
		return s.leader(leader, 4) != 0 && s.term(leader, 4) > term
	})
}

func (s *scenarioRun) promoteEarly() {
	s.client().write(1, 1)
	leader := s.awaitLeader()
	s.isolate(4)
	s.change(s.members(1, 2, 3), s.members(4))
	s.advanceTime(2 * ElectionTimeout)
	reply := s.ask(leader, Request{Kind: Change, Voters: s.members(1, 2, 3, 4)})
	if reply.Outcome != Refused || reply.Reason != NotCaughtUp {
		s.fail("asked to promote a server that has nothing, the leader answered %+v", reply)
	}
	s.heal()
	s.promote(s.members(1, 2, 3, 4))
}

func (s *scenarioRun) removeLeader() {
	c := s.client()
	c.add(1, 1)
	leader := s.awaitLeader()
	rest := s.others(leader)
	s.requestUntilDone("remove the leader", Request{Kind: Change, Voters: s.members(rest...)})
	s.await("another leads", 10*ElectionTimeout, func() bool {
		now := s.leader(rest...)
		return now != 0 && s.countFollowers(now, rest) == len(rest)
	})
	s.awaitMembers(s.members(rest...), nil)
	s.await("the removed leader leads no more", 10*ElectionTimeout, func() bool { return s.leader(leader) == 0 })
	c.add(1, 1)
	c.expect(1, 2)
}

func (s *scenarioRun) removeIsolatedServer() {
	s.client().write(1, 1)
	leader := s.awaitLeader()
	removed := s.others(leader)[0]
	s.isolate(removed)
	s.change(s.members(s.others(removed)...), nil)
	term := s.term(s.others(removed)...)
	s.heal()
	s.expectNever("a server that was removed deposes the leader", 10*ElectionTimeout, func() bool {
		return s.leader(s.others(removed)...) != leader || s.term(s.others(removed)...) != term
	})
}

func (s *scenarioRun) replaceAll() {
	c := s.client()
	voters := []int{1, 2, 3}
	for i, newcomer := range []int{4, 5, 6} {
		c.add(1, 1)
		s.admit(s.members(voters...), newcomer)
		voters = append(slices.DeleteFunc(voters, func(server int) bool { return server == i+1 }), newcomer)
		s.requestUntilDone("remove a server", Request{Kind: Change, Voters: s.members(voters...)})
		s.awaitMembers(s.members(voters...), nil)
		s.crash(i + 1)
	}
	c.add(1, 1)
	c.expect(1, 4)
}

// enterJoint adds servers 4 to 6 as learners, and lets them catch up. It then calls cut, and begins a change of the
// voters from servers 1 to 3 to the leader and servers 4 to 6. It returns the leader.
func (s *scenarioRun) enterJoint(cut func(leader int)) int {
	s.change(s.members(1, 2, 3), s.members(4, 5, 6))
	s.awaitApplied(s.all()...)
	leader := s.awaitLeader()
	s.advanceTime(ElectionTimeout / 2) // lets the leader find out that the learners have caught up
	cut(leader)
	reply := s.ask(leader, Request{Kind: Change, Voters: s.members(leader, 4, 5, 6)})
	if reply.Outcome != Done {
		s.fail("the leader would not begin a change: %+v", reply)
	}
	return leader
}

func (s *scenarioRun) changeNeedsOldMajority() {
	c := s.client()
	leader := s.enterJoint(func(leader int) { s.partition([]int{leader, 4, 5, 6}) })
	s.expectChangeBlocked(leader, c.newCommand(add, 1, 1, 0))
	c.expect(1, 1)
}

func (s *scenarioRun) changeNeedsNewMajority() {
	c := s.client()
	leader := s.enterJoint(func(int) { s.partition([]int{1, 2, 3}) })
	s.await("the leader has the joint configuration", 4*ElectionTimeout, func() bool {
		status, _ := s.status(leader)
		return len(status.Outgoing) > 0
	})
	s.expectChangeBlocked(leader, c.newCommand(add, 1, 1, 0))
	c.expect(1, 1)
}

// expectChangeBlocked checks that a leader whose change can't be committed neither leaves the
// joint configuration nor commits a command, and that it does both once the network heals.
func (s *scenarioRun) expectChangeBlocked(leader int, p *pendingCommand) {
	p.send(leader)
	s.expectNever("a majority of one half suffices", 4*ElectionTimeout, func() bool {
		status, _ := s.status(leader)
		over := len(status.Outgoing) == 0 && sameMembers(status.Voters, s.members(leader, 4, 5, 6))
		return over || p.poll().Outcome == Done
	})
	s.heal()
	p.finish()
	s.awaitSettled()
}

// awaitSettled waits until the leader's configuration is committed and not joint.
func (s *scenarioRun) awaitSettled() {
	s.await("the change is over", 60*ElectionTimeout, func() bool {
		status, ok := s.status(s.leader(s.all()...))
		return ok && status.Settled
	})
}

// electInJointConfiguration cuts the old voters off from the new voters, and gives all old voters the joint
// configuration. The old voters alone must not elect a leader.
func (s *scenarioRun) electInJointConfiguration() {
	c := s.client()
	leader := s.enterJoint(func(int) { s.partition([]int{1, 2, 3}) })
	s.await("the old members have the joint configuration", 4*ElectionTimeout, func() bool {
		return !slices.ContainsFunc([]int{1, 2, 3}, func(server int) bool {
			status, _ := s.status(server)
			return len(status.Outgoing) == 0
		})
	})
	s.crash(leader)
	s.restart(leader)
	s.expectNever("the old members elect one", 10*ElectionTimeout, func() bool { return s.leader(1, 2, 3) != 0 })
	s.heal()
	s.awaitLeader()
	s.awaitSettled()
	c.add(1, 1)
}

func (s *scenarioRun) changeTwice() {
	s.client().write(1, 1)
	leader := s.enterJoint(func(int) { s.partition([]int{1, 2, 3}) })
	reply := s.ask(leader, Request{Kind: Change, Voters: s.members(1, 2, 3)})
	if reply.Outcome != Refused || reply.Reason != ChangePending {
		s.fail("asked for a second change, the leader answered %+v", reply)
	}
	s.heal()
	s.awaitSettled()
}

func (s *scenarioRun) crashInChange() {
	c := s.client()
	s.change(s.members(1, 2, 3), s.members(4, 5, 6))
	for _, voters := range [][]int{{4, 5, 6}, {1, 2, 3}, {2, 4, 6}} {
		now := s.voters(s.awaitLeader())
		s.change(s.members(now...), s.members(s.others(now...)...))
		s.awaitApplied(s.all()...)
		leader := s.awaitLeader()
		s.ask(leader, Request{Kind: Change, Voters: s.members(voters...), Learners: s.members(s.others(voters...)...)})
		s.advanceTime(s.randomSpan(3))
		s.crash(leader)
		s.awaitSettled()
		c.add(1, 1)
		s.restart(leader)
	}
	c.expect(1, 3)
}

func (s *scenarioRun) shrink() {
	c := s.client()
	c.add(1, 1)
	last := s.awaitLeader()
	s.change(s.members(last), nil)
	s.crash(s.others(last)...)
	c.add(1, 1)
	s.restart(s.others(last)...)
	s.admit(s.members(last), s.others(last)...)
	s.crash(last)
	c.add(1, 1)
	c.expect(1, 3)
}

func (s *scenarioRun) addBySnapshot() {
	c := s.client()
	for range 10 {
		c.add(1, 1)
	}
	s.awaitApplied(1, 2, 3)
	for _, server := range []int{1, 2, 3} {
		s.compact(server)
	}
	s.admit(s.members(1, 2, 3), 4)
	s.awaitSnapshot(4, 0)
	c.expect(1, 10)
}

func (s *scenarioRun) crashAfterChange() {
	c := s.client()
	s.admit(s.members(1, 2, 3), 4)
	s.change(s.members(2, 3, 4), nil)
	c.add(1, 1)
	s.awaitApplied(2, 3, 4)
	for _, server := range []int{2, 3} {
		s.compact(server)
	}
	s.crash(s.all()...)
	s.restart(2, 3, 4)
	s.awaitLeader(2, 3, 4)
	s.awaitMembers(s.members(2, 3, 4), nil)
	c.expect(1, 1)
}

// commitAndWipe commits with one follower while the other is isolated, and then wipes the first
// follower's disk.
func (s *scenarioRun) commitAndWipe(c *client) (leader, behind, wiped int) {
	c.add(1, 1)
	s.awaitApplied(s.all()...)
	leader = s.awaitLeader()
	behind = s.others(leader)[0]
	wiped = s.others(leader)[1]
	s.isolate(behind)
	c.add(1, 1)
	s.wipe(wiped)
	return leader, behind, wiped
}

func (s *scenarioRun) wipedCannotVote() {
	c := s.client()
	leader, behind, wiped := s.commitAndWipe(c)
	s.crash(leader)
	s.heal()
	s.restart(wiped)
	s.expectNever("a server is elected by a wiped server", 12*ElectionTimeout, func() bool { return s.leader(behind, wiped) != 0 })
	s.restart(leader)
	s.awaitLeader(leader, behind)
	c.expect(1, 2)
	s.admitWiped(wiped)
}

func (s *scenarioRun) wipedCannotAcknowledge() {
	c := s.client()
	leader, behind, wiped := s.commitAndWipe(c)
	s.restart(wiped)
	o := c.newCommand(add, 1, 1, 0)
	o.send(leader)
	s.expectNever("a replica counts on a server that was not admitted", 6*ElectionTimeout, func() bool { return o.poll().Outcome == Done })
	s.heal()
	o.finish()
	s.awaitApplied(leader, behind)
	c.expect(1, 3)
	s.admitWiped(wiped)
}

// admitWiped removes a wiped server's old incarnation, and adds its new incarnation as a learner and then as a voter.
func (s *scenarioRun) admitWiped(wiped int) {
	rest := s.members(s.others(wiped)...)
	s.change(rest, s.members(wiped))
	s.promote(append(rest, s.member(wiped)))
}

func (s *scenarioRun) admitAgain() {
	c := s.client()
	for range 2 {
		_, _, wiped := s.commitAndWipe(c)
		s.restart(wiped)
		s.heal()
		s.admitWiped(wiped)
		s.crash(s.others(wiped)[0])
		c.add(1, 1)
		s.restart(s.others(wiped)[0])
	}
	c.expect(1, 6)
}
