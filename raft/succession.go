package raft

// A hint that the leader is gone lets its followers elect another without waiting for their timers. It changes only when
// a node asks for votes and when it stops protecting its leader, so safety does not depend on it. Voters without a hint
// still protect the leader, and its next message ends the suspicion.
//
// Followers that all campaign at once split the vote. So they take turns, in the order of their IDs. Each one that sees
// another ask for pre-votes compares the two: the worse one gives way, and the better one does not wait for its turn.

// succession is how far a node has come since the hint.
type succession uint8

const (
	leaderTrusted succession = iota // there was no hint since the leader's last message
	awaitingTurn
	takingTurn
	turnOver // elections follow the usual timers
)

// turnsPerHeartbeat makes a turn long enough for a pre-vote on a local network.
const turnsPerHeartbeat = 16

// handlePeerLost brings the node's pre-vote forward if the peer is its leader.
func (n *Node) handlePeerLost(in *Input) {
	e := &n.election
	if n.role != Follower || n.leader != in.Peer || in.Peer.ID == 0 || e.succession != leaderTrusted {
		return
	}
	e.succession = awaitingTurn
	e.deadline = min(e.deadline, max(n.now, n.protectionEnd())+n.turnDelay())
}

// protectionEnd is until when the node votes for no server, not even for itself. A hint can't shorten what a lease may
// rely on.
func (n *Node) protectionEnd() Instant {
	e := &n.election
	if e.succession != leaderTrusted && !n.settings.LeaseReads && !e.leaderHasLeases {
		return e.noVoteBefore
	}
	return max(e.noVoteBefore, e.leaderContact+Instant(n.settings.stickiness()))
}

// turnDelay is how long the node waits for voters with lower IDs. The first waits a little, for the others' hints.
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

// advanceSuccession takes in that the election timer has fired.
func (n *Node) advanceSuccession() {
	if e := &n.election; e.succession == awaitingTurn || e.succession == takingTurn {
		e.succession++
	}
}

// yieldOrClaimTurn decides who goes first when another server asks for a pre-vote that the node is free to grant. It moves
// the node's own turn accordingly, and ends the node's own pre-vote if it yields. It reports whether to grant the request.
func (n *Node) yieldOrClaimTurn(m *Message) (denies bool) {
	e := &n.election
	isUpToDate := n.upToDate(m)
	isEqual := m.LogTerm == n.log.lastTerm() && m.Index == n.log.last
	isAsking := e.succession == takingTurn && n.role == PreCandidate
	switch {
	case e.succession == awaitingTurn && !isUpToDate: // The node has the better log, so it does not wait for its turn.
		e.deadline = n.now
	case e.succession == awaitingTurn:
		e.succession = takingTurn // It waits only once, however often it is asked.
		e.deadline = max(e.deadline, n.secondTurn())
	case isAsking && (!isUpToDate || (isEqual && n.self.ID < m.From.ID)):
		e.requestsOwed = n.config.allVoters() &^ e.votes // They may have refused before they had their hints.
		return true
	case isAsking:
		n.role = Follower
		e.votes = 0
		e.requestsOwed = 0
		e.deadline = n.secondTurn()
	}
	return false
}

// secondTurn is when the node tries if the first election after a hint has no winner.
func (n *Node) secondTurn() Instant { return n.after(n.settings.Heartbeat/2) + n.turnDelay() }
