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

// sentVotes record the votes that were sent, by term and candidate. A crash can't undo a sent vote.
type sentVotes struct {
	byTerm     []int32 // the first candidacy of a term, plus one
	candidates []candidacy
}

// A candidacy is one candidate's votes in a term, a bit for each incarnation.
type candidacy struct {
	member raft.Member
	voters uint64
	next   int32
}

// Reset forgets all votes.
func (v *sentVotes) Reset() {
	v.byTerm = v.byTerm[:0]
	v.candidates = v.candidates[:0]
}

// of is a member's candidacy in a term.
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

// Add records a vote. It returns false if the incarnation has already voted for another
// candidate.
func (v *sentVotes) Add(term raft.Term, m raft.Member, incarnation uint8) bool {
	v.of(term, m).voters |= 1 << incarnation
	for at := v.byTerm[term]; at != 0; at = v.candidates[at-1].next {
		if c := &v.candidates[at-1]; c.member != m && c.voters>>incarnation&1 != 0 {
			return false
		}
	}
	return true
}

// Sent checks a message that leaves a server: what it says must be durable.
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
	claims := m.Kind != raft.PreVote && (m.Kind != raft.PreVoteReply || m.Reject)
	if claims && hard.Term < m.Term {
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

// CheckVote checks that a vote being sent is durable, and the only one of its term.
func (c *Checker) CheckVote(s *cluster.Server, term raft.Term, candidate raft.Member) {
	c.Evaluated[rules.AtVote]++
	hard := &s.Disk.DurableLog.Hard
	if hard.Term == term && hard.Vote != candidate {
		c.Fail("persist-before-send", "server %d tells of its vote for %v in term %d, but has %v on its disk",
			s.ID, candidate, term, hard.Vote)
		return
	}
	if !c.Ballots.Add(term, candidate, s.Incarnation) {
		c.Fail("one-vote", "server %d voted for %v in term %d, having voted for another", s.ID, candidate, term)
	}
}

// CheckElection checks an election: one leader a term, elected by a quorum of both halves
// of its configuration, with everything committed before.
func (c *Checker) CheckElection(s *cluster.Server) {
	c.Coverage[coverage.Elections]++
	c.Evaluated[rules.AtElection]++
	n := s.Driver.Node()
	term := n.Term()
	c.Leaders = Grow(c.Leaders, uint64(term))
	if other := c.Leaders[term]; other != (raft.Member{}) {
		c.Fail("election-safety", "server %d leads in term %d, in which %v has led", s.ID, term, other)
		return
	}
	c.countRareInElection(s, term)
	c.Leaders[term] = s.Member
	if hard := &s.Disk.DurableLog.Hard; hard.Term == term && hard.Vote == s.Member {
		c.CheckVote(s, term, s.Member)
	}
	if voters := c.Ballots.of(term, s.Member).voters; !c.Quorum(&s.LastState.Configuration,
		func(_ *referencelog.Log, incarnation uint8) bool {
			return voters>>incarnation&1 != 0
		}) {
		c.Fail("vote-quorum", "server %d leads in term %d with %d votes, which are no quorum of %s",
			s.ID, term, bits.OnesCount64(voters), membership.Describe(&s.LastState.Configuration))
		return
	}
	c.checkLeaderCompleteness(s, term)
	c.recordLeader(s, term)
}

func (c *Checker) recordLeader(s *cluster.Server, term raft.Term) {
	if term > c.Elected { // an election may be won late
		c.Elected = term
		c.Leader = s
	}
	c.Workload.Elected(s)
}

// checkLeaderCompleteness checks that a new leader has all that was committed in earlier terms
// (Leader Completeness, §3.6.3). What was committed in later ones says nothing:
// an election may be won late.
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
