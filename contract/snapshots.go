package contract

// snapshots are the scenarios about log compaction and about catching up from a snapshot (§5).
var snapshots = []Scenario{
	{
		Group: "snapshots", Name: "a compacted log goes on",
		Setup: three, Needs: []Capability{Snapshots}, script: (*scenarioRun).compactAll,
	},
	{
		Group: "snapshots", Name: "a lagging server catches up by snapshot",
		Setup: three, Needs: []Capability{Snapshots}, script: (*scenarioRun).catchUp,
	},
	{
		Group: "snapshots", Name: "a lagging server catches up by snapshot under loss",
		Setup: three, Needs: []Capability{Snapshots, Disturbances}, script: (*scenarioRun).catchUpUnderLoss,
	},
	{
		Group: "snapshots", Name: "everything survives when all crash after compaction",
		Setup: three, Needs: []Capability{Snapshots}, script: (*scenarioRun).crashAfterCompaction,
	},
	{
		Group: "snapshots", Name: "a new leader goes on with a snapshot that the old one began to send",
		Setup: three, Needs: []Capability{Snapshots, Disturbances}, script: (*scenarioRun).changeLeaderWhileSending,
	},
	{
		Group: "snapshots", Name: "a server that crashes while it is sent a snapshot catches up",
		Setup: three, Needs: []Capability{Snapshots, Disturbances}, script: (*scenarioRun).crashWhileReceiving,
	},
	{
		Group: "snapshots", Name: "a snapshot takes the place of a log that differs",
		Setup: five, Needs: []Capability{Snapshots}, script: (*scenarioRun).replaceLog,
	},
	{
		Group: "snapshots", Name: "sessions survive in snapshots",
		Setup: three, Needs: []Capability{Snapshots}, script: (*scenarioRun).sessionsInSnapshots,
	},
	{
		Group: "snapshots", Name: "servers compact, crash and lag under load",
		Setup: three, Needs: []Capability{Snapshots}, script: (*scenarioRun).compactUnderLoad,
	},
}

// fillAndCompact writes 0 to 9 to register 1, and compacts every server's log.
func (s *scenarioRun) fillAndCompact(c *client) {
	for i := range uint64(10) {
		c.write(1, i)
	}
	s.awaitApplied(s.all()...)
	for _, server := range s.all() {
		s.compact(server)
	}
}

func (s *scenarioRun) compactAll() {
	c := s.client()
	s.fillAndCompact(c)
	c.write(2, 2)
	c.expect(1, 9)
}

// isolateUntilCompacted isolates a server until the others have compacted entries that it lacks.
func (s *scenarioRun) isolateUntilCompacted(c *client, server int) {
	s.isolate(server)
	for i := range uint64(10) {
		c.write(1, 100+i)
	}
	s.awaitApplied(s.others(server)...)
	for _, other := range s.others(server) {
		s.compact(other)
	}
}

// awaitSnapshot waits until a server has caught up, and checks that it received a snapshot: its log must now begin
// beyond had, which was its last index before.
func (s *scenarioRun) awaitSnapshot(server int, had uint64) {
	s.awaitApplied(server)
	// A server may apply a snapshot at once, but report the new first index only when the snapshot is durable.
	for waited := Span(0); ; waited++ {
		status, _ := s.status(server)
		if status.First > had+1 {
			return
		}
		if waited >= 5*ElectionTimeout {
			s.fail("server %d has its log from %d on: it had up to %d, and should have been sent a snapshot", server, status.First, had)
		}
		s.advanceTime(1)
	}
}

func (s *scenarioRun) catchUp() {
	c := s.client()
	server := s.others(s.awaitLeader())[0]
	before, _ := s.status(server)
	s.isolateUntilCompacted(c, server)
	s.heal()
	s.awaitSnapshot(server, before.Last)
	c.expect(1, 109)
}

func (s *scenarioRun) catchUpUnderLoss() {
	c := s.client()
	server := s.others(s.awaitLeader())[0]
	before, _ := s.status(server)
	s.isolateUntilCompacted(c, server)
	s.disturb(Disturbance{LossPercent: 25, DuplicationPercent: 20, DelayMax: ElectionTimeout / 16})
	s.heal()
	s.awaitSnapshot(server, before.Last)
	c.write(1, 1)
	c.expect(1, 1)
}

func (s *scenarioRun) crashAfterCompaction() {
	c := s.client()
	s.fillAndCompact(c)
	c.write(2, 5)
	s.crash(s.all()...)
	s.restart(s.all()...)
	c.expect(1, 9)
	c.expect(2, 5)
}

func (s *scenarioRun) changeLeaderWhileSending() {
	c := s.client()
	first := s.awaitLeader()
	server := s.others(first)[0]
	before, _ := s.status(server)
	s.isolateUntilCompacted(c, server)
	s.disturb(Disturbance{DelayMax: ElectionTimeout / 8})
	s.heal()
	s.advanceTime(s.randomSpan(ElectionTimeout))
	s.crash(s.awaitLeader(s.others(server)...))
	s.awaitLeader(s.others(s.down()...)...)
	s.awaitSnapshot(server, before.Last)
	c.expect(1, 109)
}

func (s *scenarioRun) crashWhileReceiving() {
	c := s.client()
	server := s.others(s.awaitLeader())[0]
	before, _ := s.status(server)
	s.isolateUntilCompacted(c, server)
	s.disturb(Disturbance{DelayMax: ElectionTimeout / 8})
	s.heal()
	for range 4 {
		s.advanceTime(s.randomSpan(ElectionTimeout))
		s.crash(server)
		s.restart(server)
	}
	s.awaitSnapshot(server, before.Last)
	c.expect(1, 109)
}

// replaceLog gives a server entries that are never committed, which a snapshot then replaces.
func (s *scenarioRun) replaceLog() {
	c := s.client()
	flooder := s.client()
	first := s.awaitLeader()
	s.awaitApplied(s.all()...)
	before, _ := s.status(first)
	s.isolate(first)
	flooder.flood(first, 20)
	s.awaitLeader(s.others(first)...)
	for i := range uint64(10) {
		c.write(1, i)
	}
	s.awaitApplied(s.others(first)...)
	for _, other := range s.others(first) {
		s.compact(other)
	}
	s.heal()
	s.awaitSnapshot(first, before.Last)
	c.expect(1, 9)
	c.expect(2, 0)
}

func (s *scenarioRun) sessionsInSnapshots() {
	c := s.client()
	server := s.others(s.awaitLeader())[0]
	o := c.newCommand(add, 1, 1, 0)
	o.finish()
	s.isolateUntilCompacted(s.client(), server)
	s.heal()
	s.awaitApplied(s.all()...)
	s.crash(s.all()...)
	s.restart(s.all()...)
	s.await("a command from before the snapshot is answered as it was", 20*ElectionTimeout, o.resend)
	c.expect(1, 109)
}

// compactUnderLoad is the snapshot test of MIT's labs: all servers compact continually, while one
// at a time lags or crashes.
func (s *scenarioRun) compactUnderLoad() {
	c := s.client()
	for round := range uint64(6) {
		leader := s.awaitLeader()
		victim := s.pick(1, s.all())[0]
		if s.random.IntN(2) == 0 {
			s.isolate(victim)
		} else {
			s.crash(victim)
		}
		for range 5 {
			c.add(1, 1)
		}
		if leader == victim {
			s.awaitLeader(s.others(victim)...)
		}
		for _, other := range s.others(victim) {
			s.compact(other)
		}
		s.heal()
		s.restart(s.down()...)
		s.awaitApplied(s.all()...)
		c.expect(1, 5*(round+1))
	}
}
