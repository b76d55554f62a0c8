package workload

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/faults"
	"github.com/driftless-raft/driftless/sim/internal/membership"
)

// OperatorActs handles an operator event: a membership change, a leadership transfer or a
// snapshot.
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

// TransferToAny transfers leadership to one of the members, now and then without naming one.
func (w *Workload) TransferToAny(s *cluster.Server) {
	configuration, _ := s.Driver.Node().Configuration()
	to := raft.Member{}
	if w.Decisions.Draw(8) != 7 {
		members := configuration.AllMembers()
		for skip := w.Decisions.Draw(uint64(w.Count)); skip > 0 && members&(members-1) != 0; skip-- {
			members &= members - 1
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

// Transferring is called when a leader sends TimeoutNow. An abort now comes too late to stop the
// election, which tests the core's lease rule (§6.4.1).
func (w *Workload) Transferring(s *cluster.Server) {
	w.faults.FaultOnEvent(faults.LeaderReceivesNothing)
	if !w.Healed && w.Decisions.Chance(w.Options.AbortedTransfers) {
		w.Queue.Push(events.Event{At: w.faults.Soon(), Kind: events.AbortTransfer, Server: s.Slot, Boot: s.Boot})
	}
}

// AbortTransfer aborts a transfer, unless the server has restarted since.
func (w *Workload) AbortTransfer(s *cluster.Server, boot uint32) {
	if s.Boot != boot || s.PausedUntil > w.Now || s.LastState.Role != raft.Leader {
		return
	}
	w.Coverage[coverage.AbortedTransfers]++
	s.Driver.Transfer(raft.Member{})
	s.AfterDriverCall()
}

// changeMembers asks the leader for some change. While a member that lost its
// disk counts as a voter, or one misses the body of an entry, no others are
// removed.
func (w *Workload) changeMembers(s *cluster.Server) {
	configuration, _ := s.Driver.Node().Configuration()
	r := membership.List(configuration)
	fewest := 2 + int(w.Decisions.Draw(2))
	removing := !w.DiskLossPending() && w.DamagedServers() == 0
	switch w.Decisions.Draw(8) {
	case 0, 1: // a new learner
		if other := w.AnyServer(); !r.Has(other.ID) && !other.Dead && r.VoterCount+r.LearnerCount < raft.MaxMembers {
			r.AddLearner(other.Member)
		}
	case 2, 3: // learners become voters
		for r.LearnerCount > 0 {
			r.AddVoter(r.DropLearner(0))
		}
	case 4: // a voter leaves
		if removing && r.VoterCount > fewest {
			r.DropVoter(int(w.Decisions.Draw(uint64(r.VoterCount))))
		}
	case 5: // several at once: learners take the place of voters, who become learners
		for count := r.LearnerCount; removing && count > 0 && r.VoterCount > 0; count-- {
			r.AddVoter(r.DropLearner(0))
			if w.Decisions.Draw(2) == 1 {
				r.AddLearner(r.DropVoter(0))
			} else {
				r.DropVoter(0)
			}
		}
	case 6: // the leader removes itself
		for i := range r.VoterCount {
			if removing && r.Voters[i] == s.Member && r.VoterCount > fewest {
				r.DropVoter(i)
				break
			}
		}
	case 7: // a learner leaves
		if r.LearnerCount > 0 {
			r.DropLearner(int(w.Decisions.Draw(uint64(r.LearnerCount))))
		}
	}
	w.Change(s, &r)
}

// Change asks for a configuration.
func (w *Workload) Change(s *cluster.Server, r *membership.MemberList) {
	configuration := r.Configuration()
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

// replaceLostMember replaces a member that lost its disk by what its server is now, and
// notes when that is done and committed.
func (w *Workload) replaceLostMember(leader *cluster.Server) {
	configuration, index := leader.Driver.Node().Configuration()
	r := membership.List(configuration)
	old := w.Wiped[len(w.Wiped)-1].Member
	if configuration.Outgoing != 0 || index > leader.Driver.Node().Commit() {
		return
	}
	for i := range r.VoterCount {
		if r.Voters[i] == old {
			r.DropVoter(i)
			if r.VoterCount+r.LearnerCount+1 < raft.MaxMembers { // else there is no slot for both
				r.AddLearner(w.Find(old.ID).Member)
			}
			w.Change(leader, &r)
			return
		}
	}
	for i := range r.LearnerCount {
		if r.Learners[i] == old {
			r.Learners[i] = w.Find(old.ID).Member
			w.Change(leader, &r)
			return
		}
	}
	w.Unreplaced = false
}

// repairMembership brings a calm cluster to a membership that can stay: without members
// that lost their disks, and with at least three voters where there are learners.
func (w *Workload) repairMembership(s *cluster.Server) {
	if w.Unreplaced {
		w.replaceLostMember(s)
		return
	}
	configuration, index := s.Driver.Node().Configuration()
	if configuration.Outgoing != 0 || index > s.Driver.Node().Commit() {
		return
	}
	r := membership.List(configuration)
	if r.VoterCount >= 3 || r.LearnerCount == 0 {
		return
	}
	r.AddVoter(r.DropLearner(0))
	w.Change(s, &r)
}
