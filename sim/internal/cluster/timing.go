package cluster

import (
	"cmp"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// ClockError returns the maximum drift of a clock, in parts per million.
func (c *Cluster) ClockError() int64 {
	if c.Healed {
		return int64(c.Options.ClockErrorPPM)
	}
	return int64(cmp.Or(c.Options.ClockSlewPPM, c.Options.ClockErrorPPM)) + int64(c.Options.ClockExcessPPM)
}

// DrawClockRate gives a server's clock a random rate within the bound on drift. In half of the calls, the clock becomes
// as fast or as slow as the bound allows.
func (s *Server) DrawClockRate() {
	c := s.Cluster
	bound := c.ClockError()
	rates := [...]int64{0, bound, -bound, int64(c.Decisions.Draw(uint64(2*bound)+1)) - bound}
	s.SetClockRate(rates[c.Decisions.Draw(uint64(len(rates)))])
}

// SetClockRate sets the drift of a server's clock, and reschedules the node's deadline accordingly.
func (s *Server) SetClockRate(ratePPM int64) {
	s.Clock.SetRate(ratePPM)
	s.DueAt = 0
	if s.Up {
		s.Schedule()
	}
}

// chooseTimeout sets the server's initial election timeout. It is Options.ElectionTimeout, or up to twice that value if
// the options ask for unequal timeouts or for timeouts that are shortened later.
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

// A timeoutChange tracks a server's switch to a shorter election timeout, which the fault Options.ShorterTimeouts
// causes.
type timeoutChange struct {
	configured   bool   // the server uses the shorter timeout from its next start on
	earlier      uint64 // the timeout before the change
	earlierUntil uint64 // the time by which every lease based on the earlier timeout has expired
	heardShorter bool   // since its start, the server has heard from a peer with a shorter timeout
}

// ShortenTimeouts makes each server use the shorter election timeout, Options.ElectionTimeout, from its next start on.
// It restarts all running servers except the leader, which therefore keeps its longer timeout.
func (c *Cluster) ShortenTimeouts(leader *Server) {
	for _, s := range c.Servers[:c.Count] {
		s.timeoutChange.configured = true
		if s != leader && s.Up {
			c.Coverage[coverage.Crashes]++
			s.restart(c.Decisions.Between(options.Millisecond, c.Options.Heartbeat))
		}
	}
}

// adoptTimeout switches a starting server to the shorter election timeout, if ShortenTimeouts has configured it.
func (s *Server) adoptTimeout() {
	c := s.Cluster
	change := &s.timeoutChange
	change.heardShorter = false
	if change.configured && s.Timeout > c.Options.ElectionTimeout {
		// A lease may still rely on the earlier timeout. Twice that timeout is allowed for it, because clocks may be
		// slow.
		change.earlier = s.Timeout
		change.earlierUntil = c.Now + 2*s.Timeout
		s.Timeout = c.Options.ElectionTimeout
	}
}

// honorEarlierLease tells a starting core about its earlier, longer election timeout, as long as a leader's lease may
// still rely on that timeout. Package server does the same.
func (s *Server) honorEarlierLease() {
	if c := s.Cluster; c.Now < s.timeoutChange.earlierUntil {
		c.CountRare(coverage.EarlierLeaseHonored)
		s.Driver.HonorEarlierLease(raft.Duration(s.timeoutChange.earlier))
	}
}

// VoterTimeoutsAllowLease reports whether a leader may serve lease reads. It may not if a voter has a shorter election
// timeout, because that voter could help to elect another leader during the lease. Package server makes the same check.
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
