package contract

// agreement holds the scenarios about log replication and commitment (§3.5, §3.6).
var agreement = []Scenario{
	{Group: "agreement", Name: "commits what is proposed", Setup: three, script: (*scenarioRun).commit},
	{
		Group: "agreement", Name: "commits while a minority is down, which then catches up",
		Setup: five, script: (*scenarioRun).commitWithoutMinority,
	},
	{
		Group: "agreement", Name: "acknowledges nothing without a majority",
		Setup: five, script: (*scenarioRun).commitNothing,
	},
	{
		Group: "agreement", Name: "answers clients that all write at once",
		Setup: three, script: (*scenarioRun).manyClients,
	},
	{Group: "agreement", Name: "a follower takes no proposals", Setup: three, script: (*scenarioRun).proposeToFollower},
	{
		Group: "agreement", Name: "what only a cut-off leader had gives way",
		Setup: three, script: (*scenarioRun).overwriteIsolatedLeader,
	},
	{
		Group: "agreement", Name: "backs up over long logs that differ",
		Setup: five, script: (*scenarioRun).backUpOverLongLogs,
	},
	{
		Group: "agreement", Name: "what a deposed leader left behind counts for nothing",
		Setup: five, script: (*scenarioRun).ignoreDeposedLeadersEntries,
	},
	{
		Group: "agreement", Name: "commits although messages are lost, doubled and late",
		Setup: five, Needs: []Capability{Disturbances}, script: (*scenarioRun).commitUnderLoss,
	},
	{
		Group: "agreement", Name: "late and doubled messages undo nothing",
		Setup: three, Needs: []Capability{Disturbances}, script: (*scenarioRun).lateMessages,
	},
	{
		Group: "agreement", Name: "Figure 8: an entry of an earlier term is not committed by counting",
		Setup: five, Needs: []Capability{OneWayCuts, Disturbances}, script: (*scenarioRun).figure8,
	},
}

func (s *scenarioRun) commit() {
	c := s.client()
	for i := range uint64(10) {
		c.write(1, i)
	}
	c.expect(1, 9)
	s.awaitApplied(s.all()...)
}

func (s *scenarioRun) commitWithoutMinority() {
	c := s.client()
	leader := s.awaitLeader()
	down := s.pick(2, s.others(leader))
	s.crash(down[0])
	c.add(1, 1)
	s.isolate(down[1])
	for range 10 {
		c.add(1, 1)
	}
	s.restart(down[0])
	s.heal()
	s.awaitApplied(s.all()...)
	c.expect(1, 11)
}

func (s *scenarioRun) commitNothing() {
	c := s.client()
	leader := s.awaitLeader()
	c.write(1, 1)
	s.isolate(s.pick(3, s.others(leader))...)
	o := c.newCommand(write, 1, 2, 0)
	o.send(leader)
	s.expectNever("a minority acknowledges", 8*ElectionTimeout, func() bool { return o.poll().Outcome == Done })
	s.heal()
	o.finish()
	c.expect(1, 2)
}

func (s *scenarioRun) manyClients() {
	var list []*pendingCommand
	for i, c := range s.clients(12) {
		list = append(list, c.newCommand(add, 1, 1<<i, 0))
	}
	leader := s.awaitLeader()
	for _, o := range list {
		o.send(leader)
	}
	for _, o := range list {
		if o.wait().Outcome != Done {
			o.finish()
		}
	}
	list[0].client.expect(1, 1<<12-1)
}

func (s *scenarioRun) proposeToFollower() {
	c := s.client()
	leader := s.awaitLeader()
	for _, follower := range s.others(leader) {
		o := c.newCommand(write, 1, 7, 0)
		o.send(follower)
		if reply := o.wait(); reply.Outcome != Refused || reply.Reason != NotLeader || reply.Leader != leader {
			s.fail("follower %d, of leader %d, answered a proposal by %+v", follower, leader, reply)
		}
	}
	c.expect(1, 0)
}

func (s *scenarioRun) overwriteIsolatedLeader() {
	c := s.client()
	other := s.client()
	first := s.awaitLeader()
	c.write(1, 1)
	s.isolate(first)
	var lost []*pendingCommand
	for i := range 3 {
		o := other.newCommand(write, 2, uint64(100+i), 0)
		o.send(first)
		lost = append(lost, o)
	}
	second := s.awaitLeader(s.others(first)...)
	c.write(1, 2)
	s.isolate(second)
	s.partition([]int{first, s.others(first, second)[0]})
	s.awaitLeader(first, s.others(first, second)[0])
	c.write(1, 3)
	s.heal()
	s.awaitApplied(s.all()...)
	for _, o := range lost {
		if o.poll().Outcome == Done {
			s.fail("%v was acknowledged by a leader that was cut off", &o.op.command)
		}
	}
	c.expect(2, 0)
	c.expect(1, 3)
}

// backUpOverLongLogs gives two leaders in a row long uncommitted logs, like the fast back-up test of MIT's
// labs.
func (s *scenarioRun) backUpOverLongLogs() {
	const many = 40
	c := s.client()
	flooder := s.client()
	c.write(1, 1)
	first := s.awaitLeader()
	with := s.others(first)[0]
	rest := s.others(first, with)
	s.partition([]int{first, with}, rest)
	flooder.flood(first, many)
	second := s.awaitLeader(rest...)
	for range many {
		c.add(1, 1)
	}
	lone := s.others(first, with, second)[0]
	s.partition([]int{second, lone}, []int{first, with})
	flooder.flood(second, many)
	last := s.others(first, with, second, lone)[0]
	s.partition([]int{first, with, last}, []int{second, lone})
	s.awaitLeader(first, with, last)
	for range many {
		c.add(1, 1)
	}
	s.heal()
	s.awaitApplied(s.all()...)
	c.expect(1, 1+2*many)
}

// flood proposes count commands without waiting for replies. Each command abandons the previous command.
func (c *client) flood(leader, count int) {
	for range count {
		c.newCommand(add, 2, 1, 0).send(leader)
	}
}

// ignoreDeposedLeadersEntries gives a follower a longer log than the next leader's, with entries from an earlier
// leader. These entries must not count as replicas of the new leader's entries.
func (s *scenarioRun) ignoreDeposedLeadersEntries() {
	c := s.client()
	flooder := s.client()
	for round := range uint64(4) {
		first := s.awaitLeader()
		with := s.pick(1, s.others(first))[0]
		rest := s.others(first, with)
		s.partition([]int{first, with}, rest)
		flooder.flood(first, 4)
		s.await("the follower holds what can't be committed", 4*ElectionTimeout, func() bool {
			mine, _ := s.status(first)
			return s.logReaches(with, mine.Last)
		})
		second := s.awaitLeader(rest...)
		s.crash(first)
		s.partition([]int{second, with})
		o := c.newCommand(add, 1, 1, 0)
		o.send(second)
		s.expectNever("two of five commit", 3*ElectionTimeout, func() bool { return o.poll().Outcome == Done })
		s.heal()
		s.restart(first)
		o.finish()
		c.expect(1, round+1)
	}
}

func (s *scenarioRun) commitUnderLoss() {
	s.disturb(Disturbance{LossPercent: 20, DuplicationPercent: 20, DelayMax: ElectionTimeout / 8})
	c := s.client()
	for range 30 {
		c.add(1, 1)
	}
	c.expect(1, 30)
}

// lateMessages delays and duplicates messages, so that old messages arrive after newer messages were acknowledged.
func (s *scenarioRun) lateMessages() {
	clients := s.clients(3)
	s.disturb(Disturbance{DuplicationPercent: 60, DelayMax: ElectionTimeout / 4})
	for range 15 {
		leader := s.awaitLeader()
		var list []*pendingCommand
		for _, c := range clients {
			o := c.newCommand(add, 1, 1, 0)
			o.send(leader)
			list = append(list, o)
			s.advanceTime(1)
		}
		for _, o := range list {
			o.finish()
		}
	}
	clients[0].expect(1, 45)
}

// figure8 follows Figure 3.7 of the dissertation (Figure 8 of the paper). A later leader replicates an entry of an old
// term to a majority. Then a server is elected that lacks the entry, and has an entry of an intermediate term instead.
func (s *scenarioRun) figure8() {
	c := s.client()
	flooder := s.client()
	for range 3 {
		s.figure8Once(flooder)
		s.disturb(Disturbance{})
		s.heal()
		s.restart(s.down()...)
		c.add(1, 1)
		s.awaitApplied(s.all()...)
	}
}

func (s *scenarioRun) figure8Once(flooder *client) {
	// (a) A leader has an entry on one follower only.
	a := s.awaitLeader()
	s.awaitApplied(s.all()...)
	b := s.others(a)[0]
	rest := s.others(a, b)
	s.partition([]int{a, b}, rest)
	flooder.flood(a, 1)
	mine, _ := s.status(a)
	old := mine.Last
	s.await("a follower has the entry", 4*ElectionTimeout, func() bool { return s.logReaches(b, old) })
	s.isolate(a, b)
	// (b) Another server is elected, and isolated before it replicates its first entry.
	s.disturb(Disturbance{DelayMax: ElectionTimeout / 8})
	e := 0
	s.await("another is elected", 40*ElectionTimeout, func() bool {
		e = s.leader(rest...)
		return e != 0
	})
	s.isolate(a, b, e)
	s.crash(e)
	// (c) The first leader and its follower reconnect to a third server, which receives the old entry but not the new
	// leader's first entry.
	c := s.others(a, b, e)[0]
	d := s.others(a, b, e)[1]
	s.partition([]int{a, b, c})
	s.await("the third server has the old entry", 40*ElectionTimeout, func() bool { return s.logReaches(c, old) })
	s.cutOneWay(a, c)
	s.cutOneWay(b, c)
	s.advanceTime(ElectionTimeout / 2)
	// (d) The remaining servers elect the leader of (b) again.
	s.isolate(a, b)
	s.restart(e)
	s.await("one of the others leads", 40*ElectionTimeout, func() bool { return s.leader(c, d, e) != 0 })
	s.advanceTime(2 * ElectionTimeout)
}
