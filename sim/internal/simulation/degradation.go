package simulation

import (
	"fmt"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/membership"
	"github.com/driftless-raft/driftless/sim/internal/rules"
	"github.com/driftless-raft/driftless/sim/internal/runstate"
)

func init() {
	for _, r := range [][2]string{
		{"slow-commits", "While a majority can talk and write, however slowly, it must elect a leader and commit."},
		{"slow-elections", "Slowness that lasts may move leadership to a faster server, but then elections must stop."},
		{"slow-catch-up", "A server that returns must catch up while clients keep writing (§5.1)."},
		{"slow-membership", "A learner that keeps up must get its vote while clients keep writing (§4.2.1)."},
	} {
		rules.Add(rules.Rule{Name: r[0], Class: rules.Liveness, At: []rules.Trigger{rules.AtDegradation}, Why: r[1]})
	}
}

// A degradation is the last phase of some runs: one server or all are slow for good, under steady load.
type degradation struct {
	*Simulation
	slowness runstate.Slowness
	unit     uint64 // election timeouts that one write may take
}

// degrade checks that slow is not down.
func (w *Simulation) degrade() {
	if w.Options.Degradation == 0 || !w.Decisions.Chance(w.Options.Degradation) {
		return
	}
	leader := w.EstablishedLeader()
	follower := w.SpareFollower(leader)
	if follower == nil {
		return
	}
	w.Evaluated[rules.AtDegradation]++
	d := w.drawDegradation()
	slow := [...]*cluster.Server{nil, nil, leader, follower}[w.Decisions.Draw(4)] // nil: all
	for _, s := range w.Servers[:w.Count] {
		s.Slowness = (runstate.Slowness{})
		if slow == nil || s == slow {
			s.Slowness = d.slowness
			w.Tracef(&s.Process, "becomes slow for good: %+v", d.slowness)
		}
	}
	// The logs are small. The load is one with which the slowest server can keep up.
	w.Degraded, w.Options.ClientEvery = true, d.unit*w.Options.ElectionTimeout/4
	if dead := [...]*cluster.Server{nil, leader, w.SpareFollower(leader)}[w.Decisions.Draw(3)]; dead != nil {
		for other := range w.Count {
			w.Network.Links[dead.Slot][other].Cut, w.Network.Links[other][dead.Slot].Cut = true, true
		}
	}
	d.expectSteadyCommits()
	w.Network.Heal()
	d.expectCatchingUp()
	d.expectRole(follower, false)
	d.expectRole(follower, true)
}

// drawDegradation draws from the bounds of docs/reference/limits.md. At an election timeout of 500 ms they are syncs of 2 s, round
// trips of 300 ms, and 2 Mbit/s.
func (w *Simulation) drawDegradation() degradation {
	timeout := w.Options.ElectionTimeout
	upTo := func(most uint64) uint64 {
		return [...]uint64{0, w.Decisions.Between(0, most), most}[w.Decisions.Draw(3)]
	}
	s := runstate.Slowness{
		Sync: upTo(4 * timeout), Message: upTo(3 * timeout / 10), Byte: upTo(timeout / 125_000), Apply: upTo(timeout),
	}
	return degradation{w, s, 1 + (2*s.Sync+2*s.Message+s.Apply+timeout-1)/timeout}
}

func (d *degradation) expect(rule string, units uint64, what string, holds func() bool) {
	if !d.await(units*d.unit, holds) {
		d.Fail(rule, "waited %d election timeouts for %s, with slowness %+v (%s)", units*d.unit, what, d.slowness, d.status())
	}
}

// expectSteadyCommits allows two more leaders after the first commit: that one may be slow, and so may its successor.
func (d *degradation) expectSteadyCommits() {
	const commits, leadersMax = 8, 3
	terms := map[raft.Term]bool{}
	for range commits {
		last := d.Leader.LastState.Last
		d.expect("slow-commits", leaderBound, "a commit", func() bool { return d.Invariants.Acked > last })
		terms[d.Invariants.Elected] = true
	}
	if len(terms) > leadersMax {
		d.Fail("slow-elections", "%d commits took %d leaders, with slowness %+v (%s)", commits, len(terms), d.slowness, d.status())
	}
}

func (d *degradation) expectCatchingUp() {
	for _, voter := range membership.Voters(&d.Leader.LastState.Configuration) {
		s, committed := d.Find(voter.ID), d.Invariants.CommitIndex()
		d.expect("slow-catch-up", convergenceBound, fmt.Sprintf("server %d to apply entry %d", s.ID, committed),
			func() bool { return s.Machine.Index >= committed })
	}
}

// expectRole asks for a member to be a voter, or a learner, until that is committed.
func (d *degradation) expectRole(s *cluster.Server, voter bool) {
	d.expect("slow-membership", membershipBound, fmt.Sprintf("a change of the vote of server %d", s.ID), func() bool {
		leader := d.EstablishedLeader()
		if leader == nil || leader.LastState.Configuration.Outgoing != 0 || leader.LastState.Configured > leader.LastState.Commit {
			return false
		}
		next := leader.LastState.Configuration
		slot := next.Find(s.Member)
		if voter == (next.Voters&slot != 0) {
			return true
		}
		next.Voters, next.Learners = next.Voters^slot, next.Learners^slot
		list := membership.List(&next)
		d.Workload.Change(leader, &list)
		return false
	})
}
