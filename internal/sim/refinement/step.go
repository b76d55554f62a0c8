package refinement

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/spec"
)

// Stepped explains what a step has changed, except for a leader's new entries, which [Checker.Wrote] explains when they
// are written.
func (r *Checker) Stepped(s Server, n *raft.Node, in *raft.Input, out *raft.Effects) {
	if n.Role() == raft.Stopped {
		return
	}
	x := stepMapping{Checker: r, s: s, n: n, i: s.Number, view: r.State.View(s.Number)}
	if m := &in.Message; in.Kind == raft.Receive && m.To == s.Member {
		x.message, x.from = m, r.number(m.From)
	}
	x.explainTerm()
	x.explainVotesAndAcks()
	x.explainHandOver(out)
	x.explainRole()
	x.explainReplication(in, out)
	x.explainReplies(in, out)
	x.explainReads(in, out)
}

// A stepMapping maps one step to actions of the specification.
type stepMapping struct {
	*Checker
	s       Server
	n       *raft.Node
	i       spec.Server
	view    spec.View     // view is the server's state after the actions so far.
	message *raft.Message // message is the received message, or nil.
	from    spec.Server   // from is the message's sender.
}

// requireAction fails unless an action was enabled, and notes what it has changed.
func (x *stepMapping) requireAction(refusal *spec.Refusal) {
	x.Require(x.s, refusal)
	x.view = x.State.View(x.i)
}

// is reports whether the message is of a kind and of the server's term.
func (x *stepMapping) is(kind raft.MessageKind) bool {
	return x.message != nil && x.message.Kind == kind && x.message.Term == x.n.Term()
}

// explainTerm explains a rise of the term. The cause is the received message, an election, or both if the message
// triggers an election.
func (x *stepMapping) explainTerm() {
	term := spec.Term(x.n.Term())
	if m := x.message; m != nil && carriesTerm(m) && spec.Term(m.Term) > x.view.Term && spec.Term(m.Term) <= term {
		x.requireAction(x.State.UpdateTerm(x.i, x.from, spec.Term(m.Term)))
	}
	if term > x.view.Term {
		x.requireVote(x.view.Term+1, func() *spec.Refusal { return x.State.Timeout(x.i) })
	}
}

// carriesTerm reports whether a message says which term its sender is in. A pre-vote carries a future term, and
// fetching a stored entry does not depend on the term.
func carriesTerm(m *raft.Message) bool {
	switch m.Kind {
	case raft.PreVote, raft.FetchEntry, raft.FetchEntryReply:
		return false
	case raft.PreVoteReply:
		return m.Reject
	}
	return true
}

// explainVotesAndAcks maps the step's votes, its received acknowledgements and a leader's commit to actions of the
// specification. A commit may also follow from the leader's own durable write.
func (x *stepMapping) explainVotesAndAcks() {
	view := x.view
	switch m := x.message; {
	case x.is(raft.Vote) && x.number(x.n.Vote()) != view.Vote:
		x.requireVote(view.Term, func() *spec.Refusal { return x.State.HandleRequestVote(x.i, x.from) })
	case x.is(raft.VoteReply) && !m.Reject && view.Role == spec.Candidate:
		x.requireAction(x.State.HandleGrantedVote(x.i, x.from))
	case m != nil && m.Term == x.n.Term() && Acknowledges(m) && view.Role == spec.Leader:
		x.Require(x.s, x.State.HandleAcknowledgement(x.i, x.from, spec.Index(m.Index)))
	}
	if commit := spec.Index(x.n.Commit()); view.Role == spec.Leader && commit > view.Commit {
		x.requireAction(x.State.AdvanceCommitIndex(x.i, commit))
	}
}

// explainRole explains becoming leader or stepping down.
func (x *stepMapping) explainRole() {
	switch role := roleOf(x.n.Role()); {
	case role == x.view.Role:
	case role == spec.Leader:
		x.requireAction(x.State.BecomeLeader(x.i))
	case role == spec.Follower:
		x.requireAction(x.State.StepDown(x.i))
	}
}

// explainReplication explains what a follower learned from its leader.
func (x *stepMapping) explainReplication(in *raft.Input, out *raft.Effects) {
	commit := spec.Index(x.n.Commit())
	switch m := x.message; {
	case x.view.Role != spec.Follower:
		return
	case x.is(raft.Append):
		if upTo, taken := x.acceptedUpTo(m, out); taken {
			x.requireAction(x.State.HandleAppendEntries(x.i, x.from, appendOf(m), spec.Index(upTo)))
		}
	case x.is(raft.Heartbeat):
		x.requireAction(x.State.HandleHeartbeat(x.i, x.from, spec.Term(m.Term), spec.Index(m.Commit)))
	case x.is(raft.SnapshotChunk) && spec.Index(m.Index) <= commit:
		x.requireAction(x.State.InstallSnapshot(x.i, spec.Index(m.Index), false))
	case in.Kind == raft.SnapshotChecked && (out.SaveSnapshot == raft.WriteInstall || commit > x.view.Commit):
		x.requireAction(x.State.InstallSnapshot(x.i, spec.Index(in.Snapshot.Index), out.SaveSnapshot == raft.WriteInstall))
	}
	if commit > x.view.Commit {
		x.requireAction(x.State.InferCommit(x.i, commit))
	}
}

// acceptedUpTo derives from a follower's reply how much of an Append it accepted; false if it
// rejected it. A full log accepts up to its end.
func (x *stepMapping) acceptedUpTo(m *raft.Message, out *raft.Effects) (raft.Index, bool) {
	for n := range out.Messages[:out.Count] {
		switch reply := &out.Messages[n]; {
		case reply.Kind != raft.AppendReply:
		case reply.Reject:
			return 0, false
		case reply.Full:
			return x.n.Last(), true
		}
	}
	return m.Last, true
}

// explainReplies explains a follower's acknowledgements and a leader's read index.
func (x *stepMapping) explainReplies(in *raft.Input, out *raft.Effects) {
	for n := range out.Messages[:out.Count] {
		if reply := &out.Messages[n]; Acknowledges(reply) {
			x.Require(x.s, x.State.Acknowledge(x.i, spec.Index(reply.Index), reply.Kind == raft.HeartbeatReply))
		}
	}
	if in.Kind == raft.Read && in.Mode != raft.Stale && out.Refusal.Code == raft.OK && x.n.Role() == raft.Leader {
		x.Require(x.s, x.State.ReadIndex(x.i, spec.Index(out.Point.Index)))
	}
}
