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
func (b *sentVotes) Reset() { b.byTerm, b.candidates = b.byTerm[:0], b.candidates[:0] }

// of is a member's candidacy in a term.
func (b *sentVotes) of(term raft.Term, m raft.Member) *candidacy {
	b.byTerm = Grow(b.byTerm, uint64(term))
	for at := b.byTerm[term]; at != 0; at = b.candidates[at-1].next {
		if b.candidates[at-1].member == m {
			return &b.candidates[at-1]
		}
	}
	b.candidates = append(b.candidates, candidacy{member: m, next: b.byTerm[term]})
	b.byTerm[term] = int32(len(b.candidates))
	return &b.candidates[len(b.candidates)-1]
}

// Add records a vote. It returns false if the incarnation has already voted for another
// candidate.
func (b *sentVotes) Add(term raft.Term, m raft.Member, incarnation uint8) bool {
	b.of(term, m).voters |= 1 << incarnation
	for at := b.byTerm[term]; at != 0; at = b.candidates[at-1].next {
		if c := &b.candidates[at-1]; c.member != m && c.voters>>incarnation&1 != 0 {
			return false
		}
	}
	return true
}

// Sent checks a message that leaves a server: what it says must be durable.
func (l *Checker) Sent(s *cluster.Server, m *raft.Message) {
	if to := l.Find(m.To.ID); to != nil {
		l.CountRareInSent(s, m, to.Slot)
	}
	if l.Options.BlackBoxOnly {
		return
	}
	if l.Refinement != nil {
		l.Refinement.Sent(s, m)
	}
	l.Evaluated[rules.AtSend]++
	l.CheckMessageSize(s, m)
	hard := &s.Disk.DurableLog.Hard
	claims := m.Kind != raft.PreVote && (m.Kind != raft.PreVoteReply || m.Reject)
	if claims && hard.Term < m.Term {
		l.Fail("persist-before-send", "server %d sent %s, but has only term %d on its disk", s.ID, cluster.FormatMessage(m), hard.Term)
		return
	}
	switch {
	case m.Kind == raft.Vote:
		l.CheckVote(s, m.Term, s.Member)
	case m.Kind == raft.VoteReply && !m.Reject:
		l.CheckVote(s, m.Term, m.To)
	case m.Kind == raft.AppendReply && !m.Reject && !m.Full:
		l.checkAcknowledgement(s, m)
	}
}

// CheckVote checks that a vote being sent is durable, and the only one of its term.
func (l *Checker) CheckVote(s *cluster.Server, term raft.Term, candidate raft.Member) {
	l.Evaluated[rules.AtVote]++
	hard := &s.Disk.DurableLog.Hard
	if hard.Term == term && hard.Vote != candidate {
		l.Fail("persist-before-send", "server %d tells of its vote for %v in term %d, but has %v on its disk",
			s.ID, candidate, term, hard.Vote)
		return
	}
	if !l.Ballots.Add(term, candidate, s.Incarnation) {
		l.Fail("one-vote", "server %d voted for %v in term %d, having voted for another", s.ID, candidate, term)
	}
}

// CheckElection checks an election: one leader a term, elected by a quorum of both halves
// of its configuration, with everything committed before.
func (l *Checker) CheckElection(s *cluster.Server) {
	w := l.Cluster
	w.Coverage[coverage.Elections]++
	l.Evaluated[rules.AtElection]++
	n := s.Driver.Node()
	term := n.Term()
	l.Leaders = Grow(l.Leaders, uint64(term))
	if other := l.Leaders[term]; other != (raft.Member{}) {
		l.Fail("election-safety", "server %d leads in term %d, in which %v has led", s.ID, term, other)
		return
	}
	l.countRareInElection(s, term)
	l.Leaders[term] = s.Member
	if hard := &s.Disk.DurableLog.Hard; hard.Term == term && hard.Vote == s.Member {
		l.CheckVote(s, term, s.Member)
	}
	if voters := l.Ballots.of(term, s.Member).voters; !w.Quorum(&s.LastState.Configuration, func(_ *referencelog.Log, incarnation uint8) bool {
		return voters>>incarnation&1 != 0
	}) {
		l.Fail("vote-quorum", "server %d leads in term %d with %d votes, which are no quorum of %s",
			s.ID, term, bits.OnesCount64(voters), membership.Describe(&s.LastState.Configuration))
		return
	}
	l.checkLeaderCompleteness(s, term)
	l.recordLeader(s, term)
}

func (l *Checker) recordLeader(s *cluster.Server, term raft.Term) {
	if term > l.Elected { // an election may be won late
		l.Elected = term
		l.Leader = s
	}
	l.Workload.Elected(s)
}

// checkLeaderCompleteness checks that a new leader has all that was committed in earlier terms
// (Leader Completeness, §3.6.3). What was committed in later ones says nothing:
// an election may be won late.
func (l *Checker) checkLeaderCompleteness(s *cluster.Server, term raft.Term) {
	index := l.CommitIndex()
	for index > 0 && l.Committed[index].In >= term {
		index--
	}
	log := &s.Disk.WrittenLog
	if index <= log.Base {
		return
	}
	if !log.Holds(index) || log.At(index).Hash != l.Committed[index].Hash {
		l.Fail("leader-completeness", "server %d leads in term %d without entry %d of term %d, committed in term %d",
			s.ID, term, index, l.Committed[index].Term, l.Committed[index].In)
	}
}
