package faults

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
)

// driftClocks changes the rate of a server's clock, or of all clocks to what is worst for
// a lease: the leader's is slow, the others' are fast, and the leader's messages are lost
// (§6.4.1).
func (w *Faults) driftClocks() {
	w.Coverage[coverage.ClockDrifts]++
	if w.Decisions.Draw(2) == 0 {
		w.AnyServer().DrawClockRate()
		return
	}
	bound := w.ClockError()
	for i := range w.Count {
		if s := w.Servers[i]; s == w.Leader {
			s.SetClockRate(-bound)
		} else {
			s.SetClockRate(bound)
		}
	}
	if w.Options.ClockSlewPPM != 0 { // a leader that hears its successor steps down before it can serve a stale read
		w.cutLeaderLinks(leaderIsolated)
		return
	}
	w.cutLeaderLinks(LeaderSendsNothing)
}

// jumpClocks moves a server's clock ahead, or all clocks but the leader's while its
// messages are lost: a machine was frozen as a whole, or its clock was set. That is
// an error beyond any bound.
func (w *Faults) jumpClocks() {
	w.Coverage[coverage.ClockJumps]++
	length := w.Decisions.Between(1, 2*w.Options.ElectionTimeout)
	one, all := w.victim(), w.Decisions.Draw(2) == 1
	for i := range w.Count {
		s := w.Servers[i]
		if all && s != w.Leader || !all && s == one {
			if s.Up && s.LastState.Role == raft.Leader && s.RareEventState.LeaseTerm == s.LastState.Term {
				w.CountRare(coverage.LeaseJump)
			}
			s.Clock.Jump(length)
			s.DueAt = 0
			if s.Up {
				s.Schedule()
			}
		}
	}
	if all {
		w.cutLeaderLinks(LeaderSendsNothing)
	}
}
