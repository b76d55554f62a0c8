package contract

// sessions are the scenarios about client retries (§6.3).
var sessions = []Scenario{
	{
		Group: "sessions", Name: "exactly once across leader change",
		Setup: three, script: (*scenarioRun).onceAcrossLeaders,
	},
	{
		Group: "sessions", Name: "a command sent again has the answer it had",
		Setup: three, script: (*scenarioRun).sameAnswer,
	},
	{
		Group: "sessions", Name: "a command that comes late is not carried out",
		Setup: three, script: (*scenarioRun).lateCommand,
	},
	{Group: "sessions", Name: "one of many compare-and-swaps wins", Setup: three, script: (*scenarioRun).oneSwapWins},
	{
		Group: "sessions", Name: "exactly once although clients ask everybody at once",
		Setup: five, script: (*scenarioRun).sendToBothLeaders,
	},
}

func (s *scenarioRun) onceAcrossLeaders() {
	c := s.client()
	for i := range 8 {
		leader := s.awaitLeader()
		o := c.newCommand(add, 1, 1, 0)
		o.send(leader)
		s.advanceTime(Span(i % 3)) // long enough to commit, or too short
		s.isolate(leader)
		o.send(s.awaitLeader(s.others(leader)...))
		o.finish()
		s.heal()
	}
	c.expect(1, 8)
}

// resend retries a command that is already done, and reports whether it was answered.
func (p *pendingCommand) resend() bool {
	s := p.client.run
	reply := s.ask(p.client.target, Request{Kind: Propose, Body: p.op.command.encode()})
	if reply.Outcome != Done {
		p.client.nextTarget(reply)
		return false
	}
	if result, ok := parseResponse(reply.Body); !ok || result != p.op.answer {
		s.fail("%v was answered %+v, and when sent again % x", &p.op.command, p.op.answer, reply.Body)
	}
	return true
}

func (s *scenarioRun) sameAnswer() {
	c := s.client()
	other := s.client()
	o := c.newCommand(add, 1, 5, 0)
	o.finish()
	other.write(1, 100)
	s.crash(s.awaitLeader())
	s.awaitLeader(s.others(s.down()...)...)
	s.await("a command sent again is answered", 20*ElectionTimeout, o.resend)
	other.expect(1, 100)
}

func (s *scenarioRun) lateCommand() {
	c := s.client()
	o := c.newCommand(write, 1, 1, 0)
	o.finish()
	c.write(1, 2)
	late := s.ask(s.awaitLeader(), Request{Kind: Propose, Body: o.op.command.encode()})
	if _, carriedOut := parseResponse(late.Body); late.Outcome == Done && carriedOut {
		s.fail("a command that the session has gone beyond was answered % x", late.Body)
	}
	c.expect(1, 2)
}

func (s *scenarioRun) oneSwapWins() {
	list := s.clients(6)
	for round := range uint64(5) {
		before := list[0].read(1)
		leader := s.awaitLeader()
		var pending []*pendingCommand
		for i, c := range list {
			o := c.newCommand(compareAndSwap, 1, 10*(round+1)+uint64(i), before)
			o.send(leader)
			pending = append(pending, o)
		}
		winners := 0
		for _, o := range pending {
			if !o.finish().refused {
				winners++
			}
		}
		if winners != 1 {
			s.fail("%d of %d compare-and-swaps from one value took place", winners, len(pending))
		}
	}
}

// sendToBothLeaders sends every command repeatedly to the old and the new leader, so it may
// appear in the log several times.
func (s *scenarioRun) sendToBothLeaders() {
	c := s.client()
	for range 8 {
		leader := s.awaitLeader()
		s.isolate(leader)
		second := s.awaitLeader(s.others(leader)...)
		o := c.newCommand(add, 1, 1, 0)
		for _, server := range []int{leader, second, leader, second, second} {
			o.send(server)
		}
		s.heal()
		o.finish()
	}
	c.expect(1, 8)
}
