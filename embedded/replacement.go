package embedded

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/wire"
)

// A replacement is a round of four messages, which the board with the command repeats until it is done:
//
//	request  to the leader   replace the member with this ID
//	invite   to that board   who are you? An erased one now draws its incarnation, and stores it.
//	offer    to the leader   this is who I am. The leader takes one step: see [nextStep].
//	result   to the first    done, or why not yet
//
// Only the first board remembers anything, so any other may lose power in between. The messages travel as an
// OldCopyCheckReply with Probe and Force, which earlier releases ignore. They are addressed by ID alone, and have:
//
//	Round         which of the four it is
//	Offset        the first board's nonce
//	Index, Last   the IDs of the board to replace, and of the first board
//	Term, Commit  the leader's term and the index of its configuration, when it sent the invite
//	Stamp         the leader's time then
//	LogTerm       a Reason
//	Full          the board that offers itself may have been a member
//	Reject        the result is final
const (
	replaceRequest = 1 + iota
	replaceInvite
	replaceOffer
	replaceResult
)

// replacementTime is after how long the first board gives up.
const replacementTime = 60_000_000_000

// A replacement is the command that this board carries out, and what it knows for the commands of others.
type replacement struct {
	id            raft.ID // 0: there is none
	tag           uint32
	reason        Reason // why it is not done yet
	nonce         uint64
	sendAt, until raft.Instant
	untouched     raft.ID // of a command that was done without a change, until the shell has said so

	self    raft.Identity                 // of [Node.StandBy]
	isNew   bool                          // it has joined since its start, and knows of no committed configuration with itself
	heardAt [raft.MaxMembers]raft.Instant // by slot; while the node does not lead, that is always now
	next    raft.Configuration
}

// StandBy tells a node whose store may be empty which member's place it has, so that [Node.Replace] can reach it. The
// link must deliver the frames for that ID.
func (n *Node) StandBy(cluster uint64, id raft.ID) {
	n.replacement.self = raft.Identity{Cluster: cluster, Self: raft.Member{ID: id}}
}

// Replace makes the board with an ID a voter, in place of any member with that ID. The board must be erased and have called
// [Node.StandBy], or have joined. It gets a new incarnation, and votes only once it has caught up. Any node takes the
// request, also that board's, if the leader's ID is at most [raft.MaxMembers].
//
// The answer is Done when the board is a voter, and Unknown with a reason after a minute. Repeating the request
// continues it, and leaves a running voter alone. If the board restarts, and the leader that was adding it fails
// too, it may be refused with NotErased.
func (n *Node) Replace(tag uint32, id raft.ID) {
	switch r := &n.replacement; {
	case id == 0:
		n.refuse(tag, Reason(raft.BadConfiguration))
	case n.knownIdentity().Cluster == 0:
		n.refuse(tag, Reason(raft.EmptyStore))
	default:
		n.endReplacement(Unknown) // An earlier one may have had the wrong ID.
		r.id, r.tag, r.reason, r.nonce = id, tag, NoAnswer, uint64(n.deps.Clock.Jitter(1<<63))
		r.sendAt, r.until = 0, n.deps.Clock.Now()+replacementTime
	}
}

//go:noinline
func (n *Node) knownIdentity() *raft.Identity {
	if n.deps.Store.Stored(&n.stored); n.stored.Identity.Self.ID != 0 {
		return &n.stored.Identity
	}
	return &n.replacement.self
}

func (n *Node) endReplacement(outcome Outcome) {
	if r := &n.replacement; r.id != 0 {
		r.id, n.answer = 0, Answer{Tag: r.tag, Outcome: outcome, Reason: r.reason}
		n.deps.Client.Answered(&n.answer)
	}
}

// noteStanding keeps up what offers are judged by.
//
//go:noinline
func (n *Node) noteStanding(now raft.Instant) {
	r, core := &n.replacement, n.driver.Node()
	if own, index := core.Configuration(); index <= core.Commit() && own.Find(core.Self()) != 0 {
		r.isNew = false
	}
	if core.Role() != raft.Leader {
		n.noteHeard(^raft.MemberSet(0), now)
	}
}

//go:noinline
func (n *Node) noteHeard(members raft.MemberSet, now raft.Instant) {
	for slot := range n.replacement.heardAt {
		if members>>slot&1 != 0 {
			n.replacement.heardAt[slot] = now
		}
	}
}

// heardLately returns the members that the leader has not missed for an election timeout.
func (n *Node) heardLately() (members raft.MemberSet) {
	now := n.deps.Clock.Now()
	for slot := range n.replacement.heardAt {
		if now < n.replacement.heardAt[slot]+raft.Instant(n.settings.ElectionTimeout) {
			members |= 1 << slot
		}
	}
	return members
}

// requestReplacement begins a round if one is due, and returns its next deadline. An erased board knows no leader,
// and a learner perhaps a former one. So all IDs are asked.
//
//go:noinline
func (n *Node) requestReplacement(now raft.Instant) raft.Instant {
	r := &n.replacement
	if now >= r.until {
		n.endReplacement(Unknown)
	}
	if r.id == 0 {
		return Never
	}
	if now >= r.sendAt {
		r.sendAt = now + 2*raft.Instant(n.settings.Heartbeat)
		for id := raft.ID(1); id <= raft.MaxMembers && r.id != 0; id++ {
			n.sendRequest(id)
		}
		if leader := n.driver.Node().Leader().ID; leader > raft.MaxMembers && r.id != 0 {
			n.sendRequest(leader)
		}
	}
	return r.sendAt
}

//go:noinline
func (n *Node) sendRequest(to raft.ID) {
	r, m := &n.replacement, &n.frame.Message
	*m = raft.Message{}
	m.Kind, m.Probe, m.Force = wire.OldCopyCheckReply, true, true
	m.Round, m.Offset, m.Index, m.Last = replaceRequest, r.nonce, raft.Index(r.id), raft.Index(n.knownIdentity().Self.ID)
	n.passOn(to)
}

// receiveReplacement takes in the decoded message.
func (n *Node) receiveReplacement() {
	if m, self := &n.frame.Message, n.knownIdentity(); m.Cluster == self.Cluster && m.To.ID == self.Self.ID {
		n.passOn(n.answerReplacement())
	}
}

// passOn sends the message to a board, or to none for 0. This board may have several parts in a round.
//
//go:noinline
func (n *Node) passOn(to raft.ID) {
	for ; to != 0; to = n.answerReplacement() {
		self := n.knownIdentity()
		if n.frame.Message.From = self.Self; to != self.Self.ID {
			n.sendAs(self, raft.Member{ID: to})
			return
		}
	}
}

// answerReplacement turns the message into the next of its round, and returns whom that is for.
//
//go:noinline
func (n *Node) answerReplacement() raft.ID {
	r, m := &n.replacement, &n.frame.Message
	term, leads := n.Leads()
	members, index := n.driver.Node().Configuration()
	kind := m.Round
	switch m.Round++; {
	case kind == replaceRequest && leads:
		m.Term, m.Commit, m.Stamp = term, index, n.deps.Clock.Now()
		return raft.ID(m.Index)
	case kind == replaceInvite:
		n.offerSelf()
		return m.From.ID
	case kind == replaceOffer && leads && m.Term == term && m.Commit == index: // A late offer could oust a later board.
		n.takeOffer()
		return raft.ID(m.Last)
	case kind == replaceResult && m.Offset == r.nonce:
		isFirst := r.reason == NoAnswer
		r.reason = Reason(m.LogTerm)
		if self := n.knownIdentity().Self; r.reason == OK && r.id == self.ID && members.Find(self) == 0 {
			r.reason = SameID // The voter is another board, unless this one lags.
		}
		if r.reason == OK && isFirst {
			r.untouched = r.id
		}
		if r.reason == OK {
			n.endReplacement(Done)
		} else if m.Reject {
			n.endReplacement(Refused)
		}
	}
	return 0
}

// offerSelf says who this board is. An erased one first becomes somebody new. The two clocks make that differ even
// if the board draws the same numbers after each start.
func (n *Node) offerSelf() {
	m, self := &n.frame.Message, &n.replacement.self
	if n.reason() == Reason(raft.EmptyStore) {
		const foundersMax = 0xff // Incarnations that people choose stay below.
		drawn := uint32(n.deps.Clock.Jitter(1<<32)) + uint32(m.Stamp) + uint32(n.deps.Clock.Now())
		self.Self.Incarnation = max(drawn, foundersMax+1)
		if n.pending.until != 0 && n.pending.bootstrap { // The cluster exists, since it has a leader.
			n.refusePending(ClusterExists)
		}
		n.Join(self) // The offer has any refusal.
	}
	// A new board can have entries without being a member, if the leader that added it has failed.
	core := n.driver.Node()
	own, _ := core.Configuration()
	m.LogTerm, m.Full = raft.Term(n.reason()), !n.replacement.isNew && (core.Last() != 0 || own.Voters != 0)
}

// takeOffer has the leader take the next step, and puts the result into the message.
func (n *Node) takeOffer() {
	m, core, next := &n.frame.Message, n.driver.Node(), &n.replacement.next
	present, index := core.Configuration()
	reason := Reason(m.LogTerm)
	switch *next = *present; {
	case reason != OK:
		m.Reject = reason == StoreOutdated // Any other reason may pass, if only with a restart.
	case index > core.Commit() || present.Outgoing != 0:
		reason = Reason(raft.ChangePending)
	default:
		reason = nextStep(next, m.From, m.Full, n.heardLately())
		if reason == Reason(raft.ChangePending) {
			if _, refusal := n.driver.Change(next); refusal.Code != raft.OK {
				reason = Reason(refusal.Code)
			}
			n.applyAndAnswer()
		}
		m.Reject = reason == NotErased || reason == Reason(raft.NoSlot)
	}
	m.LogTerm = raft.Term(reason)
}

// nextStep changes a configuration by one step towards a board's being a voter, and returns ChangePending. Otherwise it
// returns OK if the board is one, or why it must wait. The old member goes first, since all slots may be in use.
func nextStep(c *raft.Configuration, board raft.Member, isUsed bool, heard raft.MemberSet) Reason {
	own, old, free := c.Find(board), raft.MemberSet(0), -1
	for slot := range c.Members {
		if c.AllMembers()>>slot&1 == 0 {
			free = slot
		} else if c.Members[slot].ID == board.ID {
			old |= 1 << slot &^ own
		}
	}
	switch {
	case own&c.Voters != 0:
		return OK
	case own == 0 && isUsed:
		return NotErased
	case old&heard != 0: // Two boards have this ID, or the old one has only just gone.
		return SameID
	case old != 0:
		c.Voters, c.Learners = c.Voters&^old, c.Learners&^old
	case own != 0:
		c.Voters, c.Learners = c.Voters|own, c.Learners&^own
	case free < 0:
		return Reason(raft.NoSlot)
	default:
		c.Members[free], c.Learners = board, c.Learners|1<<free
	}
	return Reason(raft.ChangePending)
}
