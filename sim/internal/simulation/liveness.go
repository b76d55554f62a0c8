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
func (s *Simulation) checkLiveness() {
	if s.Recorder != nil {
		s.Recorder.beginHealing(s)
	}
	if s.AnyDead {
		s.expectQuorumRecovers(s.Survivors())
		return
	}
	if s.Options.LoseAllButOneCopy {
		s.faults.CorruptCompacted()
	}
	if s.Decisions.Chance(s.Options.HealQuorumOnly) {
		if survivors := s.chooseSurvivors(); survivors != 0 {
			s.expectQuorumRecovers(survivors)
			return
		}
		s.Coverage[coverage.NoSurvivingQuorum]++
	}
	s.endFaults()
	steps := []func(*Simulation){
		(*Simulation).expectLeader, (*Simulation).expectMembership, (*Simulation).expectAnswers, (*Simulation).expectConvergence,
		(*Simulation).expectStableLeader, (*Simulation).isolateFollower, (*Simulation).cutLeaderToFollower,
		(*Simulation).expectConvergence, (*Simulation).cutCandidate, (*Simulation).degrade,
	}
	if s.Workload.Custom != nil {
		steps = steps[:4] // the others concern Raft alone
	}
	for _, step := range steps {
		if s.Failure != nil || s.wasExempted() {
			return
		}
		step(s)
	}
}

// endFaults heals all servers, or those of the surviving quorum.
func (s *Simulation) endFaults() {
	if s.Recorder != nil {
		defer s.Recorder.beginEndOfFaults(s)()
	}
	if s.Emit != nil {
		s.TraceHealed()
	}
	s.Healed = true
	s.Network.EndFaults()
	s.faults.QuietUntil = 0
	s.Options.ClientEvery = s.Options.ElectionTimeout / 10
	s.Options.OperatorEvery = s.Options.ElectionTimeout / 2
	s.Options.BatchMax = min(s.Options.BatchMax, 2) // or a small log fills faster than a snapshot gets across
	for i := range s.Count {
		if server := s.Servers[i]; s.Survives(server) {
			s.healServer(server)
		} else {
			server.Lag = 0
			server.CrashAfter = -1
		}
	}
}

func (s *Simulation) healServer(server *cluster.Server) {
	defer s.RecoverPanic()
	server.Lag = 0
	server.CrashAfter = -1
	server.Disk.EndFaults()
	server.PausedUntil = min(server.PausedUntil, s.Now+s.Options.ElectionTimeout)
	server.Clock.Since = min(server.Clock.Since, max(server.PausedUntil, s.Now))
	server.DrawClockRate()
	switch {
	case !server.Up:
		s.Coverage[coverage.Restarts]++
		server.StartWithOldCopyCheck()
	case server.Disk.Unrecoverable:
		server.Crash() // the operator restarts it to find out
	}
}

// await lets time pass until a condition holds, for at most a number of
// election timeouts. It returns false if it never does.
func (s *Simulation) await(timeouts uint64, holds func() bool) bool {
	deadline := s.Now + timeouts*s.Options.ElectionTimeout
	for s.Failure == nil && !holds() {
		if s.Now >= deadline {
			return false
		}
		s.Until(s.Now + s.Options.ElectionTimeout/8)
	}
	return true
}

// expectLeader waits for a leader that commits something proposed after the
// faults have ended.
func (s *Simulation) expectLeader() {
	s.Evaluated[rules.AtLeaderAwaited]++
	before := s.Invariants.Acked
	bound := leaderBound + s.repairBound()
	if !s.await(bound, func() bool { return s.EstablishedLeader() != nil && s.Invariants.Acked > before }) {
		if s.isExemptFromLiveness() {
			return
		}
		s.Fail("liveness-leader", "%d election timeouts after all was healed no server leads and commits proposals (%s)",
			bound, s.status())
	}
}

// repairBound is the extra time to elect a server that lacks bodies. Without a leader it fetches
// one body per election, from a random member, and only one member may have it.
func (s *Simulation) repairBound() uint64 {
	bodies := uint64(0)
	for _, server := range s.Servers[:s.Count] {
		if s.Options.LoseAllButOneCopy && s.Survives(server) {
			bodies += uint64(len(server.Disk.LostBodies))
		}
	}
	return 30 * bodies
}

// expectMembership waits until the membership is one that can stay.
func (s *Simulation) expectMembership() {
	s.Evaluated[rules.AtMembershipAwaited]++
	if !s.await(membershipBound, func() bool {
		server := s.EstablishedLeader()
		return server != nil && !s.Unreplaced && server.IsVoter() && server.LastState.Configuration.Outgoing == 0 &&
			server.LastState.Configured <= server.LastState.Commit &&
			(server.LastState.Configuration.Learners == 0 || len(membership.Voters(&server.LastState.Configuration)) >= 3)
	}) {
		s.Fail("liveness-membership", "%d election timeouts after all was healed the membership has not settled (%s)",
			membershipBound, s.status())
	}
}

// expectConvergence waits, without proposals, until nothing is pending and
// all members have the same log and state.
func (s *Simulation) expectConvergence() {
	s.Evaluated[rules.AtConvergenceAwaited]++
	s.Workload.Quiet = true
	if !s.await(convergenceBound, s.converged) {
		s.Invariants.CheckAgreement()
		s.Fail("liveness-convergence", "%d election timeouts after the last proposal members differ (%s)",
			convergenceBound, s.status())
	}
	s.Workload.Quiet = false
}

// expectAnswers waits until every client knows the outcome of its proposals. That needs further
// proposals: a lost one may have an index far beyond the end of the log, if an isolated leader
// kept accepting them.
func (s *Simulation) expectAnswers() {
	s.Evaluated[rules.AtAnswersAwaited]++
	before := s.Now
	// Clients propose more than two entries in an election timeout, one client after the other.
	bound := answersBound + s.entriesLeftToCommit()/2 + uint64(len(s.Workload.Clients))
	if !s.await(bound, func() bool { return !s.pending(before) }) {
		s.Fail("liveness-pending", "%d election timeouts after all was well a client still waits for an answer (%s)",
			bound, s.status())
	}
}

// entriesLeftToCommit is how many entries lie between the end of what is committed and the
// last proposal that a client waits for.
func (s *Simulation) entriesLeftToCommit() uint64 {
	farthest := s.Invariants.CommitIndex()
	for i := range s.Count {
		server := s.Servers[i]
		if waiting := s.Workload.Requests[server.Slot].Proposals.Waiting(); len(waiting) > 0 {
			farthest = max(farthest, waiting[len(waiting)-1].Index)
		}
		for _, p := range s.Workload.Requests[server.Slot].StaleTerm {
			farthest = max(farthest, p.Index)
		}
	}
	return uint64(farthest - s.Invariants.CommitIndex())
}

// pending reports whether a client of a member still waits for what it proposed or
// read before a time.
func (s *Simulation) pending(before uint64) bool {
	leader := s.EstablishedLeader()
	if leader == nil {
		return true
	}
	for i := range s.Count {
		server := s.Servers[i]
		if leader.LastState.Configuration.Find(server.Member) == 0 || !s.Survives(server) {
			continue // it receives no more entries
		}
		r := &s.Workload.Requests[server.Slot]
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
	return s.Workload.WaitingClient(before) != nil
}

func (s *Simulation) converged() bool {
	leader := s.EstablishedLeader()
	if leader == nil || leader.LastState.Commit != leader.LastState.Last {
		return false
	}
	config := &leader.LastState.Configuration
	for rest := config.AllMembers(); rest != 0; rest &= rest - 1 {
		server := s.Find(config.Members[membership.FirstSlot(rest)].ID)
		if server != nil &&
			(!s.Survives(server) || (server.Member != config.Members[membership.FirstSlot(rest)] && s.Surviving != 0)) {
			continue
		}
		if server == nil || !server.Up || server.LastState.Term != leader.LastState.Term ||
			server.LastState.Commit != leader.LastState.Commit ||
			server.LastState.Last != leader.LastState.Last || server.Machine.Index != leader.LastState.Commit ||
			server.Machine.Result() != leader.Machine.Result() {
			return false
		}
	}
	return true
}

// expectStableLeader checks that a leader connected to all servers stays, once all delayed messages
// and writes have completed.
func (s *Simulation) expectStableLeader() {
	s.Until(max(s.Now, s.Options.FaultPhase+4*s.Options.FaultLength))
	leader := s.EstablishedLeader()
	term := s.highestTerm()
	if leader == nil {
		s.Fail("stability", "the leader was lost although all is well (%s)", s.status())
		return
	}
	s.pass(steadyLength)
	s.expectSame(leader, term, "although all was well")
}

// isolateFollower cuts a voter off for several election timeouts. When it comes
// back it must not disturb the cluster (PreVote, §9.6).
func (s *Simulation) isolateFollower() {
	leader := s.EstablishedLeader()
	term := s.highestTerm()
	follower := s.SpareFollower(leader)
	if follower == nil {
		return
	}
	s.Coverage[coverage.Isolations]++
	s.Workload.Quiet = s.Decisions.Draw(2) == 1
	for other := range s.Count {
		s.Network.Links[follower.Slot][other].Cut = true
		s.Network.Links[other][follower.Slot].Cut = true
	}
	s.pass(s.Decisions.Between(4, 8))
	s.expectSame(leader, term, "when a follower was cut off")
	s.Network.Heal()
	s.pass(3)
	s.Workload.Quiet = false
	s.expectSame(leader, term, "when a follower that was cut off came back")
}

// cutLeaderToFollower cuts the leader's messages to one voter, without
// proposals, so that its log stays as good as any. It will campaign; but the
// others hear the leader and must not help (leader stickiness, §4.2.3).
func (s *Simulation) cutLeaderToFollower() {
	leader := s.EstablishedLeader()
	term := s.highestTerm()
	follower := s.SpareFollower(leader)
	if follower == nil {
		return
	}
	s.Coverage[coverage.OneWayFollowerCuts]++
	s.Workload.Quiet = true
	if !s.await(convergenceBound, s.converged) {
		s.Fail("liveness-convergence", "members differ although no client proposes (%s)", s.status())
		return
	}
	s.Network.Links[leader.Slot][follower.Slot].Cut = true
	s.pass(s.Decisions.Between(4, 8))
	s.expectSame(leader, term, "when a follower did not hear it, but the others did")
	s.Network.Heal()
	s.pass(3)
	s.Workload.Quiet = false
	s.expectSame(leader, term, "when a follower heard it again")
}

// cutCandidate, in one of eight runs, cuts a voter's messages while it campaigns for a transfer (§3.10). It comes
// back in a higher term than the leader's, and its pre-votes depose no leader: the cluster must converge all the same.
func (s *Simulation) cutCandidate() {
	if s.Decisions.Draw(8) != 7 {
		return
	}
	leader := s.EstablishedLeader()
	follower := s.SpareFollower(leader)
	if follower == nil {
		return
	}
	for other := range s.Count {
		s.Network.Links[follower.Slot][other].Cut = true
	}
	s.Workload.Quiet = true
	s.Workload.Transfer(leader, follower.Member)
	s.pass(2)
	s.Network.Heal()
	s.expectConvergence()
}

// pass lets a number of election timeouts pass.
func (s *Simulation) pass(timeouts uint64) { s.Until(s.Now + timeouts*s.Options.ElectionTimeout) }

// expectSame checks that the leader still leads and that no member's term grew.
func (s *Simulation) expectSame(leader *cluster.Server, term raft.Term, when string) {
	s.Evaluated[rules.AtStableLeader]++
	if s.Failure == nil && (leader == nil || s.EstablishedLeader() != leader || s.highestTerm() != term) {
		s.Fail("stability", "the leader of term %d was deposed or the term grew %s (%s)", term, when, s.status())
	}
}

// highestTerm is the highest term of a member.
func (s *Simulation) highestTerm() raft.Term {
	highest := raft.Term(0)
	if s.Leader == nil {
		return 0
	}
	config := &s.Leader.LastState.Configuration
	for rest := config.AllMembers(); rest != 0; rest &= rest - 1 {
		if server := s.Find(config.Members[membership.FirstSlot(rest)].ID); server != nil && server.Up && s.Survives(server) {
			highest = max(highest, server.LastState.Term)
		}
	}
	return highest
}
