package server

import (
	"slices"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// A role is a member's role in a term, and the leader that it follows.
type role struct {
	role   raft.Role
	term   raft.Term
	leader raft.ID
}

// An election is the present one, if this server is a candidate.
type election struct {
	lost     time.Time // when the last leader was lost
	prevoted time.Time // when the pre-vote began
	voted    time.Time // when the vote began
}

// updateRole logs and counts a change of the leader or of this server's role.
func (m *mainLoop) updateRole() {
	n := m.driver.Node()
	now := role{n.Role(), n.Term(), n.Leader().ID}
	if now == m.lastRole {
		return
	}
	if m.lastRole.leader == 0 {
		m.counters.Leaderless += m.now.Sub(m.lastRoleAt)
	}
	before := m.lastRole
	m.lastRole, m.lastRoleAt = now, m.now
	m.trackElection(before, now)
	if now.leader != 0 {
		m.config.Logger.Info("there is a leader", "leader", now.leader, "term", uint64(now.term), "role", now.role.String())
	} else {
		m.config.Logger.Debug("there is no leader", "term", uint64(now.term), "role", now.role.String())
	}
}

// trackElection notes the phases of an election in which this server is a candidate.
func (m *mainLoop) trackElection(before, now role) {
	e := &m.election
	if before.leader != 0 || e.lost.IsZero() {
		e.lost = m.now
	}
	switch now.role {
	case raft.PreCandidate:
		e.prevoted, e.voted = m.now, time.Time{}
	case raft.Candidate:
		e.voted = m.now
	case raft.Leader:
		m.counters.Won++
		if m.config.Tracer != nil {
			m.config.Tracer.Ended(e.span(m, now))
		}
	}
	if now.leader != 0 {
		m.addLeadership(now, m.now.Sub(e.lost))
		*e = election{}
	}
}

// A Leadership is a leader's term, as one server has seen it begin.
type Leadership struct {
	Leader raft.ID
	Term   raft.Term
	Since  time.Time
	// Leaderless is for how long this server knew of no leader before.
	Leaderless time.Duration
	// Asked: the previous leader has transferred leadership. Otherwise it had lost contact with a
	// majority.
	Asked bool
}

// maxLeaderships is how many are remembered.
const maxLeaderships = 16

// addLeadership remembers a new leader.
func (m *mainLoop) addLeadership(now role, leaderless time.Duration) {
	if count := len(m.leaderships); count > 0 && m.leaderships[count-1].Term == now.term {
		return // only this server's role has changed
	}
	if len(m.leaderships) == maxLeaderships {
		m.leaderships = slices.Delete(m.leaderships, 0, 1)
	}
	m.leaderships = append(m.leaderships, Leadership{
		Leader: now.leader, Term: now.term, Since: m.now, Leaderless: leaderless, Asked: m.transferTerm == now.term,
	})
}

// span returns the trace of an election that this server has won.
func (e *election) span(m *mainLoop, won role) *Span {
	s := &Span{Name: "election", Begin: e.lost, End: m.now, Server: won.leader, Term: won.term, Index: m.driver.Node().Last()}
	part := func(name string, begin, end time.Time) {
		s.Parts = append(s.Parts, Span{Name: name, Begin: begin, End: end, Server: won.leader, Term: won.term})
	}
	voted := e.voted
	if voted.IsZero() {
		voted = m.now // the loop was too slow to see it
	}
	if !e.prevoted.IsZero() {
		part("prevote", e.prevoted, voted)
	}
	part("vote", voted, m.now)
	return s
}
