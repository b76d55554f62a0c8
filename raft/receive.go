package raft

// receive checks a message's address and term (§3.3), and then passes the message to the handler for its kind. A
// message for another cluster or incarnation is refused before its term can have any effect.
//
// The sender need not be a member, because this node's configuration may be out of date (§4.1). For example, a server
// that has been down may not know that its present leader was ever added. Only the votes and acknowledgements of
// members count towards a quorum.
func (n *Node) receive(in *Input, out *Effects) {
	m := &in.Message
	switch {
	case m.Cluster != n.cluster:
		out.Refusal = Refusal{Code: WrongCluster, Node: m.From.ID}
		return
	case m.To != n.self || (m.From.ID == n.self.ID && m.From != n.self):
		out.Refusal = Refusal{Code: WrongMember, Node: m.From.ID}
		return
	case m.From == n.self || m.From.ID == 0 || !m.wellFormed():
		n.stopDiverged(m.Index, m.Term, out)
		return
	}
	// The messages that repair a damaged entry skip the term checks, because any server that has the entry can supply
	// it, whatever that server's term is.
	if m.Kind == FetchEntry || m.Kind == FetchEntryReply {
		n.dispatch(in, out)
		return
	}
	if m.Term > n.term && !n.raiseTerm(in, out) {
		return
	}
	// receivePreVote answers a stale pre-vote itself, with a denial that carries the current term.
	if m.Term < n.term && m.Kind != PreVote {
		n.rejectStaleTerm(m, out)
		return
	}
	n.dispatch(in, out)
}

// wellFormed reports whether a correct peer could have sent the message, regardless of
// this node's state.
func (m *Message) wellFormed() bool {
	const limit = 1 << 62 // This is far beyond any real index or term, and leaves room to add without overflow.
	if m.Term > limit || max(m.Index, m.Last, m.Commit) > limit || m.Offset > limit {
		return false
	}
	if m.Term == 0 { // Term 0 has no candidate and no leader, so only the denial of a pre-vote can carry it.
		return m.Kind == PreVoteReply
	}
	switch m.Kind {
	case PreVote, Vote: // A candidate's entries are all from earlier terms.
		return m.LogTerm < m.Term
	case Append: // The new entries' term must lie between the preceding entry's term and the sender's term.
		ordered := m.EntryTerm > 0 && m.LogTerm <= m.EntryTerm && m.EntryTerm <= m.Term
		return (m.Last > m.Index && ordered) || (m.Last == m.Index && m.LogTerm <= m.Term)
	case SnapshotChunk:
		return m.LogTerm <= m.Term && m.Index > 0
	case PreVoteReply, VoteReply, AppendReply, Heartbeat, HeartbeatReply,
		SnapshotReply, TimeoutNow, ReadIndex, ReadIndexReply, FetchEntry, FetchEntryReply:
		return true
	}
	return false
}

// raiseTerm handles a message with a higher term than the node's. Normally the node adopts that term and becomes a
// follower (§3.3); the exceptions are pre-votes, and vote requests that arrive while the leader seems alive (see
// [Node.protectsLeader]). raiseTerm reports whether the message should be handled further.
func (n *Node) raiseTerm(in *Input, out *Effects) bool {
	m := &in.Message
	leader := Member{}
	switch m.Kind {
	case PreVote: // The term is only proposed, and has not begun (§9.6).
		return true
	case PreVoteReply:
		if !m.Reject { // A granted pre-vote carries the term that this node has proposed.
			return n.asksForPreVotes() && m.Term == n.term+1
		}
	case Vote:
		if n.protectsLeader(m) {
			return false // The leader may be alive, so the request is ignored along with its term (§4.2.3).
		}
	case Append, Heartbeat, SnapshotChunk, TimeoutNow: // Only the leader of a term sends these kinds.
		leader = m.From
	}
	if leader.ID != 0 || m.Force {
		n.endEarlierLease()
	}
	n.becomeFollower(m.Term, leader, in, out)
	return true
}

// rejectStaleTerm handles a message from an older term. It answers the kinds listed below with a rejection that carries
// the current term, from which a deposed leader learns that it must step down. It drops all other kinds.
func (n *Node) rejectStaleTerm(m *Message, out *Effects) {
	var kind MessageKind
	switch m.Kind {
	case Append, Heartbeat, SnapshotChunk:
		kind = AppendReply
	case Vote:
		kind = VoteReply
	case ReadIndex:
		kind = ReadIndexReply
	default:
		return
	}
	n.send(kind, m.From, out).Reject = true
}

// dispatch calls the handler for the message's kind.
func (n *Node) dispatch(in *Input, out *Effects) {
	switch in.Message.Kind {
	case PreVote:
		n.receivePreVote(in, out)
	case PreVoteReply, VoteReply:
		n.receiveVoteReply(in, out)
	case Vote:
		n.receiveVote(in, out)
	case Append:
		n.receiveAppend(in, out)
	case AppendReply:
		n.receiveAppendReply(in, out)
	case Heartbeat:
		n.receiveHeartbeat(in, out)
	case HeartbeatReply:
		n.receiveHeartbeatReply(in, out)
	case SnapshotChunk:
		n.receiveChunk(in, out)
	case SnapshotReply:
		n.receiveSnapshotReply(in, out)
	case TimeoutNow:
		n.receiveTimeoutNow(in, out)
	case ReadIndex:
		n.receiveReadIndex(in, out)
	case ReadIndexReply:
		n.receiveReadIndexReply(in)
	case FetchEntry:
		n.receiveFetch(in, out)
	case FetchEntryReply:
		n.receiveFetchReply(in, out)
	}
}

// acceptLeader records the sender as this term's leader, and restarts the election timer. A term has at most one leader
// (Election Safety, Figure 3.2), so if the node already knows another leader, acceptLeader stops the node and returns
// false.
func (n *Node) acceptLeader(in *Input, out *Effects) bool {
	m := &in.Message
	if n.role == Leader || (n.leader != (Member{}) && n.leader != m.From) {
		n.stopDiverged(m.Index, m.Term, out)
		return false
	}
	if n.role != Follower {
		n.becomeFollower(n.term, m.From, in, out)
	}
	n.leader = m.From
	n.election.leaderContact = n.now
	n.election.succession = leaderTrusted
	n.election.deadline = n.after(n.election.timeout)
	return true
}

// becomeFollower makes the node a follower in the given term, which is its current term or a higher term. The parameter
// leader is zero if the leader is unknown. The vote is cleared only if the term rises, because the node could otherwise
// vote twice in one term.
func (n *Node) becomeFollower(term Term, leader Member, in *Input, out *Effects) {
	if term > n.term {
		n.term = term
		n.vote = Member{}
		n.incoming = incomingSnapshot{}
		if n.election.succession != leaderTrusted {
			n.election.succession = turnOver
		}
		n.saveHardState(out)
	}
	if n.role != Follower || leader == (Member{}) {
		n.resetElectionTimer(in, out)
	}
	if n.role == Leader {
		n.transferDeadline = never
	}
	n.role = Follower
	n.leader = leader
	n.election.votes = 0
	n.election.requestsOwed = 0
	n.leadership = leadership{}
	n.reads.cancel()
}
