package contract

// disks are the scenarios about data that is written but not yet durable (§3.8, §10.2.1).
var disks = []Scenario{
	{
		Group: "disks", Name: "three of five disks lose their unsynced tail",
		Setup: five, Needs: []Capability{UnsyncedData}, script: (*scenarioRun).loseUnsyncedEntries,
	},
	{
		Group: "disks", Name: "acknowledges nothing that is not durable on a majority",
		Setup: three, Needs: []Capability{UnsyncedData}, script: (*scenarioRun).acknowledgeDurable,
	},
	{
		Group: "disks", Name: "a vote counts only when it is durable",
		Setup: three, Needs: []Capability{UnsyncedData}, script: (*scenarioRun).voteDurable,
	},
	{
		Group: "disks", Name: "a leader whose disk hangs is replaced",
		Setup: three, Needs: []Capability{UnsyncedData}, script: (*scenarioRun).hungLeader,
	},
	{
		Group: "disks", Name: "commits while the leader's own disk is slow",
		Setup: three, Needs: []Capability{UnsyncedData}, script: (*scenarioRun).slowLeader,
	},
	{
		Group: "disks", Name: "crashes between write and sync lose nothing acknowledged",
		Setup: three, Needs: []Capability{UnsyncedData}, script: (*scenarioRun).crashBeforeSync,
	},
}

// loseUnsyncedEntries crashes the leader and two followers with entries that are written but not yet
// durable, and so not acknowledged.
func (s *scenarioRun) loseUnsyncedEntries() {
	c := s.client()
	flooder := s.client()
	for round := range uint64(4) {
		c.add(1, 1)
		leader := s.awaitLeader()
		losers := append(s.pick(2, s.others(leader)), leader)
		s.holdDisk(losers...)
		o := flooder.newCommand(add, 2, 1, 0)
		o.send(leader)
		s.expectNever("two of five disks suffice", ElectionTimeout/2, func() bool { return o.poll().Outcome == Done })
		s.crash(losers...)
		s.advanceTime(ElectionTimeout / 2)
		s.restart(losers...)
		s.awaitLeader()
		c.expect(1, round+1)
	}
}

func (s *scenarioRun) acknowledgeDurable() {
	c := s.client()
	leader := s.awaitLeader()
	s.holdDisk(s.others(leader)...)
	o := c.newCommand(write, 1, 1, 0)
	o.send(leader)
	s.expectNever("one disk of three suffices", 2*ElectionTimeout, func() bool { return o.poll().Outcome == Done })
	s.releaseDisk(s.others(leader)...)
	o.finish()
	c.expect(1, 1)
}

// voteDurable crashes the leader, so that a candidate needs the vote of a server whose writes can't become durable. It
// repeats the experiment, because that server may happen to campaign first.
func (s *scenarioRun) voteDurable() {
	c := s.client()
	for range 4 {
		leader := s.awaitLeader()
		c.add(1, 1)
		s.awaitApplied(s.all()...)
		voter := s.pick(1, s.others(leader))[0]
		s.holdDisk(voter)
		s.crash(leader)
		s.expectNever("a vote counts that is not durable", 4*ElectionTimeout, func() bool { return s.leader(s.others(leader)...) != 0 })
		s.releaseDisk(voter)
		s.awaitLeader(s.others(leader)...)
		s.restart(leader)
	}
	c.expect(1, 4)
}

func (s *scenarioRun) hungLeader() {
	c := s.client()
	leader := s.awaitLeader()
	c.add(1, 1)
	s.holdDisk(leader)
	o := c.newCommand(add, 1, 1, 0)
	o.send(leader)
	s.await("another leads", 20*ElectionTimeout, func() bool {
		now := s.leader(s.all()...)
		return now != 0 && now != leader
	})
	o.finish()
	s.releaseDisk(leader)
	s.awaitApplied(s.all()...)
	c.expect(1, 2)
}

func (s *scenarioRun) slowLeader() {
	c := s.client()
	leader := s.awaitLeader()
	s.holdDisk(leader)
	o := c.newCommand(add, 1, 1, 0)
	o.send(leader)
	s.await("the others' disks suffice", ElectionTimeout, func() bool { return o.poll().Outcome == Done })
	s.releaseDisk(leader)
	c.expect(1, 1)
}

// crashBeforeSync repeatedly holds a disk and crashes its server, while a client writes.
func (s *scenarioRun) crashBeforeSync() {
	c := s.client()
	for range 12 {
		leader := s.awaitLeader()
		victim := s.pick(1, s.all())[0]
		s.holdDisk(victim)
		o := c.newCommand(add, 1, 1, 0)
		o.send(leader)
		s.advanceTime(s.randomSpan(8))
		o.poll()
		s.crash(victim)
		s.advanceTime(s.randomSpan(ElectionTimeout))
		s.restart(victim)
		o.finish()
	}
	c.expect(1, 12)
}
