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
	for _, r := range []struct{ name, why string }{
		{"slow-commits", "While a majority can talk and write, however slowly, it must elect a leader and commit."},
		{"slow-elections", "Lasting slowness may move leadership to a faster server, but then elections must stop."},
		{"slow-catch-up", "A server that returns must catch up while clients keep writing (§5.1)."},
		{"slow-membership", "A learner that keeps up must be promoted while clients keep writing (§4.2.1)."},
	} {
		rules.Add(rules.Rule{Name: r.name, Class: rules.Liveness, At: []rules.Trigger{rules.AtDegradation}, Why: r.why})
	}
}

// A degradation is the last phase of some runs, in which one server or all servers are permanently slow under a steady
// load.
type degradation struct {
	*Simulation
	slowness runstate.Slowness
	unit     uint64 // how many election timeouts a client's write may take; the time limits are multiples of it
}

// degrade runs the degradation phase, with the probability Options.Degradation. It makes servers permanently slow, and
// may also cut one server off for a while. It checks that the cluster keeps committing, that every voter catches up
// after the links are restored, and that a follower can still be demoted and promoted.
func (s *Simulation) degrade() {
	if s.Options.Degradation == 0 || !s.Decisions.Chance(s.Options.Degradation) {
		return
	}
	leader := s.EstablishedLeader()
	follower := s.SpareFollower(leader)
	if follower == nil {
		return
	}
	s.Evaluated[rules.AtDegradation]++
	d := s.drawDegradation()
	slow := [...]*cluster.Server{nil, nil, leader, follower}[s.Decisions.Draw(4)] // nil means all servers
	for _, server := range s.Servers[:s.Count] {
		server.Slowness = runstate.Slowness{}
		if slow == nil || server == slow {
			server.Slowness = d.slowness
			s.Tracef(&server.Process, "becomes permanently slow: %+v", d.slowness)
		}
	}
	// The logs are small, so the load is reduced to a rate with which the slowest server can keep up.
	s.Degraded = true
	s.Options.ClientEvery = d.unit * s.Options.ElectionTimeout / 4
	if dead := [...]*cluster.Server{nil, leader, s.SpareFollower(leader)}[s.Decisions.Draw(3)]; dead != nil {
		for other := range s.Count {
			s.Network.Links[dead.Slot][other].Cut = true
			s.Network.Links[other][dead.Slot].Cut = true
		}
	}
	d.expectSteadyCommits()
	s.Network.Heal()
	d.expectCatchingUp()
	d.expectRole(follower, false)
	d.expectRole(follower, true)
}

// drawDegradation draws a slowness within the bounds of docs/reference/limits.md. With an election timeout of 500 ms,
// these bounds are syncs of 2 s, round trips of 300 ms, and 2 Mbit/s.
func (s *Simulation) drawDegradation() degradation {
	timeout := s.Options.ElectionTimeout
	upTo := func(most uint64) uint64 {
		return [...]uint64{0, s.Decisions.Between(0, most), most}[s.Decisions.Draw(3)]
	}
	slowness := runstate.Slowness{
		Sync: upTo(4 * timeout), Message: upTo(3 * timeout / 10), Byte: upTo(timeout / 125_000), Apply: upTo(timeout),
	}
	return degradation{s, slowness, 1 + (2*slowness.Sync+2*slowness.Message+slowness.Apply+timeout-1)/timeout}
}

// expect advances time until holds returns true, and fails the run if that takes more than units*d.unit election
// timeouts.
func (d *degradation) expect(rule string, units uint64, what string, holds func() bool) {
	if !d.await(units*d.unit, holds) {
		d.Fail(rule, "waited %d election timeouts for %s, with slowness %+v (%s)", units*d.unit, what, d.slowness, d.status())
	}
}

// expectSteadyCommits checks that the cluster keeps committing and that elections stop. It allows two changes of leader
// after the first commit, because the first leader may be slow, and so may its successor.
func (d *degradation) expectSteadyCommits() {
	const commits, leadersMax = 8, 3
	terms := map[raft.Term]bool{}
	for range commits {
		last := d.Leader.LastState.Last
		d.expect("slow-commits", leaderBound, "a commit", func() bool { return d.Invariants.Acked > last })
		terms[d.Invariants.Elected] = true
	}
	if len(terms) > leadersMax {
		d.Fail("slow-elections", "%d commits took %d leaders, with slowness %+v (%s)",
			commits, len(terms), d.slowness, d.status())
	}
}

// expectCatchingUp checks that every voter applies the entries that are committed by now.
func (d *degradation) expectCatchingUp() {
	for _, voter := range membership.Voters(&d.Leader.LastState.Configuration) {
		s := d.Find(voter.ID)
		committed := d.Invariants.CommitIndex()
		d.expect("slow-catch-up", convergenceBound, fmt.Sprintf("server %d to apply entry %d", s.ID, committed),
			func() bool { return s.Machine.Index >= committed })
	}
}

// expectRole asks the leader to make s a voter, or a learner if voter is false, until that change is committed.
func (d *degradation) expectRole(s *cluster.Server, voter bool) {
	d.expect("slow-membership", membershipBound, fmt.Sprintf("the promotion or demotion of server %d", s.ID), func() bool {
		leader := d.EstablishedLeader()
		if leader == nil || leader.LastState.Configuration.Outgoing != 0 ||
			leader.LastState.Configured > leader.LastState.Commit {
			return false
		}
		next := leader.LastState.Configuration
		slot := next.Find(s.Member)
		if voter == (next.Voters&slot != 0) {
			return true
		}
		next.Voters = next.Voters ^ slot
		next.Learners = next.Learners ^ slot
		list := membership.List(&next)
		d.Workload.Change(leader, &list)
		return false
	})
}
