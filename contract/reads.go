package contract

// reads are the scenarios about read consistency (§6.4).
var reads = []Scenario{
	{Group: "reads", Name: "a read sees what was written before it", Setup: three, script: (*scenarioRun).readWritten},
	{Group: "reads", Name: "no stale read from an isolated leader", Setup: three, script: (*scenarioRun).readIsolated},
	{
		Group: "reads", Name: "no stale read from a paused leader",
		Setup: three, Needs: []Capability{Pauses}, script: (*scenarioRun).readPaused,
	},
	{Group: "reads", Name: "no stale read from a new leader", Setup: three, script: (*scenarioRun).readAtNewLeader},
	{
		Group: "reads", Name: "a new leader answers no read before its term's first entry is committed",
		Setup: three, Needs: []Capability{UnsyncedData, Disturbances}, script: (*scenarioRun).readBeforeCommit,
	},
	{
		Group: "reads", Name: "a read at a follower sees what was written before it",
		Setup: three, Needs: []Capability{FollowerReads}, script: (*scenarioRun).readFollowers,
	},
	{
		Group: "reads", Name: "no read at a follower without a leader",
		Setup: three, Needs: []Capability{FollowerReads}, script: (*scenarioRun).readFollowerAlone,
	},
	{
		Group: "reads", Name: "a lease serves reads, and ends",
		Setup: three, Needs: []Capability{LeaseReads}, script: (*scenarioRun).readByLease,
	},
	{
		Group: "reads", Name: "a leader that hands over serves no more reads by lease",
		Setup: three, Needs: []Capability{LeaseReads, Transfers, OneWayCuts}, script: (*scenarioRun).readAfterTransfer,
	},
	{
		Group: "reads", Name: "a voter that restarts keeps to the lease it has granted",
		Setup: three, Needs: []Capability{LeaseReads}, script: (*scenarioRun).readAfterRestart,
	},
	{
		Group: "reads", Name: "a stale read is answered by anybody at any time",
		Setup: three, script: (*scenarioRun).readStale,
	},
	{
		Group: "reads", Name: "reads stay linearizable while leaders come and go",
		Setup: five, script: (*scenarioRun).readWhileElecting,
	},
}

func (s *scenarioRun) readWritten() {
	c := s.client()
	other := s.client()
	for i := range uint64(10) {
		c.write(1, i)
		other.expect(1, i)
	}
}

func (s *scenarioRun) readIsolated() {
	c := s.client()
	c.write(1, 1)
	first := s.awaitLeader()
	s.isolate(first)
	read := c.beginRead(first, 1, Linearizable)
	s.expectNever("a leader that is cut off answers", 2, func() bool { return read.poll().Outcome == Done })
	s.awaitLeader(s.others(first)...)
	other := s.client()
	other.write(1, 2)
	late := c.beginRead(first, 1, Linearizable)
	s.expectNever("a leader that was deposed answers", 4*ElectionTimeout, func() bool { return late.poll().Outcome == Done })
	s.heal()
	c.expect(1, 2)
}

func (s *scenarioRun) readPaused() {
	c := s.client()
	c.write(1, 1)
	first := s.awaitLeader()
	s.pause(first)
	s.awaitLeader(s.others(first)...)
	c.write(1, 2)
	s.resume(first)
	for range 8 {
		// The linearizability check catches a read of the old value.
		c.beginRead(first, 1, Linearizable).wait()
	}
	c.expect(1, 2)
}

// readAtNewLeader crashes the leader right after a write, and reads from all other servers until one
// answers.
func (s *scenarioRun) readAtNewLeader() {
	c := s.client()
	for i := range uint64(6) {
		first := s.awaitLeader()
		c.target = first
		c.write(1, i+1)
		s.crash(first)
		answered := false
		var list []*pendingRead
		for deadline := s.now + 20*ElectionTimeout; !answered && s.now < deadline; s.advanceTime(1) {
			for _, server := range s.others(first) {
				list = append(list, c.beginRead(server, 1, Linearizable))
			}
			for _, r := range list {
				answered = r.poll().Outcome == Done || answered
			}
		}
		s.restart(first)
	}
}

// readBeforeCommit elects a leader that does not know that the last entry is committed, and that can't commit an entry
// of its own because the disks are held. A read at that leader must not miss the last entry.
func (s *scenarioRun) readBeforeCommit() {
	c := s.client()
	other := s.client()
	for i := range uint64(4) {
		first := s.awaitLeader()
		s.awaitApplied(s.all()...)
		s.disturb(Disturbance{DelayMax: ElectionTimeout / 16})
		o := c.newCommand(write, 1, i+1, 0)
		o.send(first)
		s.await("it is acknowledged", ElectionTimeout, func() bool { return o.poll().Outcome == Done })
		s.isolate(first)
		s.crash(first)
		s.disturb(Disturbance{})
		rest := s.others(first)
		second := 0
		s.await("another leads", 20*ElectionTimeout, func() bool {
			second = s.leader(rest...)
			return second != 0
		})
		s.holdDisk(rest...)
		read := other.beginRead(second, 1, Linearizable)
		for range ElectionTimeout / 2 {
			read.poll()
			s.advanceTime(1)
		}
		s.releaseDisk(rest...)
		s.heal()
		s.restart(first)
	}
	c.expect(1, 4)
}

func (s *scenarioRun) readFollowers() {
	c := s.client()
	for i := range uint64(6) {
		c.write(1, i+1)
		leader := s.awaitLeader()
		for _, follower := range s.others(leader) {
			r := c.beginRead(follower, 1, Linearizable)
			if reply := r.wait(); reply.Outcome != Done || r.op.answer.value != i+1 {
				s.fail("follower %d, asked for what was written as %d, answered %d: %+v", follower, i+1, r.op.answer.value, reply)
			}
		}
	}
}

func (s *scenarioRun) readFollowerAlone() {
	c := s.client()
	c.write(1, 1)
	follower := s.others(s.awaitLeader())[0]
	s.isolate(follower)
	c.write(1, 2)
	r := c.beginRead(follower, 1, Linearizable)
	s.expectNever("a follower that is cut off answers", 4*ElectionTimeout, func() bool { return r.poll().Outcome == Done })
}

func (s *scenarioRun) readByLease() {
	c := s.client()
	c.write(1, 1)
	leader := s.awaitLeader()
	s.await("a read by lease is served", 4*ElectionTimeout, func() bool {
		return c.beginRead(leader, 1, Lease).wait().Outcome == Done
	})
	s.isolate(leader)
	s.advanceTime(2 * ElectionTimeout)
	if reply := c.beginRead(leader, 1, Lease).wait(); reply.Outcome != Refused {
		s.fail("two election timeouts after it was cut off the leader answered a read by lease with %+v", reply)
	}
	second := s.awaitLeader(s.others(leader)...)
	c.write(1, 2)
	// The linearizability check catches an election during the old lease.
	c.beginRead(second, 1, Lease).wait()
	c.beginRead(leader, 1, Lease).wait()
}

// readAfterTransfer cuts all links to a leader that has sent TimeoutNow, so it does not learn
// that it is deposed.
func (s *scenarioRun) readAfterTransfer() {
	c := s.client()
	for i := range uint64(4) {
		c.write(1, 2*i+1)
		first := s.awaitLeader()
		second := s.others(first)[0]
		s.awaitApplied(s.all()...)
		s.advanceTime(ElectionTimeout / 2) // so that there is a lease and nothing in flight
		s.transfer(first, second)
		if i%2 == 1 {
			s.ask(first, Request{Kind: Transfer}) // aborts the transfer, too late
		}
		for _, other := range s.others(first) {
			s.cutOneWay(other, first)
		}
		s.readOldWhileWriting(c, first, s.others(first), 2*i+2)
		s.heal()
	}
}

// readAfterRestart restarts the only follower that supports a leader's lease, while a rival needs that follower's vote.
func (s *scenarioRun) readAfterRestart() {
	c := s.client()
	for i := range uint64(16) {
		c.write(1, 2*i+1)
		first := s.awaitLeader()
		voter := s.others(first)[0]
		rival := s.others(first)[1]
		s.awaitApplied(s.all()...)
		s.partition([]int{first, voter})
		s.advanceTime(ElectionTimeout + s.randomSpan(ElectionTimeout))
		s.crash(voter)
		s.partition([]int{voter, rival})
		s.restart(voter)
		s.readOldWhileWriting(c, first, []int{voter, rival}, 2*i+2)
		s.heal()
	}
}

// readOldWhileWriting reads by lease from a leader that is being replaced, while a client writes
// to its successor. The linearizability check catches a read that misses an acknowledged write.
func (s *scenarioRun) readOldWhileWriting(c *client, old int, others []int, value uint64) {
	o := c.newCommand(write, 1, value, 0)
	for range ElectionTimeout {
		if leader := s.leader(others...); leader != 0 && len(o.calls) == 0 {
			o.send(leader)
		}
		if len(o.calls) > 0 {
			o.poll()
		}
		c.beginRead(old, 1, Lease).poll()
		s.advanceTime(1)
	}
	s.heal()
	o.finish()
}

func (s *scenarioRun) readStale() {
	c := s.client()
	c.write(1, 1)
	s.awaitApplied(s.all()...)
	s.isolate(s.all()...)
	s.advanceTime(3 * ElectionTimeout)
	for _, server := range s.all() {
		r := c.beginRead(server, 1, Stale)
		if reply := r.wait(); reply.Outcome != Done || r.op.answer.value != 1 {
			s.fail("server %d answered a stale read with %+v, value %d", server, reply, r.op.answer.value)
		}
	}
}

func (s *scenarioRun) readWhileElecting() {
	writer := s.client()
	reader := s.client()
	var list []*pendingRead
	for range 12 {
		leader := s.awaitLeader()
		o := writer.newCommand(add, 1, 1, 0)
		o.send(leader)
		s.isolate(leader)
		for range 3 * ElectionTimeout / 4 {
			for _, server := range s.pick(2, s.all()) {
				list = append(list, reader.beginRead(server, 1, Linearizable))
			}
			s.advanceTime(1)
			for _, r := range list {
				r.poll()
			}
			list = list[max(0, len(list)-40):]
		}
		s.heal()
		o.finish()
	}
	reader.expect(1, 12)
}
