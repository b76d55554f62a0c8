package faults

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
)

// driftClocks either changes the rate of one server's clock, or sets up the worst case for a lease (§6.4.1): the
// leader's clock runs slow, all other clocks run fast, and the leader's messages are lost.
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
	// With ClockSlewPPM, the links to the leader are cut too, because a leader that heard from its successor would step
	// down before it could serve a stale read.
	if f.Options.ClockSlewPPM != 0 {
		f.cutLeaderLinks(leaderIsolated)
		return
	}
	f.cutLeaderLinks(LeaderSendsNothing)
}

// jumpClocks either moves one server's clock ahead, or moves all clocks but the leader's ahead and drops the leader's
// messages. Real clocks jump when a virtual machine resumes or when the time is set, and a jump exceeds any bound on
// drift.
func (f *Faults) jumpClocks() {
	f.Coverage[coverage.ClockJumps]++
	length := f.Decisions.Between(1, 2*f.Options.ElectionTimeout)
	chosen := f.victim()
	all := f.Decisions.Draw(2) == 1
	for i := range f.Count {
		s := f.Servers[i]
		if (all && s != f.Leader) || (!all && s == chosen) {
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
