package raft

// election holds the election timer and the votes of the node's own campaign.
type election struct {
	deadline      Instant   // when to start a pre-vote
	timeout       Duration  // the current randomized election timeout
	leaderContact Instant   // when the node last heard from a leader
	noVoteBefore  Instant   // one election timeout after the node started, or the end of an earlier lease
	requestsOwed  MemberSet // voters that have not been asked yet
	votes         MemberSet // voters that have granted their vote or pre-vote
	preVotes      MemberSet // of a candidate that is retrying
	retrying      bool      // the candidate asks for pre-votes for the next term, and still counts votes for this one
	forced        bool      // the campaign was started by TimeoutNow
	succession    succession
	// leaderHasLeases says that the leader's heartbeats ask for a lease, although this node's settings have none.
	leaderHasLeases bool
}

// protectsLeader reports whether the node must deny its vote because a leader may be
// alive (leader stickiness, §4.2.3, §6.4.1). That holds if it is the leader, has heard
// from one recently, or has just restarted and may have forgotten that it had. An
// election for a leadership transfer is exempt (§3.10).
func (n *Node) protectsLeader(m *Message) bool {
	if m.Force {
		return false
	}
	return n.role == Leader || n.now < n.protectionEnd()
}

// endEarlierLease takes in that no lease from before the node's start is left, because its leader has handed over or a
// later term has a leader. Only the usual wait after a start remains.
func (n *Node) endEarlierLease() {
	n.election.noVoteBefore = min(n.election.noVoteBefore, n.now+Instant(n.settings.ElectionTimeout))
}

// upToDate reports whether a candidate's log is at least as up-to-date as the
// node's: the later last term wins, then the longer log (§3.6.1).
func (n *Node) upToDate(m *Message) bool {
	mine := n.log.lastTerm()
	return m.LogTerm > mine || (m.LogTerm == mine && m.Index >= n.log.last)
}

// mayCampaign reports whether the node is a voter, or its removal is not yet known to be
// committed. Until then the cluster may need it, because it may have the only up-to-date
// log (§4.2.2). It still counts votes by its newest configuration only.
func (n *Node) mayCampaign() bool {
	return n.selfSlot&n.config.allVoters() != 0 ||
		(n.config.index > n.commit && n.previousConfig.Find(n.self)&n.previousConfig.allVoters() != 0)
}

// fitToLead reports whether the node could make progress as leader: its disk responds, it
// has room for a no-op, and it is not checking a received snapshot. Callers check for
// damaged entries: a node that has one leads only if no other server can.
func (n *Node) fitToLead() bool {
	return !n.diskSlow() && n.hasRoomToLead() && !n.incoming.checking
}

func (n *Node) hasRoomToLead() bool { return !n.logFull && n.canAppendTerm(n.term+1) }

// handleElectionTimeout starts a pre-vote. A node that is unfit to lead tries to free
// space and repair its log instead.
func (n *Node) handleElectionTimeout(in *Input, out *Effects) {
	n.advanceSuccession()
	if n.now < n.election.noVoteBefore { // A candidate votes for itself.
		n.election.deadline = n.election.noVoteBefore + Instant(n.election.timeout-n.settings.ElectionTimeout)
		return
	}
	if in.Room.Damaged != 0 || !n.fitToLead() || n.storingVote() {
		if in.Room.Damaged != 0 || !n.hasRoomToLead() || !n.toleratesSlowness() { // a snapshot only burdens a slow disk
			n.makeRoom(out)
		}
		n.resetElectionTimer(in, out)
		n.fetchDamaged(in, out)
		return
	}
	n.startPreVote(in, out)
}

// startPreVote asks whether the node could win before it raises its term, so that a
// server returning from a partition does not depose the leader (§9.6).
//
// A candidate stays one meanwhile. A slow voter sends its vote before it answers another pre-vote, so the election ends
// however long that takes.
func (n *Node) startPreVote(in *Input, out *Effects) {
	if n.role == Candidate && n.toleratesSlowness() {
		n.resetElectionTimer(in, out)
		n.election.retrying = true
		n.election.preVotes = n.selfSlot
		n.election.requestsOwed = n.config.allVoters() &^ n.selfSlot
		return
	}
	n.role = PreCandidate
	n.leader = Member{}
	n.reads.cancel()
	n.resetElectionTimer(in, out)
	n.election.votes = n.selfSlot
	n.election.requestsOwed = n.config.allVoters() &^ n.election.votes
	n.countVotes(in, out)
}

func (n *Node) asksForPreVotes() bool {
	return n.role == PreCandidate || (n.role == Candidate && n.election.retrying)
}

// campaign starts an election (§3.4). The candidate counts its own vote when it
// is durable.
func (n *Node) campaign(forced bool, in *Input, out *Effects) {
	n.role = Candidate
	n.leader = Member{}
	n.reads.cancel()
	n.incoming = incomingSnapshot{}
	n.election.forced = forced
	n.election.retrying = false
	n.term++
	n.vote = n.self
	n.saveHardState(out)
	n.resetElectionTimer(in, out)
	n.election.votes = 0
	n.election.requestsOwed = n.config.allVoters() &^ n.selfSlot
}

// sendVoteRequests sends the vote requests that are owed.
func (n *Node) sendVoteRequests(out *Effects) {
	for rest := n.election.requestsOwed; rest != 0; rest &= rest - 1 {
		slot := rest.lowest()
		to := n.config.Members[slot]
		if !out.canSendTo(to) {
			continue
		}
		n.election.requestsOwed &^= 1 << slot
		kind := Vote
		term := n.term
		if n.asksForPreVotes() {
			kind = PreVote
			term = n.term + 1
		}
		m := n.send(kind, to, out)
		m.Term = term
		m.Index = n.log.last
		m.LogTerm = n.log.lastTerm()
		m.Force = kind == Vote && n.election.forced
	}
}

// receivePreVote answers whether the node would vote for the candidate. It changes
// neither term nor vote (§9.6).
func (n *Node) receivePreVote(in *Input, out *Effects) {
	if n.storingVote() {
		return
	}
	m := &in.Message
	mayElect := m.Term > n.term && !n.protectsLeader(m)
	grant := mayElect && n.upToDate(m)
	if mayElect && n.yieldOrClaimTurn(m) {
		grant = false
	}
	reply := n.send(PreVoteReply, m.From, out)
	reply.Reject = !grant
	if grant {
		reply.Term = m.Term
	}
}

// receiveVote handles RequestVote: at most one vote per term, first come first served
// (§3.4). The candidate need not be in the node's configuration (§4.1).
func (n *Node) receiveVote(in *Input, out *Effects) {
	m := &in.Message
	free := n.vote == (Member{}) && n.leader == (Member{})
	grant := n.vote == m.From || (free && !n.protectsLeader(m) && n.upToDate(m))
	if grant && n.vote != m.From {
		n.vote = m.From
		n.saveHardState(out)
		n.role = Follower
		n.election.votes = 0
		n.election.requestsOwed = 0 // ends its own pre-vote, if any
		n.election.deadline = n.after(n.election.timeout)
	}
	n.send(VoteReply, m.From, out).Reject = !grant
}

// receiveVoteReply counts a vote.
func (n *Node) receiveVoteReply(in *Input, out *Effects) {
	m := &in.Message
	voter := n.config.Find(m.From)
	asked := (m.Kind == VoteReply && n.role == Candidate) ||
		(m.Kind == PreVoteReply && n.asksForPreVotes() && m.Term == n.term+1)
	if !asked || m.Reject {
		return
	}
	if m.Kind == PreVoteReply && n.role == Candidate {
		n.election.preVotes |= voter
		if n.config.Quorum(n.election.preVotes) {
			n.campaign(false, in, out)
		}
		return
	}
	n.election.votes |= voter
	if n.role == Candidate && n.writes.persisted < n.writes.hardState {
		return // a candidate becomes leader only once its term is durable
	}
	n.countVotes(in, out)
}

// countVotes checks for a quorum: it makes a pre-candidate a candidate, and a candidate
// the leader.
func (n *Node) countVotes(in *Input, out *Effects) {
	if !n.config.Quorum(n.election.votes) {
		return
	}
	if n.role == PreCandidate {
		n.campaign(false, in, out)
		return
	}
	n.becomeLeader(in, out)
}

// becomeLeader starts the term with a no-op, because entries from earlier terms are only
// committed along with one from this term (§3.6.2, §6.4). If the table of term runs is
// down to its reserve, advanceCommit appends the no-op once a quorum has all earlier
// entries. Otherwise a series of leaders that commit nothing would fill the table
// permanently.
func (n *Node) becomeLeader(in *Input, out *Effects) {
	n.role = Leader
	n.leader = n.self
	n.election.requestsOwed = 0
	n.election.votes = 0
	n.election.succession = leaderTrusted
	n.leadership = leadership{termStart: n.log.last + 1}
	n.transferDeadline = never
	for slot := range n.peers {
		n.resetPeer(slot)
	}
	n.leadership.entriesOwed = n.peerSlots()
	if n.hasSpareRuns() {
		n.append(n.log.last+1, n.term, NoOp, 0, out)
	} else {
		n.advanceCommit(in, out)
	}
	n.heartbeat.deadline = n.after(n.settings.Heartbeat)
	n.heartbeat.confirmed = n.heartbeat.round // no round is in flight in this term
}

// resetElectionTimer restarts the timer with a new random timeout in [T, 2T) (§3.4).
func (n *Node) resetElectionTimer(in *Input, out *Effects) {
	n.election.timeout = n.settings.ElectionTimeout + in.Jitter%n.settings.ElectionTimeout
	n.election.deadline = n.now + Instant(n.election.timeout)
	out.JitterUsed = true
}
