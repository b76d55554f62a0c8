package raft

// send adds a message to the effects and returns it for the caller to fill in. Like every
// message, it leaves only once the term and the vote are durable (§3.8): the driver holds it
// until the write that After names is complete, in sendWhenDurable.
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

// sendOwed ends every step. Effects hold one message per peer, so most rules only mark a
// message as owed. sendOwed sends those that fit, and Deadline asks for another step for
// the rest.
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

// owesMessages reports whether sendOwed has more to send.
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
