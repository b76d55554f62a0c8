package simulation

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/membership"
	"github.com/driftless-raft/driftless/sim/internal/rules"
)

// These constants are in election timeouts. The bounds limit how long a healed cluster may take to recover. They are
// generous, because an election takes two or three timeouts and a split vote may repeat a few times.
const (
	leaderBound      = 40
	membershipBound  = 60
	answersBound     = 60
	convergenceBound = 60
	stableLength     = 5 // how long the leader must remain leader after the recovery
)

// checkLiveness ends all faults, or only the faults within a surviving quorum, and checks that the healed servers
// recover and then stay available.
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
		// Only the first four checks are run, because the other checks test Raft and not the custom state machine.
		steps = steps[:4]
	}
	for _, step := range steps {
		if s.Failure != nil || s.wasExempted() {
			return
		}
		step(s)
	}
}

// endFaults stops injecting faults, and repairs or restarts the servers that must recover. These are all servers, or
// the servers in s.Surviving if that set is not zero.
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
	// Larger batches could fill a small log faster than a snapshot can be transferred.
	s.Options.BatchMax = min(s.Options.BatchMax, 2)
	for i := range s.Count {
		if server := s.Servers[i]; s.Survives(server) {
			s.healServer(server)
		} else {
			server.Lag = 0
			server.CrashAfter = -1
		}
		s.endUnfitness(s.Servers[i])
	}
}

// endUnfitness tells a leader that its peers have recovered, even if that leader itself stays broken.
func (s *Simulation) endUnfitness(server *cluster.Server) {
	defer s.RecoverPanic()
	if server.Up && server.LastState.Unfit != 0 {
		server.Driver.PeersUnfit(0)
		server.AfterDriverCall()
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
		// The operator restarts the server, which then discovers the damage.
		server.Crash()
	}
}

// await advances time until a condition holds or the run fails. It returns false if the given number of election
// timeouts passes first.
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

// expectLeader checks that a leader commits an entry of its own term in time, and that clients see a higher log index
// than they had seen when the faults ended. The run does not fail if isExemptFromLiveness finds a known reason.
func (s *Simulation) expectLeader() {
	s.Evaluated[rules.AtLeaderAwaited]++
	before := s.Invariants.Acked
	bound := leaderBound + s.repairBound()
	if !s.await(bound, func() bool { return s.EstablishedLeader() != nil && s.Invariants.Acked > before }) {
		if s.isExemptFromLiveness() {
			return
		}
		s.Fail("liveness-leader", "%d election timeouts after the faults ended, no leader commits proposals (%s)",
			bound, s.status())
	}
}

// repairBound returns how many extra election timeouts a run with Options.LoseAllButOneCopy may take to elect a leader.
// Without a leader, a server with damaged entries fetches one entry per election from a random member, and possibly
// only one member has the entry.
func (s *Simulation) repairBound() uint64 {
	bodies := uint64(0)
	for _, server := range s.Servers[:s.Count] {
		if s.Options.LoseAllButOneCopy && s.Survives(server) {
			bodies += uint64(len(server.Disk.LostBodies))
		}
	}
	return 30 * bodies
}

// expectMembership checks that the simulated operator completes its membership changes, such as replacing the members
// that lost their disks, within membershipBound election timeouts.
func (s *Simulation) expectMembership() {
	s.Evaluated[rules.AtMembershipAwaited]++
	if !s.await(membershipBound, s.membershipSettled) {
		s.Fail("liveness-membership", "%d election timeouts after the faults ended, the membership has not settled (%s)",
			membershipBound, s.status())
	}
}

// membershipSettled reports whether the operator has nothing left to change. Every member that lost its disk has been
// replaced, the leader is a voter in a committed configuration that is not joint, and learners remain only if there are
// at least three voters.
func (s *Simulation) membershipSettled() bool {
	leader := s.EstablishedLeader()
	if leader == nil || s.Unreplaced || !leader.IsVoter() {
		return false
	}
	config := &leader.LastState.Configuration
	if config.Outgoing != 0 || leader.LastState.Configured > leader.LastState.Commit {
		return false
	}
	return config.Learners == 0 || len(membership.Voters(config)) >= 3
}

// expectConvergence stops proposals, and waits until all members have the same log and state.
func (s *Simulation) expectConvergence() {
	s.Evaluated[rules.AtConvergenceAwaited]++
	s.Workload.Quiet = true
	if !s.await(convergenceBound, s.converged) {
		s.Invariants.CheckAgreement()
		s.Fail("liveness-convergence", "%d election timeouts after the last proposal, the members still differ (%s)",
			convergenceBound, s.status())
	}
	s.Workload.Quiet = false
}

// expectAnswers waits until every client knows the outcome of its earlier requests. Clients keep proposing meanwhile,
// because the outcome of a proposal is known only when its index is committed. That index may be far beyond the end of
// the log if an isolated leader kept accepting proposals.
func (s *Simulation) expectAnswers() {
	s.Evaluated[rules.AtAnswersAwaited]++
	before := s.Now
	// The bound grows with the number of entries to commit, at two entries per election timeout. It also grows with the
	// number of clients, because the clients take turns.
	bound := answersBound + s.entriesLeftToCommit()/2 + uint64(len(s.Workload.Clients))
	if !s.await(bound, func() bool { return !s.pending(before) }) {
		s.Fail("liveness-pending", "%d election timeouts after the cluster recovered, a client still waits for a response (%s)",
			bound, s.status())
	}
}

// entriesLeftToCommit returns the distance from the commit index to the highest proposal that a client waits for.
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

// pending reports whether a client still waits for a proposal or a read that it sent to a member before the given time.
// It also returns true while there is no established leader.
func (s *Simulation) pending(before uint64) bool {
	leader := s.EstablishedLeader()
	if leader == nil {
		return true
	}
	for i := range s.Count {
		server := s.Servers[i]
		if leader.LastState.Configuration.Find(server.Member) == 0 || !s.Survives(server) {
			continue // The server receives no more entries, so it can't learn any outcome.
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

// converged reports whether the leader has committed its whole log, and every healed member has the leader's term, log
// and state.
func (s *Simulation) converged() bool {
	leader := s.EstablishedLeader()
	if leader == nil || leader.LastState.Commit != leader.LastState.Last {
		return false
	}
	config := &leader.LastState.Configuration
	for rest := config.AllMembers(); rest != 0; rest &= rest - 1 {
		member := config.Members[membership.FirstSlot(rest)]
		server := s.Find(member.ID)
		// A member whose disk was wiped is not replaced while only a quorum is healed, so it can't catch up.
		if server != nil && (!s.Survives(server) || (server.Member != member && s.Surviving != 0)) {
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

// expectStableLeader checks that the leader and the term stay the same for stableLength election timeouts. It first
// lets time pass, so that messages and writes that the faults have delayed can complete.
func (s *Simulation) expectStableLeader() {
	s.Until(max(s.Now, s.Options.FaultPhase+4*s.Options.FaultLength))
	leader := s.EstablishedLeader()
	term := s.highestTerm()
	if leader == nil {
		s.Fail("stability", "the leader was lost although there are no faults (%s)", s.status())
		return
	}
	s.pass(stableLength)
	s.expectSame(leader, term, "although there were no faults")
}

// isolateFollower cuts a voter off for several election timeouts. When the voter is reconnected, it must not disrupt
// the leader (PreVote, §9.6).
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

// cutLeaderToFollower drops the leader's messages to one voter. Proposals are stopped, so that the voter's log stays up
// to date. The voter will campaign, but the other voters still hear the leader and must reject it (leader stickiness,
// §4.2.3).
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

// cutCandidate transfers leadership to a voter (§3.10) whose outgoing messages are dropped, so that the voter campaigns
// in vain. The voter then has a higher term than the leader, but its pre-votes do not depose the leader. The cluster
// must still converge after the links are restored. A call runs this test with a probability of one in eight.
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

// pass advances time by the given number of election timeouts.
func (s *Simulation) pass(timeouts uint64) { s.Until(s.Now + timeouts*s.Options.ElectionTimeout) }

// expectSame checks that the given leader is still the leader, and that the highest term among the members is still
// term.
func (s *Simulation) expectSame(leader *cluster.Server, term raft.Term, when string) {
	s.Evaluated[rules.AtStableLeader]++
	if s.Failure == nil && (leader == nil || s.EstablishedLeader() != leader || s.highestTerm() != term) {
		s.Fail("stability", "the leader of term %d was deposed or the term grew %s (%s)", term, when, s.status())
	}
}

// highestTerm returns the highest term among the healed, running members of the latest leader's configuration.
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
