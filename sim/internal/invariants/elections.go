package invariants

import (
	"math/bits"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/membership"
	"github.com/driftless-raft/driftless/sim/internal/referencelog"
	"github.com/driftless-raft/driftless/sim/internal/rules"
)

// sentVotes records the votes that servers have sent, by term and candidate. A vote stays recorded when the voter
// crashes, because the candidate may still receive it.
//
// The candidacies of a term form a linked list. A link is a position in candidates plus one, and 0 ends the list.
type sentVotes struct {
	byTerm     []int32 // the link to the first candidacy of each term
	candidates []candidacy
}

// A candidacy holds the votes for one candidate in one term.
type candidacy struct {
	member raft.Member
	voters uint64 // bit i is set if the server whose Incarnation is i has voted
	next   int32  // the link to the next candidacy of the term
}

// Reset forgets all votes.
func (v *sentVotes) Reset() {
	v.byTerm = v.byTerm[:0]
	v.candidates = v.candidates[:0]
}

// of returns a member's candidacy in a term, and creates the candidacy if necessary.
func (v *sentVotes) of(term raft.Term, m raft.Member) *candidacy {
	v.byTerm = Grow(v.byTerm, uint64(term))
	for at := v.byTerm[term]; at != 0; at = v.candidates[at-1].next {
		if v.candidates[at-1].member == m {
			return &v.candidates[at-1]
		}
	}
	v.candidates = append(v.candidates, candidacy{member: m, next: v.byTerm[term]})
	v.byTerm[term] = int32(len(v.candidates))
	return &v.candidates[len(v.candidates)-1]
}

// Add records a vote for m by the server with the given incarnation number. It returns false if that server has already
// voted for another candidate in the term.
func (v *sentVotes) Add(term raft.Term, m raft.Member, incarnation uint8) bool {
	v.of(term, m).voters |= 1 << incarnation
	for at := v.byTerm[term]; at != 0; at = v.candidates[at-1].next {
		if c := &v.candidates[at-1]; c.member != m && c.voters>>incarnation&1 != 0 {
			return false
		}
	}
	return true
}

// Sent checks a message that a server is sending. The sender's term, a vote that it casts, and the entries that it
// acknowledges must already be durable (§3.8).
func (c *Checker) Sent(s *cluster.Server, m *raft.Message) {
	if to := c.Find(m.To.ID); to != nil {
		c.CountRareInSent(s, m, to.Slot)
	}
	if c.Options.BlackBoxOnly {
		return
	}
	if c.Refinement != nil {
		c.Refinement.Sent(s, m)
	}
	c.Evaluated[rules.AtSend]++
	c.CheckMessageSize(s, m)
	hard := &s.Disk.DurableLog.Hard
	// A pre-vote request and a granted pre-vote carry a future term, which the sender has not adopted or stored.
	reportsOwnTerm := m.Kind != raft.PreVote && (m.Kind != raft.PreVoteReply || m.Reject)
	if reportsOwnTerm && hard.Term < m.Term {
		c.Fail("persist-before-send", "server %d sent %s, but has only term %d on its disk",
			s.ID, cluster.FormatMessage(m), hard.Term)
		return
	}
	switch {
	case m.Kind == raft.Vote:
		c.CheckVote(s, m.Term, s.Member)
	case m.Kind == raft.VoteReply && !m.Reject:
		c.CheckVote(s, m.Term, m.To)
	case m.Kind == raft.AppendReply && !m.Reject && !m.Full:
		c.checkAcknowledgement(s, m)
	}
}

// CheckVote checks that a vote is durable before it is sent, and that the server has cast no other vote in the term.
func (c *Checker) CheckVote(s *cluster.Server, term raft.Term, candidate raft.Member) {
	c.Evaluated[rules.AtVote]++
	hard := &s.Disk.DurableLog.Hard
	if hard.Term == term && hard.Vote != candidate {
		c.Fail("persist-before-send", "server %d sent its vote for %v in term %d, but the vote on its disk is %v",
			s.ID, candidate, term, hard.Vote)
		return
	}
	if !c.Ballots.Add(term, candidate, s.Incarnation) {
		c.Fail("one-vote", "server %d voted for %v in term %d after voting for another candidate", s.ID, candidate, term)
	}
}

// CheckElection checks a new leader. It must be the only leader of its term, must have votes from a quorum (from both
// quorums in a joint configuration), and must have every entry that was committed in an earlier term.
func (c *Checker) CheckElection(s *cluster.Server) {
	c.Coverage[coverage.Elections]++
	c.Evaluated[rules.AtElection]++
	n := s.Driver.Node()
	term := n.Term()
	c.Leaders = Grow(c.Leaders, uint64(term))
	if other := c.Leaders[term]; other != (raft.Member{}) {
		c.Fail("election-safety", "server %d leads in term %d, but %v was already elected in that term", s.ID, term, other)
		return
	}
	c.countRareInElection(s, term)
	c.Leaders[term] = s.Member
	if hard := &s.Disk.DurableLog.Hard; hard.Term == term && hard.Vote == s.Member {
		c.CheckVote(s, term, s.Member)
	}
	voters := c.Ballots.of(term, s.Member).voters
	hasVoted := func(_ *referencelog.Log, incarnation uint8) bool { return voters>>incarnation&1 != 0 }
	if !c.Quorum(&s.LastState.Configuration, hasVoted) {
		c.Fail("vote-quorum", "server %d leads in term %d with %d votes, which are not a quorum of %s",
			s.ID, term, bits.OnesCount64(voters), membership.Describe(&s.LastState.Configuration))
		return
	}
	c.checkLeaderCompleteness(s, term)
	c.recordLeader(s, term)
}

func (c *Checker) recordLeader(s *cluster.Server, term raft.Term) {
	// Delayed votes can elect a leader after a later term already has a leader.
	if term > c.Elected {
		c.Elected = term
		c.Leader = s
	}
	c.Workload.Elected(s)
}

// checkLeaderCompleteness checks that a new leader has every entry that was committed in an earlier term (Leader
// Completeness, §3.6.3). Entries committed in later terms are ignored, because delayed votes can elect a leader whose
// term is already over.
func (c *Checker) checkLeaderCompleteness(s *cluster.Server, term raft.Term) {
	index := c.CommitIndex()
	for index > 0 && c.Committed[index].In >= term {
		index--
	}
	log := &s.Disk.WrittenLog
	if index <= log.Base {
		return
	}
	if !log.Holds(index) || log.At(index).Hash != c.Committed[index].Hash {
		c.Fail("leader-completeness", "server %d leads in term %d without entry %d of term %d, committed in term %d",
			s.ID, term, index, c.Committed[index].Term, c.Committed[index].In)
	}
}
