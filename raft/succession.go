package raft

// This file speeds up failover, and is not in the dissertation. When the program that runs the node suspects that the
// leader is gone, for example because the leader's port is closed, it calls Driver.PeerLost. That report is called a
// hint. The followers then elect a successor without waiting for their election timers.
//
// A hint may be wrong. Safety does not depend on hints, because they affect only the timing of elections: how soon a
// node asks for votes, and how soon it is willing to vote against its leader. Voters that have had no hint still deny
// their votes, and the leader's next message cancels the hint.
//
// Followers usually get their hints at the same moment, and would split the vote if they all campaigned at once. So
// they take turns, in the order of their IDs. A follower that is asked for a pre-vote while it waits for its turn
// compares the two logs. If the follower's log is more up-to-date, the follower campaigns at once. Otherwise it lets
// the candidate go first.

// succession is a node's progress through the election that follows a hint that the leader is gone.
type succession uint8

const (
	leaderTrusted succession = iota // the node has had no hint since the leader's last message
	awaitingTurn                    // the node waits for the voters with lower IDs to try first
	takingTurn                      // the node's turn has come, or it has let another server go first
	turnOver                        // the turns have passed, and the usual random timeouts apply
)

// turnsPerHeartbeat is the number of turns in one heartbeat interval. A turn is the time that each follower gets to
// campaign before the next follower starts, and should be long enough for a pre-vote on a local network.
const turnsPerHeartbeat = 16

// handlePeerLost handles the hint that a peer is gone. If that peer is the node's leader, the node sets its election
// timer to fire early, when it is the node's turn to campaign.
func (n *Node) handlePeerLost(in *Input) {
	e := &n.election
	if n.role != Follower || n.leader != in.Peer || in.Peer.ID == 0 || e.succession != leaderTrusted {
		return
	}
	e.succession = awaitingTurn
	e.deadline = min(e.deadline, max(n.now, n.protectionEnd())+n.turnDelay())
}

// protectionEnd returns the time until which the node protects its leader by voting for no server, except in a
// leadership transfer. A hint that the leader is gone normally ends this protection early. The protection continues if
// the leader may hold a read lease, because a leader that is wrongly suspected could otherwise serve stale reads while
// its successor commits writes. A hint never shortens the wait after a restart.
func (n *Node) protectionEnd() Instant {
	e := &n.election
	if e.succession != leaderTrusted && !n.settings.LeaseReads && !e.leaderHasLeases {
		return e.noVoteBefore
	}
	return max(e.noVoteBefore, e.leaderContact+Instant(n.settings.stickiness()))
}

// turnDelay returns how long the node waits after a hint before it campaigns: one turn for each voter with a lower ID,
// not counting the leader. Even the first voter waits for a quarter of a turn, so that the other voters have time to
// get their own hints.
func (n *Node) turnDelay() Instant {
	turn := Instant(n.settings.Heartbeat / turnsPerHeartbeat)
	delay := turn / 4
	for rest := n.config.allVoters(); rest != 0; rest &= rest - 1 {
		if voter := n.config.Members[rest.lowest()]; voter.ID < n.self.ID && voter != n.leader {
			delay += turn
		}
	}
	return delay
}

// advanceSuccession is called when the election timer fires. It moves from awaitingTurn to takingTurn, or from
// takingTurn to turnOver.
func (n *Node) advanceSuccession() {
	if e := &n.election; e.succession == awaitingTurn || e.succession == takingTurn {
		e.succession++
	}
}

// yieldOrClaimTurn decides who campaigns first when another server asks for a pre-vote after a hint, and moves the
// node's own timer accordingly. It reports whether the node denies the request because its own pre-vote, which is
// already under way, takes precedence. Without a hint, it does nothing and returns false.
func (n *Node) yieldOrClaimTurn(m *Message) (denies bool) {
	e := &n.election
	isUpToDate := n.upToDate(m)
	isEqual := m.LogTerm == n.log.lastTerm() && m.Index == n.log.last
	isAsking := e.succession == takingTurn && n.role == PreCandidate
	switch {
	case e.succession == awaitingTurn && !isUpToDate:
		// The node has the better log, so it does not wait for its turn.
		e.deadline = n.now
	case e.succession == awaitingTurn:
		// The node lets the candidate go first. Leaving awaitingTurn ensures that further requests do not postpone the
		// node's turn again.
		e.succession = takingTurn
		e.deadline = max(e.deadline, n.secondTurn())
	case isAsking && (!isUpToDate || (isEqual && n.self.ID < m.From.ID)):
		// Both servers are asking, and this node has the better log, or an equal log and the lower ID. It asks the
		// remaining voters again, because they may have refused before they had their own hints.
		e.requestsOwed = n.config.allVoters() &^ e.votes
		return true
	case isAsking:
		// Both servers are asking, and the other server takes precedence, so this node ends its own pre-vote.
		n.role = Follower
		e.votes = 0
		e.requestsOwed = 0
		e.deadline = n.secondTurn()
	}
	return false
}

// secondTurn returns the time at which the node campaigns if the first election after a hint has no winner. That time
// is half a heartbeat interval from now, plus the node's turnDelay.
func (n *Node) secondTurn() Instant { return n.after(n.settings.Heartbeat/2) + n.turnDelay() }
