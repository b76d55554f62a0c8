// Package refinement checks that Raft cores behave as the specification allows (spec/README.md). Every step,
// write, message and start must be explained by enabled actions of the specification, which must leave the server in
// the same state as the core. What the core does beyond the specification maps to no action.
package refinement

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/spec"
)

// A Checker follows one cluster.
type Checker struct {
	State spec.State
	// NumberOf returns the specification's number for a member, or zero if it is unknown.
	NumberOf func(raft.Member) spec.Server
	// Fail reports what no action explains.
	Fail func(format string, arguments ...any)
	// ChecksLeases says that clocks keep their bound, and that the steps of all servers are given in the order in which
	// they happened. Otherwise only the index of a lease read is checked.
	ChecksLeases bool

	reads    reads
	promises [spec.ServersMax + 1][]promise // promises may still bind each server, even after it has restarted.
}

// Init begins to follow a new cluster. If it is audited, the lemmas can be evaluated on its state.
func (r *Checker) Init(founding spec.Configuration, audited bool) {
	r.reads = reads{requests: map[requestKey]request{}}
	clear(r.promises[:])
	if audited {
		r.State.InitAudited(founding)
	} else {
		r.State.Init(founding)
	}
}

// A Server is an incarnation, with its number in the specification.
type Server struct {
	raft.Member
	Number spec.Server
}

// Require fails if an action was not enabled.
func (r *Checker) Require(s Server, refusal *spec.Refusal) {
	if refusal != nil {
		r.Fail("no action explains what server %d did: %v (server %d is incarnation %d)", s.ID, refusal, s.ID, s.Number)
	}
}

func (r *Checker) number(m raft.Member) spec.Server {
	if m == (raft.Member{}) {
		return spec.Nobody
	}
	return r.NumberOf(m)
}

// Configuration returns a configuration as the specification has it.
func (r *Checker) Configuration(c *raft.Configuration) spec.Configuration {
	return spec.Configuration{Voters: r.set(c, c.Voters), Outgoing: r.set(c, c.Outgoing), Learners: r.set(c, c.Learners)}
}

func (r *Checker) set(c *raft.Configuration, slots raft.MemberSet) (set spec.Set) {
	for slot, m := range c.Members {
		if slots>>slot&1 != 0 {
			set |= spec.SetOf(r.number(m))
		}
	}
	return set
}

// Restarted explains the start of a process, which knows nothing of earlier reads.
func (r *Checker) Restarted(s Server, commit raft.Index) {
	r.reads.servers[s.Number] = serverReads{}
	r.Require(s, r.State.Restart(s.Number, spec.Index(commit)))
}

// A Durable is what a disk holds: the log by its last index and that entry's value.
type Durable struct {
	Term  raft.Term
	Vote  raft.Member
	Last  raft.Index
	Value uint64
}

// Persisted explains that more writes are durable.
func (r *Checker) Persisted(s Server, d Durable) {
	r.Require(s, r.State.Persist(s.Number, spec.Term(d.Term), r.number(d.Vote), spec.Index(d.Last), d.Value))
}

// Wrote explains an entry on its way to a server's disk. If it is new, the server
// has just made it, as a leader does.
func (r *Checker) Wrote(s Server, e *raft.Entry, value uint64) {
	i, term := s.Number, spec.Term(e.Term)
	at, holds, known := r.State.Entry(i, spec.Index(e.Index))
	switch {
	case known && (at != term || holds != value):
		r.Fail("server %d writes an entry %d of term %d, but was sent another one, of term %d",
			s.ID, e.Index, e.Term, at)
	case known:
	case e.Kind == raft.ConfigurationChange:
		r.Require(s, r.State.ChangeConfiguration(i, term, value, r.Configuration(e.Configuration)))
		r.confirmReads(i)
	default:
		r.Require(s, r.State.ClientRequest(i, term, value))
	}
}

// Reported explains the outcome that a server reports for the proposal at an index in a term. Pending and Unknown
// promise nothing, so they need no action.
func (r *Checker) Reported(s Server, index raft.Index, term raft.Term, fate raft.Fate) {
	if fate == raft.Committed || fate == raft.Superseded {
		r.Require(s, r.State.ReportOutcome(s.Number, spec.Index(index), spec.Term(term), fate == raft.Committed))
	}
}

// Sent explains a message that leaves a server.
func (r *Checker) Sent(s Server, m *raft.Message) {
	i, to, term := s.Number, r.number(m.To), spec.Term(m.Term)
	index, logTerm := spec.Index(m.Index), spec.Term(m.LogTerm)
	switch {
	case !carriesTerm(m):
	case m.Kind == raft.Vote:
		r.Require(s, r.State.RequestVote(i, to, term, index, logTerm))
	case m.Kind == raft.VoteReply && !m.Reject:
		r.Require(s, r.State.GrantVote(i, to, term))
	case m.Kind == raft.Append:
		r.Require(s, r.State.AppendEntries(i, to, appendOf(m)))
	case Acknowledges(m):
		r.Require(s, r.State.SendAcknowledgement(i, to, term, index))
	case m.Kind == raft.Heartbeat:
		r.Require(s, r.State.Heartbeat(i, to, term, spec.Index(m.Commit)))
	case m.Kind == raft.SnapshotChunk:
		r.Require(s, r.State.SendSnapshot(i, to, term, index, logTerm))
	case m.Kind == raft.ReadIndexReply && !m.Reject:
		r.Require(s, r.State.ReadIndex(i, index))
	default:
		r.Require(s, r.State.Speak(i, term))
	}
}

func appendOf(m *raft.Message) spec.Append {
	return spec.Append{
		Term: spec.Term(m.Term), Prev: spec.Index(m.Index), PrevTerm: spec.Term(m.LogTerm),
		Last: spec.Index(m.Last), EntryTerm: spec.Term(m.EntryTerm), Commit: spec.Index(m.Commit),
	}
}

// Acknowledges reports whether a message says that its sender's log equals the
// leader's up to Index: a reply to a heartbeat does if the log ends with an entry of
// the leader's term.
func Acknowledges(m *raft.Message) bool {
	return m.Kind == raft.AppendReply && !m.Reject || m.Kind == raft.HeartbeatReply && m.LogTerm == m.Term
}

// roleOf is a role as the specification has it, which knows no PreVote.
func roleOf(role raft.Role) spec.Role {
	switch role {
	case raft.Candidate:
		return spec.Candidate
	case raft.Leader:
		return spec.Leader
	case raft.Follower, raft.PreCandidate, raft.Stopped:
	}
	return spec.Follower
}

// A View is the part of a core's state that is compared with the specification.
type View struct {
	Term                     raft.Term
	Vote                     raft.Member
	Role                     raft.Role
	Commit, Last, Configured raft.Index
}

// Settled compares a server's state with the specification's, once all that the server did has been explained.
func (r *Checker) Settled(s Server, seen *View) {
	if seen.Role == raft.Stopped {
		return // it says and does nothing more, whatever it was about to
	}
	core := spec.View{
		Term: spec.Term(seen.Term), Vote: r.number(seen.Vote), Role: roleOf(seen.Role),
		Commit: spec.Index(seen.Commit), Last: spec.Index(seen.Last), Configuration: spec.Index(seen.Configured),
	}
	if view := r.State.View(s.Number); view != core {
		r.Fail("no action explains what server %d did: %s; it should be %+v, but is %+v",
			s.ID, unexplained(&view, &core), view, core)
	}
}

// unexplained says which action there would have to be, and why there is none.
func unexplained(view, core *spec.View) string {
	switch {
	case core.Term != view.Term:
		return "UpdateTerm and Timeout alone change a term, and only raise it"
	case core.Vote != view.Vote:
		return "HandleRequestVote alone changes a vote in a term, and another term begins without one"
	case core.Role != view.Role:
		return "BecomeLeader, StepDown and what brings a new term alone change a role"
	case core.Last < view.Last:
		return "HandleAppendEntries removes nothing but what conflicts, InstallSnapshot nothing but what it replaces"
	case core.Last > view.Last:
		return "ClientRequest, ChangeConfiguration, HandleAppendEntries and InstallSnapshot alone make a log longer"
	case core.Commit != view.Commit:
		return "a commit index grows by AdvanceCommitIndex, and by a leader's messages"
	}
	return "a server goes by the last configuration in its log"
}
