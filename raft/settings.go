package raft

// check returns BadSettings if a setting is out of its range, or OK.
func (s *Settings) check() Code {
	switch {
	case s.Heartbeat == 0 || s.ElectionTimeout/3 < s.Heartbeat || s.ElectionTimeout > 1<<50,
		s.MaxMessageBytes == 0 || s.MaxInflightBytes < s.MaxMessageBytes,
		s.MaxUncommittedBytes < s.MaxMessageBytes || s.MaxUncommittedBytes >= 1<<31,
		s.ChunkBytes == 0 || s.Reserve == 0 || s.Reserve >= MaxTermRuns,
		s.ChunksInFlight > 1 && uint64(s.ChunksInFlight)*uint64(s.ChunkBytes) >= 1<<31,
		s.StallTimeout != 0 && s.StallTimeout < s.ElectionTimeout,
		s.MaxClockErrorPPM >= 1_000_000:
		return BadSettings
	}
	return OK
}

// stickiness returns how long a voter denies votes after it has heard from a leader (§4.2.3): the shortest
// election timeout minus one heartbeat interval. When a leader fails, its last message may reach some voters later than
// others. Without the margin, the later voters could still be denying votes when the first follower times out and asks
// for their votes.
func (s *Settings) stickiness() Duration { return s.ElectionTimeout - s.Heartbeat }

// lease returns how long a leader may serve reads after the start of a heartbeat round that a quorum has acknowledged
// (§6.4.1). The lease must end before those voters are willing to vote again (see [Settings.stickiness]), even if the
// leader's clock is as slow, and the voters' clocks are as fast, as MaxClockErrorPPM allows.
func (s *Settings) lease() Duration {
	const million = 1_000_000
	return s.stickiness() / (million + Duration(s.MaxClockErrorPPM)) * (million - Duration(s.MaxClockErrorPPM))
}
