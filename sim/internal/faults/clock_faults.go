package faults

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
)

// driftClocks changes the rate of a server's clock, or of all clocks to what is worst for
// a lease: the leader's is slow, the others' are fast, and the leader's messages are lost
// (§6.4.1).
func (f *Faults) driftClocks() {
	f.Coverage[coverage.ClockDrifts]++
	if f.Decisions.Draw(2) == 0 {
		f.AnyServer().DrawClockRate()
		return
	}
	bound := f.ClockError()
	for i := range f.Count {
		if s := f.Servers[i]; s == f.Leader {
			s.SetClockRate(-bound)
		} else {
			s.SetClockRate(bound)
		}
	}
	if f.Options.ClockSlewPPM != 0 { // a leader that hears its successor steps down before it can serve a stale read
		f.cutLeaderLinks(leaderIsolated)
		return
	}
	f.cutLeaderLinks(LeaderSendsNothing)
}

// jumpClocks moves a server's clock ahead, or all clocks but the leader's while its
// messages are lost: a machine was frozen as a whole, or its clock was set. That is
// an error beyond any bound.
func (f *Faults) jumpClocks() {
	f.Coverage[coverage.ClockJumps]++
	length := f.Decisions.Between(1, 2*f.Options.ElectionTimeout)
	one, all := f.victim(), f.Decisions.Draw(2) == 1
	for i := range f.Count {
		s := f.Servers[i]
		if all && s != f.Leader || !all && s == one {
			if s.Up && s.LastState.Role == raft.Leader && s.RareEventState.LeaseTerm == s.LastState.Term {
				f.CountRare(coverage.LeaseJump)
			}
			s.Clock.Jump(length)
			s.DueAt = 0
			if s.Up {
				s.Schedule()
			}
		}
	}
	if all {
		f.cutLeaderLinks(LeaderSendsNothing)
	}
}
