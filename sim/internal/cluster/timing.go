package cluster

import "cmp"

// ClockError is by how much clocks err at most, in parts per million.
func (w *Cluster) ClockError() int64 {
	if w.Healed {
		return int64(w.Options.ClockErrorPPM)
	}
	return int64(cmp.Or(w.Options.ClockSlewPPM, w.Options.ClockErrorPPM)) + int64(w.Options.ClockExcessPPM)
}

// DrawClockRate gives a server's clock a random rate within the error bound, most often an
// extreme one.
func (s *Server) DrawClockRate() {
	w := s.Cluster
	bound := w.ClockError()
	rates := [...]int64{0, bound, -bound, int64(w.Decisions.Draw(uint64(2*bound)+1)) - bound}
	s.SetClockRate(rates[w.Decisions.Draw(uint64(len(rates)))])
}

// SetClockRate gives a server's clock a rate.
func (s *Server) SetClockRate(ratePPM int64) {
	s.Clock.SetRate(ratePPM)
	s.DueAt = 0
	if s.Up {
		s.Schedule()
	}
}

// chooseTimeout gives the server an election timeout of its own, if the options ask for that: up to twice the
// shortest there may be.
func (s *Server) chooseTimeout() {
	o := &s.Cluster.Options
	s.Timeout = o.ElectionTimeout
	if o.UnequalTimeouts {
		s.Timeout += s.Cluster.Decisions.Between(0, o.ElectionTimeout)
	}
}

// VoterTimeoutsAllowLease reports whether a leader may serve a read by its lease: not where a voter has a shorter election
// timeout, and may elect another leader while the lease holds. Servers refuse it likewise (package server).
func (s *Server) VoterTimeoutsAllowLease() bool {
	if !s.Cluster.Options.UnequalTimeouts {
		return true
	}
	configuration, _ := s.Driver.Node().Configuration()
	return s.Cluster.VotersOf(configuration, func(voter *Server) bool { return voter.Timeout < s.Timeout }) == 0
}
