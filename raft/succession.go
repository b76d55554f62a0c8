package raft

// This file speeds up failover, and is not in the dissertation. When the platform suspects that the leader is gone, for
// example because its port is closed, it gives the node a hint. The followers then elect a successor without waiting
// for their election timers.
//
// A hint may be wrong. It changes only when a node asks for votes and when the node stops protecting its leader, so
// safety does not depend on hints. Voters that have had no hint still protect the leader, and the leader's next message
// cancels the hint.
//
// Followers usually get their hints at the same moment, and would split the vote if they all campaigned at once. So
// they take turns, in the order of their IDs. A follower that is asked for a pre-vote compares the candidate's log with
// its own: if its own log is more up-to-date, it campaigns without waiting for its turn, and otherwise it gives way.

// succession is a node's progress through the election that follows a hint.
type succession uint8

const (
	leaderTrusted succession = iota // there has been no hint since the leader's last message
	awaitingTurn                    // the node waits for the voters with lower IDs to try first
	takingTurn                      // the node's turn has come, or it has let another server go first
	turnOver                        // the turns have passed, and the usual random timeouts apply
)

// turnsPerHeartbeat sets the length of a turn, as a fraction of the heartbeat interval. A turn should be long enough
// for a pre-vote on a local network.
const turnsPerHeartbeat = 16

// handlePeerLost handles the hint that a peer is gone. If that peer is the node's leader, the election timer is moved
// forward to the node's turn.
func (n *Node) handlePeerLost(in *Input) {
	e := &n.election
	if n.role != Follower || n.leader != in.Peer || in.Peer.ID == 0 || e.succession != leaderTrusted {
		return
	}
	e.succession = awaitingTurn
	e.deadline = min(e.deadline, max(n.now, n.protectionEnd())+n.turnDelay())
}

// protectionEnd returns the time until which the node votes for no server, not even for itself. A hint normally ends
// the protection of the leader early. It does not if the leader may hold a lease, because a leader that is wrongly
// suspected could then serve stale reads while its successor commits writes. A hint never shortens the wait after a
// restart.
func (n *Node) protectionEnd() Instant {
	e := &n.election
	if e.succession != leaderTrusted && !n.settings.LeaseReads && !e.leaderHasLeases {
		return e.noVoteBefore
	}
	return max(e.noVoteBefore, e.leaderContact+Instant(n.settings.stickiness()))
}

// turnDelay returns how long the node waits for its turn: one turn for each voter with a lower ID, not counting the
// leader. Even the first voter waits for a quarter of a turn, so that the other voters have time to get their own
// hints.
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
		// The node lets the candidate go first. It postpones its turn only once, however often it is asked.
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

// secondTurn returns the time at which the node campaigns if the first election after a hint has no winner.
func (n *Node) secondTurn() Instant { return n.after(n.settings.Heartbeat/2) + n.turnDelay() }
