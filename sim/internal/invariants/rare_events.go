package invariants

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/membership"
	"github.com/driftless-raft/driftless/sim/internal/referencelog"
	"github.com/driftless-raft/driftless/sim/internal/rules"
)

// A rareEvent pairs a rare situation, which long test runs are expected to reach, with the function that detects the
// situation in a step.
type rareEvent struct {
	event  coverage.RareEvent
	occurs func(*stepView) bool
}

// These tables list the rare events that can be detected in a single step, grouped by the kind of step. To add a rare
// event, add its name and its detector to the table for its kind of step.
var (
	inAnyStep = []rareEvent{
		{coverage.NewRare("store full to the last entry"), func(v *stepView) bool { return v.in.Room.Entries == 0 }},
		{coverage.NewRare("configuration rolled back"), func(v *stepView) bool {
			return v.out.Truncate != 0 && v.before.Configured >= v.out.Truncate
		}},
	}
	inRoleChange = []rareEvent{
		{coverage.NewRare("split vote"), func(v *stepView) bool {
			return v.node.Role() == raft.Candidate && v.splitVote(v.before.Term)
		}},
		{coverage.NewRare("leader deposed by a higher term"), func(v *stepView) bool {
			return v.leaderBefore() && v.node.Term() > v.before.Term
		}},
		{coverage.NewRare("leader gives up without a quorum"), func(v *stepView) bool {
			return v.leaderBefore() && v.node.Term() == v.before.Term && v.in.Kind == raft.Tick
		}},
		{coverage.NewRare("candidate yields to a leader of its term"), func(v *stepView) bool {
			n := v.node
			return v.before.Role == raft.Candidate && n.Role() == raft.Follower && n.Term() == v.before.Term &&
				n.Leader() != raft.Member{}
		}},
	}
	inProposal = []rareEvent{
		{coverage.NewRare("backpressure refuses"), func(v *stepView) bool {
			return v.out.Refusal.Code == raft.TooMuchUncommitted
		}},
		{coverage.NewRare("proposal refused in a transfer"), func(v *stepView) bool {
			return v.out.Refusal.Code == raft.Transferring
		}},
		{coverage.NewRare("in-flight window full"), func(v *stepView) bool {
			return v.out.Refusal.Code == raft.OK && v.server.RareEventState.Pipelining&^v.receivers() != 0
		}},
	}
	inChange = []rareEvent{
		{coverage.NewRare("change refused, not caught up"), func(v *stepView) bool {
			return v.out.Refusal.Code == raft.NotCaughtUp
		}},
	}
	inCompaction = []rareEvent{
		{coverage.NewRare("snapshot refused, one is being sent"), func(v *stepView) bool {
			return v.out.Refusal.Code == raft.SnapshotPinned
		}},
		{coverage.NewRare("snapshot replaced while it is sent"), func(v *stepView) bool {
			return v.out.Refusal.Code == raft.OK && v.before.Role == raft.Leader && v.server.RareEventState.Snapshotting != 0
		}},
	}
	inAppend = []rareEvent{
		{coverage.NewRare("late append of what is committed"), func(v *stepView) bool {
			return v.bringsEntries() && v.in.Message.Last <= v.before.Commit
		}},
		{coverage.NewRare("append refused for want of room"), func(v *stepView) bool {
			return v.bringsEntries() && v.in.Message.Last > v.before.Commit && v.out.Count > 0 && v.out.Messages[0].Full
		}},
		{coverage.NewRare("late append keeps what follows"), func(v *stepView) bool {
			last := v.in.Message.Last
			return v.bringsEntries() && last > v.before.Commit && last < v.node.Last() &&
				v.out.Count > 0 && !v.out.Messages[0].Full && !v.out.Messages[0].Reject && v.out.Truncate == 0
		}},
	}
	inAppendReply = []rareEvent{
		{coverage.NewRare("back-up over several terms"), func(v *stepView) bool {
			return v.in.Message.Reject && v.backsUpOverTerms(&v.in.Message)
		}},
	}
	inSnapshotChunk = []rareEvent{
		{coverage.NewRare("snapshot overtaken by entries"), func(v *stepView) bool {
			return v.in.Message.Index <= v.before.Commit && v.in.Message.Term == v.before.Term
		}},
	}
	inTimeoutNow = []rareEvent{
		{coverage.NewRare("call to campaign comes late"), func(v *stepView) bool { return v.in.Message.Term < v.before.Term }},
	}
	inPreVote = []rareEvent{
		{coverage.OutsiderAsks, (*stepView).fromOutside},
		{coverage.NewRare("pre-vote refused, a leader is alive"), func(v *stepView) bool {
			return v.refuses() && v.in.Message.Term > v.before.Term && v.candidateIsUpToDate()
		}},
		{coverage.NewRare("pre-vote refused for a shorter log"), func(v *stepView) bool {
			return v.refuses() && v.in.Message.Term > v.before.Term && !v.candidateIsUpToDate()
		}},
	}
	inVote = []rareEvent{
		{coverage.OutsiderAsks, (*stepView).fromOutside},
		{coverage.NewRare("vote withheld, a leader is alive"), func(v *stepView) bool {
			return v.out.Count == 0 && v.in.Message.Term > v.before.Term && v.node.Term() == v.before.Term
		}},
		{coverage.NewRare("vote refused, given to another"), func(v *stepView) bool {
			return v.refuses() && v.in.Message.Term >= v.before.Term && v.node.Vote() != (raft.Member{})
		}},
		{coverage.NewRare("vote refused for a shorter log"), func(v *stepView) bool {
			return v.refuses() && v.in.Message.Term >= v.before.Term && v.node.Vote() == (raft.Member{}) &&
				!v.candidateIsUpToDate()
		}},
		{coverage.NewRare("vote given twice to the same"), func(v *stepView) bool { return v.grants() && v.repeated() }},
		{coverage.NewRare("vote forced by a transfer"), func(v *stepView) bool {
			return v.grants() && !v.repeated() && v.in.Message.Force
		}},
	}
)

// inMessage lists the rare events by the kind of the received message.
var inMessage = [raft.FetchEntryReply + 1][]rareEvent{
	raft.Append: inAppend, raft.AppendReply: inAppendReply, raft.SnapshotChunk: inSnapshotChunk,
	raft.TimeoutNow: inTimeoutNow, raft.PreVote: inPreVote, raft.Vote: inVote,
}

// CountRareEvents counts the rare events in a step.
func (c *Checker) CountRareEvents(s *cluster.Server, in *raft.Input, out *raft.Effects) {
	c.setView(s, in, out)
	c.countRareEventsInStep()
}

// countRareEventsInStep counts the rare events in the step that c.view describes.
func (c *Checker) countRareEventsInStep() {
	in := c.view.in
	out := c.view.out
	c.countIn(inAnyStep)
	if c.view.before.Role != c.view.node.Role() {
		c.rememberForced()
		c.countIn(inRoleChange)
	}
	switch in.Kind {
	case raft.Receive:
		if out.Refusal.Code == raft.WrongMember {
			c.CountRare(coverage.EarlierIncarnation)
		} else if int(in.Message.Kind) < len(inMessage) {
			c.countIn(inMessage[in.Message.Kind])
		}
	case raft.Propose:
		c.Evaluated[rules.AtRequest]++
		c.countIn(inProposal)
	case raft.Change:
		c.Evaluated[rules.AtRequest]++
		c.countIn(inChange)
	case raft.Transfer, raft.Read:
		c.Evaluated[rules.AtRequest]++
	case raft.Compact:
		c.Evaluated[rules.AtRequest]++
		c.countIn(inCompaction)
	case raft.Tick:
		if c.view.successorDespiteUnfitPeers() != 0 {
			c.CountRare(coverage.UnfitVoterPassedOver)
		}
	case raft.Failed, raft.Persisted, raft.EntriesSent, raft.SnapshotChecked, raft.PeerLost, raft.PeersUnfit:
	}
}

// countIn counts each of the given rare events that occurs in the current step.
func (c *Checker) countIn(events []rareEvent) {
	for i := range events {
		if events[i].occurs(&c.view) {
			c.CountRare(events[i].event)
		}
	}
}

// rememberForced records the term in which a server campaigns because of a leadership transfer (TimeoutNow).
func (c *Checker) rememberForced() {
	v := &c.view
	if v.node.Role() != raft.Candidate {
		return
	}
	v.server.RareEventState.ForcedTerm = 0
	if v.in.Kind == raft.Receive && v.in.Message.Kind == raft.TimeoutNow {
		v.server.RareEventState.ForcedTerm = v.node.Term()
	}
}

// leaderBefore reports whether the node was a leader before the step, and is not a candidate after it.
func (v *stepView) leaderBefore() bool {
	return v.before.Role == raft.Leader && v.node.Role() != raft.Candidate
}

// receivers returns the set of servers to which the step sends a message, with one bit for each server.
func (v *stepView) receivers() uint16 {
	sent := uint16(0)
	for i := range v.out.Messages[:v.out.Count] {
		sent |= 1 << (v.out.Messages[i].To.ID - 1)
	}
	return sent
}

// bringsEntries reports whether the message has entries, and is not from an earlier term.
func (v *stepView) bringsEntries() bool {
	return v.in.Message.Last != v.in.Message.Index && v.in.Message.Term >= v.before.Term
}

// fromOutside reports whether the node has a configuration and the sender is not a member of it.
func (v *stepView) fromOutside() bool {
	return v.before.Configuration.Find(v.in.Message.From) == 0 && v.before.Configuration.AllMembers() != 0
}

// refuses reports whether the step rejects a vote or pre-vote request.
func (v *stepView) refuses() bool { return v.out.Count > 0 && v.out.Messages[0].Reject }

// grants reports whether the step grants a vote request that is not from an earlier term.
func (v *stepView) grants() bool {
	return v.out.Count > 0 && !v.out.Messages[0].Reject && v.in.Message.Term >= v.before.Term
}

// repeated reports whether the node had already voted for the sender in the message's term.
func (v *stepView) repeated() bool {
	return v.before.Term == v.in.Message.Term && v.before.Vote == v.in.Message.From
}

// candidateIsUpToDate reports whether the candidate's log is at least as up to date as the voter's (§3.6.1).
func (v *stepView) candidateIsUpToDate() bool {
	m := &v.in.Message
	log := &v.server.Disk.WrittenLog
	mine := log.At(log.Last).Term
	return m.LogTerm > mine || (m.LogTerm == mine && m.Index >= log.Last)
}

// backsUpOverTerms reports whether a follower's rejection makes the leader skip back over the entries of several terms.
func (v *stepView) backsUpOverTerms(m *raft.Message) bool {
	log := &v.server.Disk.WrittenLog
	if v.before.Role != raft.Leader || m.Term != v.before.Term || !log.Holds(m.Index) || !log.Holds(m.Last) || m.Last >= m.Index {
		return false
	}
	low := log.At(m.Last).Term
	next := log.At(m.Last + 1).Term
	high := log.At(m.Index).Term
	return low < next && next < high
}

// splitVote reports whether several candidates received votes in a term and none of them was elected.
func (c *Checker) splitVote(term raft.Term) bool {
	if uint64(term) >= uint64(len(c.Ballots.byTerm)) ||
		(uint64(term) < uint64(len(c.Leaders)) && c.Leaders[term] != (raft.Member{})) {
		return false
	}
	first := c.Ballots.byTerm[term]
	return first != 0 && c.Ballots.candidates[first-1].next != 0
}

// CountRareInSent updates s.RareEventState for a message that s sends to the server in slot to. It records whether s is
// pipelining entries, sending a snapshot or transferring its leadership, and counts the snapshot transfers that resume
// with a repeated chunk.
func (c *Checker) CountRareInSent(s *cluster.Server, m *raft.Message, to uint8) {
	switch bit := uint16(1) << to; m.Kind {
	case raft.Append:
		s.RareEventState.Snapshotting &^= bit
		s.RareEventState.Pipelining |= bit
		if m.Probe {
			s.RareEventState.Pipelining &^= bit
		}
	case raft.SnapshotChunk:
		s.RareEventState.Pipelining &^= bit
		s.RareEventState.Snapshotting |= bit
		last := cluster.SentChunk{Index: m.Index, Offset: m.Offset}
		if m.Offset > 0 && s.RareEventState.Chunks[to] == last {
			c.CountRare(coverage.SnapshotResumed)
		}
		s.RareEventState.Chunks[to] = last
	case raft.TimeoutNow:
		s.RareEventState.TransferTerm = m.Term
	default:
	}
}

// countRareInElection counts the rare events in the election of s.
func (c *Checker) countRareInElection(s *cluster.Server, term raft.Term) {
	s.RareEventState.Pipelining = 0
	s.RareEventState.Snapshotting = 0
	if s.LastState.Configuration.Outgoing != 0 {
		c.CountRare(coverage.LeaderOfJoint)
	} else if !s.IsVoter() {
		c.CountRare(coverage.LeaderOutside)
	}
	if s.RareEventState.ForcedTerm == term {
		c.CountRare(coverage.LeaderByTransfer)
	}
	for _, other := range c.Servers[:c.Count] {
		if other != s && other.Up && other.LastState.Role == raft.Leader {
			c.CountRare(coverage.LeaderBesideAnother)
			return
		}
	}
}

// countRareInChange counts the rare events in a leader's change from configuration old to next.
func (c *Checker) countRareInChange(s *cluster.Server, old, next *raft.Configuration) {
	if old.Outgoing != 0 {
		c.CountRare(coverage.JointLeave)
		if log := &s.Disk.WrittenLog; log.Holds(s.LastState.Configured) &&
			log.At(s.LastState.Configured).Term != s.Driver.Node().Term() {
			c.CountRare(coverage.JointLeaveByAnother)
		}
		return
	}
	if self := old.Find(s.Member); old.Voters&self != 0 && next.Voters&self == 0 {
		c.CountRare(coverage.LeaderRemovesItself)
	}
	if old.Learners&next.Voters != 0 {
		c.CountRare(coverage.LearnerPromoted)
	}
	if old.Voters&next.Learners != 0 {
		c.CountRare(coverage.VoterDemoted)
	}
	if changed := old.Voters ^ next.Voters; changed&(changed-1) != 0 {
		c.CountRare(coverage.SeveralVoters)
	}
	for added := next.AllMembers() &^ old.AllMembers(); added != 0; added &= added - 1 {
		if other := c.Find(next.Members[membership.FirstSlot(added)].ID); other != nil && int(other.Incarnation) >= c.Count {
			c.CountRare(coverage.WipedReadmitted)
		}
	}
}

// CountRareInTruncation counts the removal of an entry that was durable on a quorum but not committed. This is the
// situation of Figure 3.7: an entry of an earlier term is safe only after the leader has committed an entry of its own
// term (§3.6.2).
func (c *Checker) CountRareInTruncation(s *cluster.Server, index raft.Index) {
	log := &s.Disk.WrittenLog
	if !log.Holds(index) {
		return
	}
	entry := log.At(index)
	if c.Quorum(&s.LastState.Configuration, func(durable *referencelog.Log, _ uint8) bool {
		return durable.Holds(index) && durable.At(index).Hash == entry.Hash
	}) {
		c.CountRare(coverage.OldTermOverwritten)
	}
}

// CountRareInLease is called when a server has refused a lease read. It counts a rare event if the server is a leader
// that, in its current term, has sent TimeoutNow or has already served a lease read.
func (c *Checker) CountRareInLease(s *cluster.Server) {
	if s.LastState.Role != raft.Leader {
		return
	}
	switch {
	case s.RareEventState.TransferTerm == s.LastState.Term:
		c.CountRare(coverage.LeaseHandedOver)
	case s.RareEventState.LeaseTerm == s.LastState.Term:
		c.CountRare(coverage.LeaseExpired)
	}
}

// countRareInRead counts the rare events in a read that is being served.
func (c *Checker) countRareInRead(s *cluster.Server, point *raft.ReadPoint, acked raft.Index) {
	switch {
	case point.Mode == raft.Stale && s.Machine.Index < c.Acked:
		c.CountRare(coverage.ReadStale)
	case point.Mode != raft.Linearizable:
	case point.Asked:
		c.CountRare(coverage.ReadByFollower)
	case acked > 0 && acked <= c.CommitIndex() && c.Committed[acked].In < point.Term:
		c.CountRare(coverage.ReadAfterChange)
	}
}

// CountRareInCrash counts the rare events in a crash. It must be called before the server's process ends.
func (c *Checker) CountRareInCrash(s *cluster.Server) {
	if len(s.Disk.Pending.Waiting()) > 0 {
		c.CountRare(coverage.CrashWithWrites)
	}
	if s.LastState.Role == raft.Leader && c.EstablishedLeader() != s {
		c.CountRare(coverage.LeaderLostBeforeNoOp)
	}
}
