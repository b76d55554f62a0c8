package contract

// persistence holds the scenarios about what must survive crashes (§3.8).
var persistence = []Scenario{
	{Group: "persistence", Name: "everything survives when all crash", Setup: three, script: (*scenarioRun).crashAll},
	{
		Group: "persistence", Name: "what is committed survives crashes of everybody in turn",
		Setup: five, script: (*scenarioRun).crashInTurn,
	},
	{
		Group: "persistence", Name: "the leader crashes with every command",
		Setup: three, script: (*scenarioRun).crashLeaders,
	},
	{
		Group: "persistence", Name: "a follower that crashes again and again catches up",
		Setup: three, script: (*scenarioRun).crashFollower,
	},
	{
		Group: "persistence", Name: "terms and votes survive crashes in elections",
		Setup: three, script: (*scenarioRun).crashInElections,
	},
	{
		Group: "persistence", Name: "a rolling restart loses nothing",
		Setup: three, script: (*scenarioRun).rollingRestart,
	},
	{
		Group: "persistence", Name: "Figure 8: leaders crash before what they have is committed",
		Setup: five, script: (*scenarioRun).figure8Crashes,
	},
}

func (s *scenarioRun) crashAll() {
	c := s.client()
	for i := range uint64(5) {
		c.write(int(i), i)
	}
	s.crash(s.all()...)
	s.restart(s.all()...)
	for i := range uint64(5) {
		c.expect(int(i), i)
	}
}

func (s *scenarioRun) crashInTurn() {
	c := s.client()
	for round := range uint64(3) {
		c.add(1, 1)
		leader := s.awaitLeader()
		down := s.pick(2, s.others(leader))
		s.crash(down...)
		c.add(1, 1)
		s.crash(leader)
		s.restart(down...)
		s.awaitLeader(s.others(leader)...)
		c.add(1, 1)
		s.restart(leader)
		c.expect(1, 3*(round+1))
	}
}

func (s *scenarioRun) crashLeaders() {
	c := s.client()
	for i := range uint64(8) {
		leader := s.awaitLeader()
		o := c.newCommand(add, 1, 1, 0)
		o.send(leader)
		s.advanceTime(Span(i % 4))
		s.crash(leader)
		s.awaitLeader(s.others(leader)...)
		o.finish()
		s.restart(leader)
	}
	c.expect(1, 8)
}

func (s *scenarioRun) crashFollower() {
	c := s.client()
	leader := s.awaitLeader()
	follower := s.others(leader)[0]
	for range 8 {
		s.crash(follower)
		c.add(1, 1)
		s.restart(follower)
		s.advanceTime(s.randomSpan(4))
	}
	s.awaitApplied(follower)
	c.expect(1, 8)
}

// crashInElections crashes candidates and servers that have just voted. It relies on the
// continuous check that no term has two leaders.
func (s *scenarioRun) crashInElections() {
	c := s.client()
	for range 10 {
		leader := s.awaitLeader()
		s.crash(leader)
		s.advanceTime(ElectionTimeout + s.randomSpan(ElectionTimeout))
		victim := s.pick(1, s.others(leader))[0]
		s.crash(victim)
		s.restart(leader, victim)
	}
	c.add(1, 1)
}

// randomSpan returns a duration below limit.
func (s *scenarioRun) randomSpan(limit Span) Span { return Span(s.random.IntN(int(limit))) }

func (s *scenarioRun) rollingRestart() {
	c := s.client()
	for _, server := range s.all() {
		o := c.newCommand(add, 1, 1, 0)
		o.send(s.awaitLeader())
		s.crash(server)
		s.advanceTime(2)
		s.restart(server)
		o.finish()
		s.awaitApplied(s.all()...)
	}
	c.expect(1, 3)
}

// figure8Crashes is the Figure 8 test of MIT's labs: most leaders crash before their entries are
// committed.
func (s *scenarioRun) figure8Crashes() {
	flooder := s.client()
	for range 40 {
		if leader := s.leader(s.all()...); leader != 0 {
			flooder.flood(leader, 1)
			s.advanceTime(s.randomSpan(4))
			if s.random.IntN(3) > 0 {
				s.crash(leader)
			}
		}
		s.advanceTime(s.randomSpan(ElectionTimeout))
		for down := s.down(); len(down) > 2; down = s.down() {
			s.restart(s.pick(1, down)[0])
		}
	}
	s.restart(s.down()...)
	s.client().add(1, 1)
}
