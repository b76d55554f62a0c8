package contract

// A DiskCopier is a [Runner] that can restore an earlier copy of a server's disk. For other
// runners, the scenarios that need [OldDisks] are skipped.
type DiskCopier interface {
	// CopyDisk copies the disk of a crashed server. putBack restores the copy, and is called
	// after the server has crashed again.
	CopyDisk(c Cluster, server int) (putBack func() error, err error)
}

// copyDisk copies the disk of a server that is down.
func (s *scenarioRun) copyDisk(server int) (putBack func()) {
	back, err := s.copier.CopyDisk(s.cluster, server)
	s.must(err)
	s.logf("copy the disk of %d", server)
	return func() {
		s.must(back())
		s.servers[server].oldDisk = true
		s.logf("put the copy back into %d", server)
	}
}

// oldDiskCannotVote commits with one follower while the other is isolated, and then restores an
// earlier copy of the first follower's disk.
func (s *scenarioRun) oldDiskCannotVote() {
	c := s.client()
	c.add(1, 1)
	leader := s.awaitLeader()
	behind := s.others(leader)[0]
	old := s.others(leader)[1]
	s.awaitApplied(s.all()...)
	s.crash(old)
	putBack := s.copyDisk(old)
	s.restart(old)
	c.add(1, 1)
	s.awaitApplied(s.all()...)
	s.isolate(behind)
	c.add(1, 1)
	s.crash(old, leader)
	putBack()
	s.heal()
	s.restart(old)
	s.expectNever("a server is elected by an old disk", 12*ElectionTimeout, func() bool { return s.leader(behind, old) != 0 })
	s.wipe(old)
	s.restart(leader)
	s.awaitLeader(leader, behind)
	c.expect(1, 3)
	s.restart(old)
	s.admitWiped(old)
}
