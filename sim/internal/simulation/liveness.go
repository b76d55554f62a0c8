package simulation

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/membership"
	"github.com/driftless-raft/driftless/sim/internal/rules"
)

// How long a healed cluster may take, in election timeouts. An election takes two
// or three; split votes are possible, but not many in a row.
const (
	leaderBound      = 40
	membershipBound  = 60
	answersBound     = 60
	convergenceBound = 60
	steadyLength     = 5
)

// checkLiveness ends all faults, or only those within a surviving quorum, and checks that the healed
// servers recover for good.
func (w *Simulation) checkLiveness() {
	if w.Recorder != nil {
		w.Recorder.beginHealing(w)
	}
	if w.AnyDead {
		w.expectQuorumRecovers(w.Survivors())
		return
	}
	if w.Options.LoseAllButOneCopy {
		w.faults.CorruptCompacted()
	}
	if w.Decisions.Chance(w.Options.HealQuorumOnly) {
		if inside := w.chooseSurvivors(); inside != 0 {
			w.expectQuorumRecovers(inside)
			return
		}
		w.Coverage[coverage.NoSurvivingQuorum]++
	}
	w.endFaults()
	steps := []func(*Simulation){
		(*Simulation).expectLeader, (*Simulation).expectMembership, (*Simulation).expectAnswers, (*Simulation).expectConvergence,
		(*Simulation).expectStableLeader, (*Simulation).isolateFollower, (*Simulation).cutLeaderToFollower,
		(*Simulation).expectConvergence, (*Simulation).cutCandidate, (*Simulation).degrade,
	}
	if w.Workload.Custom != nil {
		steps = steps[:4] // the others concern Raft alone
	}
	for _, step := range steps {
		if w.Failure != nil || w.wasExempted() {
			return
		}
		step(w)
	}
}

// endFaults heals all servers, or those of the surviving quorum.
func (w *Simulation) endFaults() {
	if w.Recorder != nil {
		defer w.Recorder.beginEndOfFaults(w)()
	}
	if w.Emit != nil {
		w.TraceHealed()
	}
	w.Healed = true
	w.Network.EndFaults()
	w.faults.QuietUntil = 0
	w.Options.ClientEvery = w.Options.ElectionTimeout / 10
	w.Options.OperatorEvery = w.Options.ElectionTimeout / 2
	w.Options.BatchMax = min(w.Options.BatchMax, 2) // or a small log fills faster than a snapshot gets across
	for i := range w.Count {
		if s := w.Servers[i]; w.Survives(s) {
			w.healServer(s)
		} else {
			s.Lag, s.CrashAfter = 0, -1
		}
	}
}

func (w *Simulation) healServer(s *cluster.Server) {
	defer w.RecoverPanic()
	s.Lag, s.CrashAfter = 0, -1
	s.Disk.EndFaults()
	s.PausedUntil = min(s.PausedUntil, w.Now+w.Options.ElectionTimeout)
	s.Clock.Since = min(s.Clock.Since, max(s.PausedUntil, w.Now))
	s.DrawClockRate()
	switch {
	case !s.Up:
		w.Coverage[coverage.Restarts]++
		s.StartWithOldCopyCheck()
	case s.Disk.Unrecoverable:
		s.Crash() // the operator restarts it to find out
	}
}

// await lets time pass until a condition holds, for at most a number of
// election timeouts. It returns false if it never does.
func (w *Simulation) await(timeouts uint64, holds func() bool) bool {
	deadline := w.Now + timeouts*w.Options.ElectionTimeout
	for w.Failure == nil && !holds() {
		if w.Now >= deadline {
			return false
		}
		w.Until(w.Now + w.Options.ElectionTimeout/8)
	}
	return true
}

// expectLeader waits for a leader that commits something proposed after the
// faults have ended.
func (w *Simulation) expectLeader() {
	w.Evaluated[rules.AtLeaderAwaited]++
	before := w.Invariants.Acked
	bound := leaderBound + w.repairBound()
	if !w.await(bound, func() bool { return w.EstablishedLeader() != nil && w.Invariants.Acked > before }) {
		if w.isExemptFromLiveness() {
			return
		}
		w.Fail("liveness-leader", "%d election timeouts after all was healed no server leads and commits proposals (%s)",
			bound, w.status())
	}
}

// repairBound is the extra time to elect a server that lacks bodies. Without a leader it fetches
// one body per election, from a random member, and only one member may have it.
func (w *Simulation) repairBound() uint64 {
	bodies := uint64(0)
	for _, s := range w.Servers[:w.Count] {
		if w.Options.LoseAllButOneCopy && w.Survives(s) {
			bodies += uint64(len(s.Disk.LostBodies))
		}
	}
	return 30 * bodies
}

// expectMembership waits until the membership is one that can stay.
func (w *Simulation) expectMembership() {
	w.Evaluated[rules.AtMembershipAwaited]++
	if !w.await(membershipBound, func() bool {
		s := w.EstablishedLeader()
		return s != nil && !w.Unreplaced && s.IsVoter() && s.LastState.Configuration.Outgoing == 0 && s.LastState.Configured <= s.LastState.Commit &&
			(s.LastState.Configuration.Learners == 0 || len(membership.Voters(&s.LastState.Configuration)) >= 3)
	}) {
		w.Fail("liveness-membership", "%d election timeouts after all was healed the membership has not settled (%s)",
			membershipBound, w.status())
	}
}

// expectConvergence waits, without proposals, until nothing is pending and
// all members have the same log and state.
func (w *Simulation) expectConvergence() {
	w.Evaluated[rules.AtConvergenceAwaited]++
	w.Workload.Quiet = true
	if !w.await(convergenceBound, w.converged) {
		w.Invariants.CheckAgreement()
		w.Fail("liveness-convergence", "%d election timeouts after the last proposal members differ (%s)",
			convergenceBound, w.status())
	}
	w.Workload.Quiet = false
}

// expectAnswers waits until every client knows the outcome of its proposals. That needs further
// proposals: a lost one may have an index far beyond the end of the log, if an isolated leader
// kept accepting them.
func (w *Simulation) expectAnswers() {
	w.Evaluated[rules.AtAnswersAwaited]++
	before := w.Now
	// Clients propose more than two entries in an election timeout, one client after the other.
	bound := answersBound + w.entriesLeftToCommit()/2 + uint64(len(w.Workload.Clients))
	if !w.await(bound, func() bool { return !w.pending(before) }) {
		w.Fail("liveness-pending", "%d election timeouts after all was well a client still waits for an answer (%s)",
			bound, w.status())
	}
}

// entriesLeftToCommit is how many entries lie between the end of what is committed and the
// last proposal that a client waits for.
func (w *Simulation) entriesLeftToCommit() uint64 {
	farthest := w.Invariants.CommitIndex()
	for i := range w.Count {
		s := w.Servers[i]
		if waiting := w.Workload.Requests[s.Slot].Proposals.Waiting(); len(waiting) > 0 {
			farthest = max(farthest, waiting[len(waiting)-1].Index)
		}
		for _, p := range w.Workload.Requests[s.Slot].StaleTerm {
			farthest = max(farthest, p.Index)
		}
	}
	return uint64(farthest - w.Invariants.CommitIndex())
}

// pending reports whether a client of a member still waits for what it proposed or
// read before a time.
func (w *Simulation) pending(before uint64) bool {
	leader := w.EstablishedLeader()
	if leader == nil {
		return true
	}
	for i := range w.Count {
		s := w.Servers[i]
		if leader.LastState.Configuration.Find(s.Member) == 0 || !w.Survives(s) {
			continue // it receives no more entries
		}
		r := &w.Workload.Requests[s.Slot]
		if waiting := r.Proposals.Waiting(); len(waiting) > 0 && waiting[0].At < before {
			return true
		}
		if len(r.StaleTerm) > 0 && r.StaleTerm[0].At < before {
			return true
		}
		if len(r.Queries) > 0 && r.Queries[0].At < before {
			return true
		}
	}
	return w.Workload.WaitingClient(before) != nil
}

func (w *Simulation) converged() bool {
	leader := w.EstablishedLeader()
	if leader == nil || leader.LastState.Commit != leader.LastState.Last {
		return false
	}
	c := &leader.LastState.Configuration
	for rest := c.AllMembers(); rest != 0; rest &= rest - 1 {
		s := w.Find(c.Members[membership.FirstSlot(rest)].ID)
		if s != nil && (!w.Survives(s) || s.Member != c.Members[membership.FirstSlot(rest)] && w.Surviving != 0) {
			continue
		}
		if s == nil || !s.Up || s.LastState.Term != leader.LastState.Term || s.LastState.Commit != leader.LastState.Commit ||
			s.LastState.Last != leader.LastState.Last || s.Machine.Index != leader.LastState.Commit ||
			s.Machine.Result() != leader.Machine.Result() {
			return false
		}
	}
	return true
}

// expectStableLeader checks that a leader connected to all servers stays, once all delayed messages
// and writes have completed.
func (w *Simulation) expectStableLeader() {
	w.Until(max(w.Now, w.Options.FaultPhase+4*w.Options.FaultLength))
	leader, term := w.EstablishedLeader(), w.highestTerm()
	if leader == nil {
		w.Fail("stability", "the leader was lost although all is well (%s)", w.status())
		return
	}
	w.pass(steadyLength)
	w.expectSame(leader, term, "although all was well")
}

// isolateFollower cuts a voter off for several election timeouts. When it comes
// back it must not disturb the cluster (PreVote, §9.6).
func (w *Simulation) isolateFollower() {
	leader, term := w.EstablishedLeader(), w.highestTerm()
	follower := w.SpareFollower(leader)
	if follower == nil {
		return
	}
	w.Coverage[coverage.Isolations]++
	w.Workload.Quiet = w.Decisions.Draw(2) == 1
	for other := range w.Count {
		w.Network.Links[follower.Slot][other].Cut = true
		w.Network.Links[other][follower.Slot].Cut = true
	}
	w.pass(w.Decisions.Between(4, 8))
	w.expectSame(leader, term, "when a follower was cut off")
	w.Network.Heal()
	w.pass(3)
	w.Workload.Quiet = false
	w.expectSame(leader, term, "when a follower that was cut off came back")
}

// cutLeaderToFollower cuts the leader's messages to one voter, without
// proposals, so that its log stays as good as any. It will campaign; but the
// others hear the leader and must not help (leader stickiness, §4.2.3).
func (w *Simulation) cutLeaderToFollower() {
	leader, term := w.EstablishedLeader(), w.highestTerm()
	follower := w.SpareFollower(leader)
	if follower == nil {
		return
	}
	w.Coverage[coverage.OneWayFollowerCuts]++
	w.Workload.Quiet = true
	if !w.await(convergenceBound, w.converged) {
		w.Fail("liveness-convergence", "members differ although no client proposes (%s)", w.status())
		return
	}
	w.Network.Links[leader.Slot][follower.Slot].Cut = true
	w.pass(w.Decisions.Between(4, 8))
	w.expectSame(leader, term, "when a follower did not hear it, but the others did")
	w.Network.Heal()
	w.pass(3)
	w.Workload.Quiet = false
	w.expectSame(leader, term, "when a follower heard it again")
}

// cutCandidate, in one of eight runs, cuts a voter's messages while it campaigns for a transfer (§3.10). It comes
// back in a higher term than the leader's, and its pre-votes depose no leader: the cluster must converge all the same.
func (w *Simulation) cutCandidate() {
	if w.Decisions.Draw(8) != 7 {
		return
	}
	leader := w.EstablishedLeader()
	follower := w.SpareFollower(leader)
	if follower == nil {
		return
	}
	for other := range w.Count {
		w.Network.Links[follower.Slot][other].Cut = true
	}
	w.Workload.Quiet = true
	w.Workload.Transfer(leader, follower.Member)
	w.pass(2)
	w.Network.Heal()
	w.expectConvergence()
}

// pass lets a number of election timeouts pass.
func (w *Simulation) pass(timeouts uint64) { w.Until(w.Now + timeouts*w.Options.ElectionTimeout) }

// expectSame checks that the leader still leads and that no member's term grew.
func (w *Simulation) expectSame(leader *cluster.Server, term raft.Term, when string) {
	w.Evaluated[rules.AtStableLeader]++
	if w.Failure == nil && (leader == nil || w.EstablishedLeader() != leader || w.highestTerm() != term) {
		w.Fail("stability", "the leader of term %d was deposed or the term grew %s (%s)", term, when, w.status())
	}
}

// highestTerm is the highest term of a member.
func (w *Simulation) highestTerm() raft.Term {
	highest := raft.Term(0)
	if w.Leader == nil {
		return 0
	}
	c := &w.Leader.LastState.Configuration
	for rest := c.AllMembers(); rest != 0; rest &= rest - 1 {
		if s := w.Find(c.Members[membership.FirstSlot(rest)].ID); s != nil && s.Up && w.Survives(s) {
			highest = max(highest, s.LastState.Term)
		}
	}
	return highest
}
