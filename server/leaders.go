package server

import (
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/raft"
)

// leaders tracks which server is the leader and since when, and when each peer was last heard. It logs, counts and
// traces the changes of leader.
type leaders struct {
	*replica
	counters *Counters

	lastRole     role
	lastRoleAt   time.Time // lastRole was last changed at this time.
	lastContact  map[raft.ID]time.Time
	election     election
	leaderships  []Leadership
	campaignTerm raft.Term // This is the term of this server's last campaign.
	transferTerm raft.Term // This is the newest term that is known to have begun with a leadership transfer.
	timeoutTerm  raft.Term // This is the newest term in which a candidate is known to have campaigned without a transfer.
	clockDrift   clockDrift
	lostLeaders  repetitions

	pausedAt, resumedAt time.Time // These enclose the last time that the loop overslept by an election timeout or more.

	lastAtElection raft.Index // This was the log's last index just after this server last won an election.
}

// observe records a peer's message as contact with that peer. It also notes leadership transfers, and passes heartbeats
// to the measurement of clock drift.
func (l *leaders) observe(message *raft.Message) {
	switch {
	case message.Kind == raft.ReadIndexReply && message.Reject:
		// A peer rejects a read because it is not this server's leader. If that counted as contact, a removed server
		// would name its last leader for as long as clients read there.
		return
	case message.Kind == raft.Vote && message.Force:
		l.transferTerm = message.Term
	case message.Kind == raft.Vote:
		l.timeoutTerm = message.Term
	case message.Kind == raft.Heartbeat:
		l.clockDrift.addHeartbeat(message, l.now, l.config.host.clock.Now())
	}
	// Contact is recorded by ID, so a replaced member would make its successor look alive.
	if !isReplaced(l.driver.Node(), message.From) {
		l.lastContact[message.From.ID] = l.now
	}
}

// countCampaign is called for each outgoing request for a vote, and counts one campaign per term.
func (l *leaders) countCampaign(request *raft.Message) {
	switch {
	case request.Term == l.campaignTerm:
	case request.Force:
		l.transferTerm = request.Term
		l.counters.CampaignsByTransfer++
	default:
		l.timeoutTerm = request.Term
		l.counters.CampaignsByTimeout++
	}
	l.campaignTerm = request.Term
}

// silence returns for how long a peer has not been heard. It counts from the last change of leader, term or role at the
// earliest, because before that change the peer may have had no reason to send anything to this server.
func (l *leaders) silence(id raft.ID) time.Duration {
	contact := l.lastContact[id]
	if contact.Before(l.lastRoleAt) {
		contact = l.lastRoleAt
	}
	return time.Since(contact)
}

// hears reports whether a peer's silence is shorter than two election timeouts.
func (l *leaders) hears(id raft.ID) bool { return l.silence(id) < 2*l.config.ElectionTimeout }

// lostLeaderContact reports whether this server has heard no leader for two election timeouts. The core notices that
// itself only if it may campaign, so a learner or a removed member would keep the last leader that it knew.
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

// An election holds the timeline of the current period without a leader, in which this server may be a candidate.
type election struct {
	lost     time.Time     // The last leader was lost at this time.
	unheard  time.Duration // That leader had already been silent for this long.
	prevoted time.Time     // This server's pre-vote began at this time.
	voted    time.Time     // This server began to request real votes at this time.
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

// trackElection records the phases of an election in which this server is a candidate. Once any server has won, it
// records the new leadership.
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
		l.lastAtElection = l.driver.Node().Last()
		if l.config.Tracer != nil {
			l.endSpan(e.span(now, l.lastAtElection, l.now))
		}
	}
	if now.leader != 0 {
		l.addLeadership(now, l.now.Sub(e.lost)+e.unheard)
		*e = election{}
	}
}

// A Leadership describes the beginning of a leader's term, as one server has observed it. [Metrics.Leaderships] lists
// the most recent leaderships.
type Leadership struct {
	// Leader is the ID of the member that became the leader.
	Leader raft.ID
	// Term is the term in which the member was elected.
	Term raft.Term
	// Since is the time at which this server learned of the leader.
	Since time.Time
	// Leaderless is for how long this server had heard no leader before it learned of this leader. That includes a
	// pause of this server, during which the other servers may have had a leader.
	Leaderless time.Duration
	// Transferred reports that this server saw the previous leader transfer its leadership.
	Transferred bool
	// TimedOut reports that this server saw the election begin because a majority no longer heard a leader. If neither
	// Transferred nor TimedOut is set, this server has missed the election, as a learner always does.
	TimedOut bool
}

// maxLeaderships is how many leaderships a server remembers for its metrics.
const maxLeaderships = 16

// addLeadership remembers a new leader, and reports a problem if the leader has been lost repeatedly in a short time.
func (l *leaders) addLeadership(now role, leaderless time.Duration) {
	if count := len(l.leaderships); count > 0 && l.leaderships[count-1].Term == now.term {
		return // The leader is the same, and only this server's role has changed.
	}
	if len(l.leaderships) > 0 && leaderless >= l.config.ElectionTimeout {
		if count := l.lostLeaders.add(l.now, l.config.ElectionTimeout); count >= lostLeadersMin {
			l.config.problems.Set(problems.UnstableLeader, "", count)
		}
	}
	if len(l.leaderships) == maxLeaderships {
		l.leaderships = slices.Delete(l.leaderships, 0, 1)
	}
	// A server that resumes reads messages that are as old as its pause, and a leader still takes itself for one until its
	// next check of the quorum. Neither shows that there was a leader.
	if l.now.Add(-leaderless).Sub(l.resumedAt) < 2*l.config.ElectionTimeout {
		leaderless = max(leaderless, l.now.Sub(l.pausedAt))
	}
	asked := l.transferTerm == now.term
	l.leaderships = append(l.leaderships, Leadership{
		Leader: now.leader, Term: now.term, Since: l.now, Leaderless: leaderless,
		Transferred: asked, TimedOut: !asked && l.timeoutTerm == now.term,
	})
}

// span returns the tracing span of an election that this server has won.
func (e *election) span(won role, last raft.Index, now time.Time) *Span {
	s := &Span{Name: "election", Begin: e.lost, End: now, Server: won.leader, Term: won.term, Index: last}
	part := func(name string, begin, end time.Time) {
		s.Parts = append(s.Parts, Span{Name: name, Begin: begin, End: end, Server: won.leader, Term: won.term})
	}
	voted := e.voted
	if voted.IsZero() {
		voted = now // The vote began and ended between two checks of the role.
	}
	if !e.prevoted.IsZero() {
		part("prevote", e.prevoted, voted)
	}
	part("vote", voted, now)
	return s
}
