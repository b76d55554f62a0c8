package workload

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/faults"
	"github.com/driftless-raft/driftless/sim/internal/membership"
)

// OperatorActs handles an Operator event, and schedules the next such event. During the fault phase, the simulated
// operator may change the membership, transfer leadership or request a snapshot. Afterwards, it only repairs the
// membership.
func (w *Workload) OperatorActs() {
	o := &w.Options
	w.Queue.Push(events.Event{At: w.Now + w.Decisions.Between(o.OperatorEvery/2, 2*o.OperatorEvery), Kind: events.Operator})
	leader := w.Leader
	if leader == nil || !leader.Up || leader.Driver.Node().Role() != raft.Leader || leader.PausedUntil > w.Now {
		return
	}
	if w.Healed {
		if w.Surviving == 0 && !w.Degraded {
			w.repairMembership(leader)
		}
		return
	}
	total := o.Changes + o.Transfers + o.Compactions
	if w.Unreplaced {
		w.replaceLostMember(leader)
	}
	if total == 0 {
		return
	}
	switch choice := uint32(w.Decisions.Draw(uint64(total))); {
	case choice < o.Changes:
		if w.Now >= max(w.faults.QuietUntil, w.faults.UnknownUntil) {
			w.changeMembers(leader)
		}
	case choice < o.Changes+o.Transfers:
		w.TransferToAny(leader)
	default:
		if s := w.AnyServer(); s.Responsive() {
			s.TakeSnapshot()
		}
	}
}

// TransferToAny asks a server to transfer leadership to a random member. In one call of eight it passes the zero
// member, which aborts a transfer that is in progress.
func (w *Workload) TransferToAny(s *cluster.Server) {
	configuration, _ := s.Driver.Node().Configuration()
	to := raft.Member{}
	if w.Decisions.Draw(8) != 7 {
		members := configuration.AllMembers()
		for skip := w.Decisions.Draw(uint64(w.Count)); skip > 0 && members&(members-1) != 0; skip-- {
			members &= members - 1 // This removes the member with the lowest slot.
		}
		to = configuration.Members[membership.FirstSlot(members)]
	}
	w.Transfer(s, to)
}

// Transfer asks a server to transfer leadership to a member.
func (w *Workload) Transfer(s *cluster.Server, to raft.Member) {
	switch refusal := s.Driver.Transfer(to); refusal.Code {
	case raft.OK:
		w.Coverage[coverage.Transfers]++
	case raft.NotLeader, raft.Transferring, raft.NotVoter, raft.HasStopped:
	default:
		w.Fail("refusal", "server %d refused to hand over: %v", s.ID, refusal.Code)
	}
	s.AfterDriverCall()
}

// Transferring is called when a leader sends TimeoutNow, and may schedule a fault or an abort of the transfer. Such an
// abort comes too late to stop the election, so the old leader must not trust its lease afterwards (§6.4.1).
func (w *Workload) Transferring(s *cluster.Server) {
	w.faults.FaultOnEvent(faults.LeaderReceivesNothing)
	if !w.Healed && w.Decisions.Chance(w.Options.AbortedTransfers) {
		w.Queue.Push(events.Event{At: w.faults.Soon(), Kind: events.AbortTransfer, Server: s.Slot, Boot: s.Boot})
	}
}

// AbortTransfer aborts a server's leadership transfer. It does nothing if the server is paused, no longer leads, or has
// crashed since its Boot counter had the value boot.
func (w *Workload) AbortTransfer(s *cluster.Server, boot uint32) {
	if s.Boot != boot || s.PausedUntil > w.Now || s.LastState.Role != raft.Leader {
		return
	}
	w.Coverage[coverage.AbortedTransfers]++
	s.Driver.Transfer(raft.Member{})
	s.AfterDriverCall()
}

// changeMembers asks the leader for a random membership change. It removes no voter while a lost disk is not yet
// replaced or a server lacks the body of an entry, because the cluster may need every intact copy.
func (w *Workload) changeMembers(s *cluster.Server) {
	configuration, _ := s.Driver.Node().Configuration()
	list := membership.List(configuration)
	fewest := 2 + int(w.Decisions.Draw(2))
	removing := !w.DiskLossPending() && w.DamagedServers() == 0
	switch w.Decisions.Draw(8) {
	case 0, 1: // Add a learner.
		if other := w.AnyServer(); !list.Has(other.ID) && !other.Dead && list.VoterCount+list.LearnerCount < raft.MaxMembers {
			list.AddLearner(other.Member)
		}
	case 2, 3: // Promote all learners.
		for list.LearnerCount > 0 {
			list.AddVoter(list.DropLearner(0))
		}
	case 4: // Remove a voter.
		if removing && list.VoterCount > fewest {
			list.DropVoter(int(w.Decisions.Draw(uint64(list.VoterCount))))
		}
	case 5: // For each learner, promote the learner, and demote or remove one voter.
		for count := list.LearnerCount; removing && count > 0 && list.VoterCount > 0; count-- {
			list.AddVoter(list.DropLearner(0))
			if w.Decisions.Draw(2) == 1 {
				list.AddLearner(list.DropVoter(0))
			} else {
				list.DropVoter(0)
			}
		}
	case 6: // Remove the leader.
		for i := range list.VoterCount {
			if removing && list.Voters[i] == s.Member && list.VoterCount > fewest {
				list.DropVoter(i)
				break
			}
		}
	case 7: // Remove a learner.
		if list.LearnerCount > 0 {
			list.DropLearner(int(w.Decisions.Draw(uint64(list.LearnerCount))))
		}
	}
	w.Change(s, &list)
}

// Change asks a server to change the membership to the given list.
func (w *Workload) Change(s *cluster.Server, list *membership.MemberList) {
	configuration := list.Configuration()
	_, refusal := s.Driver.Change(&configuration)
	switch refusal.Code {
	case raft.OK:
		w.faults.FaultOnEvent(faults.LeaderSendsNothing)
	case raft.NotLeader, raft.Transferring, raft.TermNotCommitted, raft.ChangePending, raft.BadConfiguration,
		raft.NotCaughtUp, raft.NoQuorum, raft.NoSlot, raft.NoRoom, raft.TooMuchUncommitted, raft.HasStopped:
		w.Coverage[coverage.RefusedChanges]++
	default:
		w.Fail("refusal", "server %d refused a change: %v", s.ID, refusal.Code)
	}
	s.AfterDriverCall()
}

// replaceLostMember takes the next step in replacing a member that lost its disk. It asks the leader to remove the
// server's old incarnation and, if the configuration has room, to add the new incarnation as a learner. It clears
// Unreplaced once a committed configuration no longer contains the old incarnation.
func (w *Workload) replaceLostMember(leader *cluster.Server) {
	configuration, index := leader.Driver.Node().Configuration()
	list := membership.List(configuration)
	old := w.Wiped[len(w.Wiped)-1].Member
	if configuration.Outgoing != 0 || index > leader.Driver.Node().Commit() {
		return
	}
	for i := range list.VoterCount {
		if list.Voters[i] == old {
			list.DropVoter(i)
			// The joint configuration needs a slot for both the old and the new incarnation.
			if list.VoterCount+list.LearnerCount+1 < raft.MaxMembers {
				list.AddLearner(w.Find(old.ID).Member)
			}
			w.Change(leader, &list)
			return
		}
	}
	for i := range list.LearnerCount {
		if list.Learners[i] == old {
			list.Learners[i] = w.Find(old.ID).Member
			w.Change(leader, &list)
			return
		}
	}
	w.Unreplaced = false
}

// repairMembership asks for at most one membership change after the faults have ended. Repeated calls first replace a
// member that lost its disk, and then promote learners while there are fewer than three voters.
func (w *Workload) repairMembership(s *cluster.Server) {
	if w.Unreplaced {
		w.replaceLostMember(s)
		return
	}
	configuration, index := s.Driver.Node().Configuration()
	if configuration.Outgoing != 0 || index > s.Driver.Node().Commit() {
		return
	}
	list := membership.List(configuration)
	if list.VoterCount >= 3 || list.LearnerCount == 0 {
		return
	}
	list.AddVoter(list.DropLearner(0))
	w.Change(s, &list)
}
