package embedded

import "github.com/driftless-raft/driftless/raft"

// A replacement makes an erased board a voter, in place of the member with the same ID. There are three roles, and one
// board may have several: the requester got the command [Node.Replace], the newcomer is the erased board, and the
// leader changes the configuration. A round has four messages:
//
//	requester           leader              newcomer
//	    |--- request ---->|                    |      "Replace the member with ID 3."
//	    |                 |----- invite ------>|      "Who are you?" An erased board now draws an incarnation.
//	    |                 |<---- offer --------|      "I am 3, incarnation 700." The leader takes one step.
//	    |<--- result -----|                    |      "Done", or why not yet.
//
// The requester begins a round every two heartbeats. The leader derives each step from its configuration, so it
// remembers no round, and only the requester must keep its power. Here 3' replaces 3:
//
//	the leader finds                    its step     voters   learners  result
//	3 was heard lately                  none         1 2 3              SameID
//	3 has been silent                   remove 3     1 2                ChangePending
//	no member has the ID                add 3'       1 2      3'        ChangePending
//	3' is a learner, and lags           none         1 2      3'        the core's refusal to promote it
//	3' is a learner, and has caught up  promote 3'   1 2 3'             ChangePending
//	3' is a voter                       none         1 2 3'             OK
type replacement struct {
	// The requester's command.
	newcomer            raft.ID // 0: there is no command
	tag                 uint32
	reason              Reason // why the command is not done yet
	nonce               uint64
	nextRoundAt, endsAt raft.Instant
	untouched           raft.ID // a newcomer that was already a voter, until the shell has reported that

	// The newcomer's state.
	self  raft.Identity // set by [Node.StandBy]
	isNew bool          // it has joined since it started, and has seen no committed configuration that includes it

	// The leader's state.
	heardAt [raft.MaxMembers]raft.Instant // by slot

	// Scratch variables that are too large for the stack.
	next    raft.Configuration
	message replacementMessage
}

// replacementTimeout is the time after which the requester gives up, in nanoseconds.
const replacementTimeout = 60_000_000_000

// StandBy gives a node the cluster ID and the member ID under which [Node.Replace] can reach it while its log storage
// is empty. It has no effect on a node that has a stored identity. The network must deliver the frames for that member
// ID to the node.
func (n *Node) StandBy(cluster uint64, id raft.ID) {
	n.replacement.self = raft.Identity{Cluster: cluster, Self: raft.Member{ID: id}}
}

// Replace makes the new board with the given member ID a voter, and removes any old member with that ID. The new board
// must either be erased and have called [Node.StandBy], in which case it gets a new incarnation, or have called
// [Node.Join]. It votes only once it has caught up. You can call Replace on any node, including the new board, provided
// that the leader's ID is at most [raft.MaxMembers].
//
// The [Client] receives [Done] with the given tag when the board is a voter. If that takes longer than a minute, the
// outcome is [Unknown], and the reason names the obstacle. Calling Replace again continues the replacement, and leaves
// a running voter alone. If the new board restarts, and the leader that was adding it also fails, the request may be
// refused with [NotErased].
func (n *Node) Replace(tag uint32, id raft.ID) {
	switch r := &n.replacement; {
	case id == 0:
		n.refuse(tag, Reason(raft.BadConfiguration))
	case n.knownIdentity().Cluster == 0:
		n.refuse(tag, Reason(raft.EmptyStore))
	default:
		n.endReplacement(Unknown) // A pending command may have had the wrong ID, so the new command replaces it.
		r.newcomer, r.tag, r.reason, r.nonce = id, tag, NoAnswer, uint64(n.deps.Clock.Jitter(1<<63))
		r.nextRoundAt, r.endsAt = 0, n.deps.Clock.Now()+replacementTimeout
	}
}

// knownIdentity returns the stored identity, or else the one that the board stands by for.
//
//go:noinline
func (n *Node) knownIdentity() *raft.Identity {
	n.deps.Store.Stored(&n.stored)
	if n.stored.Identity.Self.ID != 0 {
		return &n.stored.Identity
	}
	return &n.replacement.self
}

// endReplacement answers the requester's command, if there is one.
func (n *Node) endReplacement(outcome Outcome) {
	if r := &n.replacement; r.newcomer != 0 {
		r.newcomer = 0
		n.answer = Answer{Tag: r.tag, Outcome: outcome, Reason: r.reason}
		n.deps.Client.Answered(&n.answer)
	}
}

// requestReplacement begins a round if one is due, and returns when the next is due. It sends the request to all IDs,
// because an erased board knows no leader, and a learner may know only a former leader.
//
//go:noinline
func (n *Node) requestReplacement(now raft.Instant) raft.Instant {
	r := &n.replacement
	if now >= r.endsAt {
		n.endReplacement(Unknown)
	}
	if r.newcomer == 0 {
		return Never
	}
	if now >= r.nextRoundAt {
		r.nextRoundAt = now + 2*raft.Instant(n.settings.Heartbeat)
		// If this board has all three roles, its request to itself can end the command.
		for id := raft.ID(1); id <= raft.MaxMembers && r.newcomer != 0; id++ {
			n.sendRequest(id)
		}
		if leader := n.driver.Node().Leader().ID; leader > raft.MaxMembers && r.newcomer != 0 {
			n.sendRequest(leader)
		}
	}
	return r.nextRoundAt
}

//go:noinline
func (n *Node) sendRequest(to raft.ID) {
	m := &n.replacement.message
	*m = replacementMessage{}
	m.kind = replaceRequest
	m.requester, m.newcomer, m.nonce = n.knownIdentity().Self.ID, n.replacement.newcomer, n.replacement.nonce
	n.passOn(m, to)
}

// receiveReplacement handles the message in n.frame. It is addressed by ID alone, because the other boards do not know
// the newcomer's incarnation.
func (n *Node) receiveReplacement() {
	received, self := &n.frame.Message, n.knownIdentity()
	if received.Cluster != self.Cluster || received.To.ID != self.Self.ID {
		return
	}
	m := &n.replacement.message
	m.decode(received)
	n.passOn(m, n.advanceRound(m))
}

// passOn sends a message to a board, or to none for 0. A message to this board itself is handled at once.
//
//go:noinline
func (n *Node) passOn(m *replacementMessage, to raft.ID) {
	for to != 0 {
		self := n.knownIdentity()
		if to != self.Self.ID {
			m.encode(&n.frame.Message)
			n.sendAs(self, raft.Member{ID: to})
			return
		}
		m.sender = self.Self
		to = n.advanceRound(m)
	}
}

// advanceRound turns a message into the next one of its round. It returns the receiver, or 0 if the round ends here.
//
// An offer counts only in the term and the configuration of its invite. Otherwise a late offer of 3' could remove the
// board that has replaced 3' since.
//
//go:noinline
func (n *Node) advanceRound(m *replacementMessage) raft.ID {
	term, leads := n.Leads()
	members, index := n.driver.Node().Configuration()
	switch {
	case m.kind == replaceRequest && leads:
		m.kind = replaceInvite
		m.leaderTerm, m.configurationIndex, m.leaderTime = term, index, n.deps.Clock.Now()
		return m.newcomer
	case m.kind == replaceInvite:
		n.joinIfErased(m.leaderTime)
		m.kind = replaceOffer
		m.reason, m.wasUsed = n.reason(), n.mayHaveBeenMember()
		return m.sender.ID
	case m.kind == replaceOffer && leads && m.leaderTerm == term && m.configurationIndex == index:
		m.kind = replaceResult
		m.reason, m.isRefused = n.takeOffer(m)
		return m.requester
	case m.kind == replaceResult && m.nonce == n.replacement.nonce:
		n.takeResult(m, members)
	}
	return 0
}

// joinIfErased gives an erased newcomer a new incarnation, and stores it. The incarnation includes this board's time
// and the leader's, so that it differs even if the board draws the same random numbers after each start.
func (n *Node) joinIfErased(leaderTime raft.Instant) {
	if n.reason() != Reason(raft.EmptyStore) {
		return
	}
	const foundersMax = 0xff // Incarnations that people choose by hand are at most this.
	self := &n.replacement.self
	drawn := uint32(n.deps.Clock.Jitter(1<<32)) + uint32(leaderTime) + uint32(n.deps.Clock.Now())
	self.Self.Incarnation = max(drawn, foundersMax+1)
	if n.pending.until != 0 && n.pending.bootstrap { // The cluster exists, since it has a leader.
		n.refusePending(ClusterExists)
	}
	n.Join(self) // If that fails, the offer says why the board does not run.
}

// mayHaveBeenMember reports whether the newcomer has entries or voters from an earlier membership. A new board can have
// both without being a member, if the leader that added it has failed.
func (n *Node) mayHaveBeenMember() bool {
	core := n.driver.Node()
	members, _ := core.Configuration()
	return !n.replacement.isNew && (core.Last() != 0 || members.Voters != 0)
}

// takeOffer has the leader take the next step. It returns OK, or why the newcomer is no voter yet.
func (n *Node) takeOffer(offer *replacementMessage) (reason Reason, isRefused bool) {
	if offer.reason != OK {
		return offer.reason, offer.reason == StoreOutdated // Any other reason may go away, if only after a restart.
	}
	core, next := n.driver.Node(), &n.replacement.next
	present, index := core.Configuration()
	if index > core.Commit() || present.Outgoing != 0 {
		return Reason(raft.ChangePending), false
	}
	*next = *present
	reason = nextStep(next, offer.sender, offer.wasUsed, n.heardLately())
	if reason == Reason(raft.ChangePending) {
		if _, refusal := n.driver.Change(next); refusal.Code != raft.OK {
			reason = Reason(refusal.Code)
		}
		n.applyAndAnswer()
	}
	return reason, reason == NotErased || reason == Reason(raft.NoSlot)
}

// nextStep changes a configuration by one step towards making the newcomer a voter, and returns ChangePending. If there
// is no step to take, it returns OK for a voter, or else the obstacle.
func nextStep(c *raft.Configuration, newcomer raft.Member, wasUsed bool, heard raft.MemberSet) Reason {
	own := c.Find(newcomer)  // the newcomer's slot, if it has one
	old := raft.MemberSet(0) // the slots of other incarnations with its ID
	free := -1
	for slot := range c.Members {
		if c.AllMembers()>>slot&1 == 0 {
			free = slot
		} else if c.Members[slot].ID == newcomer.ID {
			old |= 1 << slot &^ own // It has the ID, and is not the newcomer itself.
		}
	}
	switch {
	case own&c.Voters != 0:
		return OK
	case own == 0 && wasUsed:
		return NotErased
	case old&heard != 0: // Two boards have this ID, or the old one has only just gone.
		return SameID
	case old != 0: // Remove the old member first, since all slots may be in use.
		c.Voters, c.Learners = c.Voters&^old, c.Learners&^old
	case own != 0: // Promote the newcomer. The core refuses that until it has caught up.
		c.Voters, c.Learners = c.Voters|own, c.Learners&^own
	case free < 0:
		return Reason(raft.NoSlot)
	default: // Add the newcomer as a learner.
		c.Members[free], c.Learners = newcomer, c.Learners|1<<free
	}
	return Reason(raft.ChangePending)
}

// takeResult has the requester end its command, or note why the command needs another round.
func (n *Node) takeResult(result *replacementMessage, members *raft.Configuration) {
	r, self := &n.replacement, n.knownIdentity().Self
	isFirstResult := r.reason == NoAnswer
	r.reason = result.reason
	if r.reason == OK && r.newcomer == self.ID && members.Find(self) == 0 {
		r.reason = SameID // Another board with this ID is the voter, unless this board's log is behind.
	}
	switch {
	case r.reason == OK:
		if isFirstResult {
			r.untouched = r.newcomer
		}
		n.endReplacement(Done)
	case result.isRefused:
		n.endReplacement(Refused)
	}
}

// noteStanding updates isNew and heardAt. Only a leader hears from all members, so any other node counts them all as
// heard. Once elected, it then waits for a whole election timeout before it takes a member for silent.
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
