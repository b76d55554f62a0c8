package contract

// churnScenarios combine faults and operator actions, like the unreliable churn tests of MIT's
// labs.
var churnScenarios = []Scenario{
	{
		Group: "upheaval", Name: "reliable churn: servers come and go while clients write",
		Setup: five, script: (*scenarioRun).reliableChurn,
	},
	{
		Group: "upheaval", Name: "unreliable churn: and messages are lost, doubled and late",
		Setup: five, Needs: []Capability{Disturbances}, script: (*scenarioRun).unreliableChurn,
	},
	{
		Group: "upheaval", Name: "Figure 8 unreliable: leaders come and go and messages are lost",
		Setup: five, Needs: []Capability{Disturbances}, script: (*scenarioRun).figure8Unreliable,
	},
	{
		Group: "upheaval", Name: "links come and go, each for itself",
		Setup: five, Needs: []Capability{OneWayCuts}, script: (*scenarioRun).flappingLinks,
	},
	{
		Group: "upheaval", Name: "paused servers come back into another time",
		Setup: five, Needs: []Capability{Pauses}, script: (*scenarioRun).pauseChurn,
	},
	{
		Group: "upheaval", Name: "members change while servers come and go",
		Setup: threeAndSpares, Needs: []Capability{Membership}, script: (*scenarioRun).memberChurn,
	},
	{
		Group: "upheaval", Name: "mixed versions",
		Setup: Setup{Servers: 3, Founders: 3, Earlier: true}, Needs: []Capability{MixedVersions}, script: (*scenarioRun).mixedVersions,
	},
}

// churn runs rounds in which clients write and read at random servers, and then a fault is
// injected.
func (s *scenarioRun) churn(rounds int, injectFault func()) {
	clients := s.clients(4)
	pending := make([]*pendingCommand, len(clients))
	for range rounds {
		for i, c := range clients {
			if o := pending[i]; o == nil || o.poll().Outcome == Done {
				pending[i] = c.newCommand(add, 1+i%2, 1, 0)
			}
			c.target = s.pick(1, s.all())[0]
			if leader := s.leader(s.all()...); leader != 0 && s.random.IntN(2) == 0 {
				c.target = leader
			}
			pending[i].send(c.target)
			if s.random.IntN(3) == 0 {
				c.beginRead(c.target, 1, Linearizable).wait()
			}
		}
		injectFault()
		s.advanceTime(s.randomSpan(ElectionTimeout))
	}
	s.heal()
	s.restart(s.down()...)
	for _, o := range pending {
		o.finish()
	}
}

// randomFault crashes, restarts or isolates a server, or heals the network.
func (s *scenarioRun) randomFault() {
	down := s.down()
	switch s.random.IntN(4) {
	case 0:
		if len(down) < 2 {
			s.crash(s.pick(1, s.others(down...))[0])
		}
	case 1:
		if len(down) > 0 {
			s.restart(s.pick(1, down)[0])
		}
	case 2:
		s.isolate(s.pick(1, s.all())[0])
	case 3:
		s.heal()
	}
}

func (s *scenarioRun) reliableChurn() { s.churn(20, s.randomFault) }

func (s *scenarioRun) unreliableChurn() {
	s.disturb(Disturbance{LossPercent: 10, DuplicationPercent: 10, DelayMax: ElectionTimeout / 8})
	s.churn(20, s.randomFault)
}

func (s *scenarioRun) figure8Unreliable() {
	s.disturb(Disturbance{LossPercent: 10, DuplicationPercent: 10, DelayMax: ElectionTimeout / 4})
	flooder := s.client()
	for round := range 40 {
		if leader := s.leader(s.all()...); leader != 0 {
			flooder.flood(leader, 1)
			if s.random.IntN(2) == 0 {
				s.isolate(s.pick(1+s.random.IntN(2), s.all())...)
			}
		}
		s.advanceTime(s.randomSpan(ElectionTimeout))
		if round%8 == 7 {
			s.heal()
		}
	}
	s.heal()
	s.client().add(1, 1)
}

func (s *scenarioRun) flappingLinks() {
	s.churn(20, func() {
		pair := s.pick(2, s.all())
		s.cutOneWay(pair[0], pair[1])
		if s.random.IntN(4) == 0 {
			s.heal()
		}
	})
}

func (s *scenarioRun) pauseChurn() {
	paused := 0
	s.churn(16, func() {
		switch {
		case paused != 0:
			s.resume(paused)
			paused = 0
		case s.random.IntN(2) == 0 && s.leader(s.all()...) != 0:
			paused = s.leader(s.all()...)
			s.pause(paused)
		default:
			paused = s.pick(1, s.all())[0]
			s.pause(paused)
		}
	})
	if paused != 0 {
		s.resume(paused)
	}
}

// memberChurn repeatedly requests three random voters, with all other servers as learners, while servers crash and
// restart.
func (s *scenarioRun) memberChurn() {
	s.change(s.members(1, 2, 3), s.members(4, 5, 6))
	s.churn(24, func() {
		down := s.down()
		switch {
		case len(down) > 0:
			s.restart(down...)
		case s.random.IntN(3) == 0:
			s.crash(s.pick(1, s.all())[0])
		}
		leader := s.leader(s.all()...)
		status, ok := s.status(leader)
		if !ok || !status.Settled {
			return
		}
		voters := s.pick(3, s.all())
		s.cluster.Ask(leader, Request{Kind: Change, Voters: s.members(voters...), Learners: s.members(s.others(voters...)...)})
	})
}

// mixedVersions upgrades one server after another while a client writes, and forces an election with each mixture of
// versions.
func (s *scenarioRun) mixedVersions() {
	c := s.client()
	for i, server := range s.all() {
		c.add(1, 1)
		s.upgrade(server)
		s.crash(s.awaitLeader())
		c.add(1, 1)
		s.restart(s.down()...)
		s.awaitApplied(s.all()...)
		c.expect(1, 2*uint64(i+1))
	}
}
