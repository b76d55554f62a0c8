package cluster

import (
	"cmp"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// ClockError is by how much clocks err at most, in parts per million.
func (c *Cluster) ClockError() int64 {
	if c.Healed {
		return int64(c.Options.ClockErrorPPM)
	}
	return int64(cmp.Or(c.Options.ClockSlewPPM, c.Options.ClockErrorPPM)) + int64(c.Options.ClockExcessPPM)
}

// DrawClockRate gives a server's clock a random rate within the error bound, most often an
// extreme one.
func (s *Server) DrawClockRate() {
	c := s.Cluster
	bound := c.ClockError()
	rates := [...]int64{0, bound, -bound, int64(c.Decisions.Draw(uint64(2*bound)+1)) - bound}
	s.SetClockRate(rates[c.Decisions.Draw(uint64(len(rates)))])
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
	s.timeoutChange = timeoutChange{}
	switch {
	case o.ShorterTimeouts > 0:
		s.Timeout *= 2
	case o.UnequalTimeouts:
		s.Timeout += s.Cluster.Decisions.Between(0, o.ElectionTimeout)
	}
}

// A timeoutChange is a server's part in the fault that shortens the election timeout.
type timeoutChange struct {
	configured   bool   // its next start has the shorter timeout
	earlier      uint64 // the timeout that it had before
	earlierUntil uint64 // when no lease can count on the earlier timeout any more
	heardShorter bool   // since its start, it has had a message from a server whose timeout is shorter than its own
}

// ShortenTimeouts configures all servers with Options.ElectionTimeout, and restarts them at once, except for the leader.
func (c *Cluster) ShortenTimeouts(leader *Server) {
	for _, s := range c.Servers[:c.Count] {
		s.timeoutChange.configured = true
		if s != leader && s.Up {
			c.Coverage[coverage.Crashes]++
			s.restart(c.Decisions.Between(options.Millisecond, c.Options.Heartbeat))
		}
	}
}

// adoptTimeout gives a starting server the timeout that it is configured with.
func (s *Server) adoptTimeout() {
	c := s.Cluster
	change := &s.timeoutChange
	change.heardShorter = false
	if change.configured && s.Timeout > c.Options.ElectionTimeout {
		// Twice the timeout allows for slow clocks.
		change.earlier = s.Timeout
		change.earlierUntil = c.Now + 2*s.Timeout
		s.Timeout = c.Options.ElectionTimeout
	}
}

// honorEarlierLease tells the core of an earlier, longer timeout at every start while a lease may count on that timeout.
// Servers do likewise (package server).
func (s *Server) honorEarlierLease() {
	if c := s.Cluster; c.Now < s.timeoutChange.earlierUntil {
		c.CountRare(coverage.EarlierLeaseHonored)
		s.Driver.HonorEarlierLease(raft.Duration(s.timeoutChange.earlier))
	}
}

// VoterTimeoutsAllowLease reports whether a leader may serve a read by its lease: not where a voter has a shorter election
// timeout, and may elect another leader while the lease holds. Servers refuse it likewise (package server).
func (s *Server) VoterTimeoutsAllowLease() bool {
	if s.Cluster.Options.ShorterTimeouts > 0 { // A leader learns of a changed timeout only from the voter's messages.
		return !s.timeoutChange.heardShorter
	}
	if !s.Cluster.Options.UnequalTimeouts {
		return true
	}
	configuration, _ := s.Driver.Node().Configuration()
	return s.Cluster.VotersOf(configuration, func(voter *Server) bool { return voter.Timeout < s.Timeout }) == 0
}
