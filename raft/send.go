package raft

// send adds a message to the effects, and returns the message for the caller to fill in.
//
// Every message waits until the node's term and vote are durable (§3.8). Otherwise a server could grant its vote to S1,
// crash before the vote is on disk, and after the restart grant its vote to S2 in the same term, so that both might
// win. The After field names the write to wait for, and Driver.sendWhenDurable holds the message until then.
func (n *Node) send(kind MessageKind, to Member, out *Effects) *Message {
	m := &out.Messages[out.Count]
	out.Count++
	*m = Message{}
	m.Kind = kind
	m.Cluster = n.cluster
	m.From = n.self
	m.To = to
	m.Term = n.term
	m.After = n.writes.hardState
	return m
}

// sendOwed runs at the end of every step, and sends the messages that the node owes, which are those that a handler has
// marked as due but has not built.
//
// The effects of a step have a fixed size, with room for about one message to each peer. A handler can always reply to
// the sender of a message, but one event may call for more messages than fit, such as a heartbeat and several Appends
// to every follower. So instead of sending, a handler records that a message is owed, by adding the peer to a set such
// as leadership.entriesOwed. sendOwed builds as many of these messages as fit, from the node's current state. If any
// remain, Deadline returns 0, and the driver steps the node again at once.
func (n *Node) sendOwed(out *Effects) {
	switch n.role {
	case Leader:
		n.sendToPeers(out)
	case Candidate, PreCandidate:
		n.sendVoteRequests(out)
	case Follower:
		n.sendReadRequest(out)
	}
}

// owesMessages reports whether any message is still waiting for sendOwed to send it, so that the node needs another
// step.
func (n *Node) owesMessages() bool {
	switch n.role {
	case Leader:
		l := &n.leadership
		return l.heartbeatOwed|l.entriesOwed|l.commitOwed|l.readReplyOwed|l.timeoutNowOwed != 0
	case Candidate, PreCandidate:
		return n.election.requestsOwed != 0
	case Follower:
		return n.reads.requestOwed
	}
	return false
}
