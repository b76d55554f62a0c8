package server

import (
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/raft"
)

// leaders follows who leads, since when, and which peers are heard.
type leaders struct {
	*replica
	counters *Tally

	lastRole     role
	lastRoleAt   time.Time
	lastContact  map[raft.ID]time.Time
	election     election
	leaderships  []Leadership
	campaignTerm raft.Term // of this server's last campaign
	transferTerm raft.Term // the newest term that a leader has started by a transfer
	clockDrift   clockDrift
	lostLeaders  repetitions
}

// observe takes in a peer's message.
func (l *leaders) observe(message *raft.Message) {
	switch {
	case message.Kind == raft.ReadIndexReply && message.Reject:
		// A peer refuses a read because it does not lead this server. If that counted as contact, a removed server would
		// name its last leader for as long as clients read there.
		return
	case message.Kind == raft.Vote && message.Force:
		l.transferTerm = message.Term
	case message.Kind == raft.Heartbeat:
		l.clockDrift.addHeartbeat(message, l.now, l.config.host.clock.Now())
	}
	if !isReplaced(l.driver.Node(), message.From) { // Otherwise its successor would count as alive.
		l.lastContact[message.From.ID] = l.now
	}
}

// countCampaign counts a campaign once, by the requests for votes that leave.
func (l *leaders) countCampaign(request *raft.Message) {
	switch {
	case request.Term == l.campaignTerm:
	case request.Force:
		l.transferTerm = request.Term
		l.counters.CampaignsByTransfer++
	default:
		l.counters.CampaignsByTimeout++
	}
	l.campaignTerm = request.Term
}

// silence returns for how long a peer was not heard, but not since before the leader last changed.
func (l *leaders) silence(id raft.ID) time.Duration {
	contact := l.lastContact[id]
	if contact.Before(l.lastRoleAt) {
		contact = l.lastRoleAt
	}
	return time.Since(contact)
}

// hears reports whether a peer has sent something within two election timeouts.
func (l *leaders) hears(id raft.ID) bool { return l.silence(id) < 2*l.config.ElectionTimeout }

// lostLeaderContact reports whether this server has heard no leader for two election timeouts. The core notices that
// itself only where it may campaign: a learner or a removed member keeps the last leader that it knew.
func (l *leaders) lostLeaderContact() bool {
	n := l.driver.Node()
	return n.Role() != raft.Leader && !l.hears(n.Leader().ID)
}

// A role is a member's role in a term, and the leader that it follows.
type role struct {
	role   raft.Role
	term   raft.Term
	leader raft.ID
}

// An election is the present one, if this server is a candidate.
type election struct {
	lost     time.Time     // when the last leader was lost
	unheard  time.Duration // for how long it had been silent by then
	prevoted time.Time     // when the pre-vote began
	voted    time.Time     // when the vote began
}

// updateRole logs and counts a change of the leader or of this server's role.
func (l *leaders) updateRole() {
	n := l.driver.Node()
	now := role{n.Role(), n.Term(), n.Leader().ID}
	if now == l.lastRole {
		return
	}
	if l.lastRole.leader == 0 {
		l.counters.Leaderless += l.now.Sub(l.lastRoleAt)
	}
	before := l.lastRole
	if before.leader != 0 && now.leader != before.leader {
		l.election.unheard = 0
		if before.role != raft.Leader && l.transferTerm != now.term {
			l.election.unheard = l.silence(before.leader)
		}
		l.counters.Leaderless += l.election.unheard
	}
	l.lastRole, l.lastRoleAt = now, l.now
	l.trackElection(before, now)
	if now.leader != 0 {
		l.config.Logger.Info("there is a leader", "leader", now.leader, "term", uint64(now.term), "role", now.role.String())
		return
	}
	if before.leader != 0 {
		l.config.Logger.Info("lost the leader", "leader", before.leader, "silent", l.election.unheard.Round(time.Millisecond))
	}
	l.config.Logger.Debug("there is no leader", "term", uint64(now.term), "role", now.role.String())
}

// trackElection notes the phases of an election in which this server is a candidate.
func (l *leaders) trackElection(before, now role) {
	e := &l.election
	if before.leader != 0 || e.lost.IsZero() {
		e.lost = l.now
	}
	switch now.role {
	case raft.PreCandidate:
		e.prevoted, e.voted = l.now, time.Time{}
	case raft.Candidate:
		e.voted = l.now
	case raft.Leader:
		l.counters.Won++
		if l.config.Tracer != nil {
			l.endSpan(e.span(now, l.driver.Node().Last(), l.now))
		}
	}
	if now.leader != 0 {
		l.addLeadership(now, l.now.Sub(e.lost)+e.unheard)
		*e = election{}
	}
}

// A Leadership is a leader's term, as one server has seen it begin.
type Leadership struct {
	Leader raft.ID
	Term   raft.Term
	Since  time.Time
	// Leaderless is for how long this server had heard no leader before.
	Leaderless time.Duration
	// Asked: the previous leader has transferred leadership. Otherwise it had lost contact with a
	// majority.
	Asked bool
}

// maxLeaderships is how many are remembered.
const maxLeaderships = 16

// addLeadership remembers a new leader.
func (l *leaders) addLeadership(now role, leaderless time.Duration) {
	if count := len(l.leaderships); count > 0 && l.leaderships[count-1].Term == now.term {
		return // only this server's role has changed
	}
	if len(l.leaderships) > 0 && leaderless >= l.config.ElectionTimeout {
		if count := l.lostLeaders.add(l.now, l.config.ElectionTimeout); count >= lostLeadersMin {
			l.config.problems.Set(problems.UnstableLeader, "", count)
		}
	}
	if len(l.leaderships) == maxLeaderships {
		l.leaderships = slices.Delete(l.leaderships, 0, 1)
	}
	l.leaderships = append(l.leaderships, Leadership{
		Leader: now.leader, Term: now.term, Since: l.now, Leaderless: leaderless, Asked: l.transferTerm == now.term,
	})
}

// span returns the trace of an election that this server has won.
func (e *election) span(won role, last raft.Index, now time.Time) *Span {
	s := &Span{Name: "election", Begin: e.lost, End: now, Server: won.leader, Term: won.term, Index: last}
	part := func(name string, begin, end time.Time) {
		s.Parts = append(s.Parts, Span{Name: name, Begin: begin, End: end, Server: won.leader, Term: won.term})
	}
	voted := e.voted
	if voted.IsZero() {
		voted = now // the loop was too slow to see it
	}
	if !e.prevoted.IsZero() {
		part("prevote", e.prevoted, voted)
	}
	part("vote", voted, now)
	return s
}
