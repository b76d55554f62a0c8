package raft

// receive checks a message's address and term (§3.3), then dispatches it by kind. A
// message for another cluster or incarnation is refused before its term has any effect.
// The sender need not be a member: this node's configuration may be outdated, or name an
// earlier incarnation (§4.1). Replies count only if they come from members.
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
	if m.Kind == FetchEntry || m.Kind == FetchEntryReply { // repair does not depend on terms
		n.dispatch(in, out)
		return
	}
	if m.Term > n.term && !n.raiseTerm(in, out) {
		return
	}
	if m.Term < n.term && m.Kind != PreVote {
		n.rejectStaleTerm(m, out)
		return
	}
	n.dispatch(in, out)
}

// wellFormed reports whether a correct peer could have sent the message, regardless of
// this node's state.
func (m *Message) wellFormed() bool {
	const limit = 1 << 62 // far beyond any real index or term, and safe from overflow
	if m.Term > limit || max(m.Index, m.Last, m.Commit) > limit || m.Offset > limit {
		return false
	}
	if m.Term == 0 { // before its first election a node can only reject a pre-vote
		return m.Kind == PreVoteReply
	}
	switch m.Kind {
	case PreVote, Vote: // a candidate's entries are all from earlier terms
		return m.LogTerm < m.Term
	case Append: // terms never decrease: previous entry, new entries, sender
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

// raiseTerm adopts a message's higher term, unless pre-vote or leader stickiness forbids
// it. It reports whether the message should be handled.
func (n *Node) raiseTerm(in *Input, out *Effects) bool {
	m := &in.Message
	leader := Member{}
	switch m.Kind {
	case PreVote: // its term has not started yet (§9.6)
		return true
	case PreVoteReply:
		if !m.Reject {
			return n.asksForPreVotes() && m.Term == n.term+1
		}
	case Vote:
		if n.protectsLeader(m) {
			return false // the leader is alive: no server may depose it (§4.2.3)
		}
	case Append, Heartbeat, SnapshotChunk, TimeoutNow:
		leader = m.From
	}
	if leader.ID != 0 || m.Force {
		n.endEarlierLease()
	}
	n.becomeFollower(m.Term, leader, in, out)
	return true
}

// rejectStaleTerm answers a request from an older term with the current term. A deposed
// leader might otherwise never learn that it must step down. Other stale messages are
// dropped.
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

// acceptLeader records the sender as this term's leader and restarts the election timer.
// If the term already has another leader, it stops the node and returns false (§3.6.3,
// Election Safety).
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

// becomeFollower makes the node a follower in its current term or a higher one.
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
