package raft

// election holds the election timer and the votes of the node's own campaign.
type election struct {
	deadline      Instant   // when to start a pre-vote
	timeout       Duration  // the current randomized election timeout
	leaderContact Instant   // when the node last heard from a leader
	noVoteBefore  Instant   // after a restart, the node does not vote before this time, because a read lease may rely on it
	requestsOwed  MemberSet // the voters that still have to be sent a request for a vote or a pre-vote
	votes         MemberSet // the voters that have granted a pre-candidate's pre-vote, or a candidate's vote
	preVotes      MemberSet // while retrying is set, the voters that have granted the candidate's pre-vote for the next term
	retrying      bool      // the candidate asks for pre-votes for the next term, while it still counts votes for this term
	forced        bool      // the campaign is part of a leadership transfer, and was started by TimeoutNow
	succession    succession
	// leaderHasLeases says that the leader serves lease reads, as its heartbeats show, although this node's own
	// settings don't enable them.
	leaderHasLeases bool
}

// protectsLeader reports whether the node must withhold its vote from the request m because a leader may be alive,
// which is known as leader stickiness (§4.2.3). That is the case if the node is the leader, if it has recently heard
// from a leader, or if it has just restarted and may have forgotten such a message. [Node.protectionEnd] says how long
// the protection lasts.
//
// Stickiness keeps a server that cannot hear the leader from deposing a leader that serves the others well. Lease reads
// also depend on it (§6.4.1), because the leader relies on its followers not to elect a successor while the lease
// lasts. An election for a leadership transfer is exempt, because the leader itself has asked for that election
// (§3.10).
func (n *Node) protectsLeader(m *Message) bool {
	if m.Force {
		return false
	}
	return n.role == Leader || n.now < n.protectionEnd()
}

// endEarlierLease cuts short the period without votes that [Driver.HonorEarlierLease] imposes after a restart, so that
// at most one election timeout remains. It is called when no read lease from before the restart can still be in use,
// because the leader has handed over or a later term has a leader.
func (n *Node) endEarlierLease() {
	n.election.noVoteBefore = min(n.election.noVoteBefore, n.now+Instant(n.settings.ElectionTimeout))
}

// upToDate reports whether the log of the candidate that sent m is at least as up-to-date as the node's log: the log
// with the later last term wins, and if the last terms are equal, the longer log wins (§3.6.1). A committed entry is
// stored on a majority, and a leader needs the votes of a majority, so this check keeps a server that lacks a committed
// entry from winning.
//
// The term must count before the length. In these logs, each number is the term of an entry:
//
//	index  1 2 3 4
//	S1     1 1 1 1   led term 1, and appended entries 2 to 4 while it was cut off
//	S2     1 2       led term 2, and committed entry 2
//	S3     1 2
//
// S1 has the longest log, but as leader it would overwrite the committed entry 2.
func (n *Node) upToDate(m *Message) bool {
	mine := n.log.lastTerm()
	return m.LogTerm > mine || (m.LogTerm == mine && m.Index >= n.log.last)
}

// mayCampaign reports whether the node is a voter, or was a voter until a change that it does not know to be committed.
//
// A server that is being removed may still be needed as leader (§4.2.2). Suppose that S1 removes itself from the
// cluster {S1, S2}, and restarts before S2 has received the final configuration. S2 still needs the vote of S1, which
// S1 denies because its own log is longer. So only S1 can be elected. S1 counts the votes by its newest configuration,
// {S2}, so its own vote does not count.
func (n *Node) mayCampaign() bool {
	return n.selfSlot&n.config.allVoters() != 0 ||
		(n.config.index > n.commit && n.previousConfig.Find(n.self)&n.previousConfig.allVoters() != 0)
}

// fitToLead reports whether the node could make progress as leader: it has waited less than an election timeout for its
// next write to complete, the log has room for a no-op, and no received snapshot is waiting for its digest to be
// checked. fitToLead does not check for damaged entries, because one caller, receiveFetchReply, campaigns despite the
// damage.
func (n *Node) fitToLead() bool {
	return !n.diskSlow() && n.hasRoomToLead() && !n.incoming.checking
}

// hasRoomToLead reports whether the node could append the no-op that begins the next term.
func (n *Node) hasRoomToLead() bool { return !n.logFull && n.canAppendTerm(n.term+1) }

// handleElectionTimeout starts a pre-vote. A node that cannot campaign now, for example because its log is full or
// damaged, restarts its timer instead, and tries to free space or to repair its log.
func (n *Node) handleElectionTimeout(in *Input, out *Effects) {
	n.advanceSuccession()
	// A candidate votes for itself, so a node that may not vote yet may not campaign either. It keeps the random part
	// of its timeout, so that servers that were restarted together don't campaign together.
	if n.now < n.election.noVoteBefore {
		n.election.deadline = n.election.noVoteBefore + Instant(n.election.timeout-n.settings.ElectionTimeout)
		return
	}
	if in.Room.Damaged != 0 || !n.fitToLead() || n.storingVote() {
		// Compaction can free a full log, or discard a damaged entry. If the disk is merely slow and
		// Settings.StallTimeout is set, the node does not compact, because the extra writes would slow the disk
		// further.
		if in.Room.Damaged != 0 || !n.hasRoomToLead() || !n.toleratesSlowness() {
			n.makeRoom(out)
		}
		n.resetElectionTimer(in, out)
		n.fetchDamaged(in, out)
		return
	}
	n.startPreVote(in, out)
}

// startPreVote asks the voters whether they would elect the node, before the node raises its term (§9.6). Without a
// pre-vote, a server that is cut off would raise its term at every timeout, and on its return that higher term would
// depose a healthy leader.
//
// If [Settings.StallTimeout] is set, to allow for slow disks, a candidate whose election has timed out remains a
// candidate during the pre-vote, and goes on counting late votes. A slow voter answers no pre-vote until its vote is
// durable and sent, so the election can finish however long that write takes.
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

// asksForPreVotes reports whether the node is holding a pre-vote for the next term.
func (n *Node) asksForPreVotes() bool {
	return n.role == PreCandidate || (n.role == Candidate && n.election.retrying)
}

// campaign starts an election in the next term (§3.4). The parameter forced is true if the leader has asked for the
// election with TimeoutNow. The candidate votes for itself here, but counts that vote only once it is durable, in
// handlePersisted.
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

// sendVoteRequests sends a request for a vote or a pre-vote to each voter that has yet to be asked, as far as the
// effects have room.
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

// receivePreVote answers whether the node would vote for the candidate (§9.6): the proposed term must be higher than
// the node's term, the node must not be protecting a live leader, and the candidate's log must be up-to-date. The
// answer promises nothing, so the node changes neither its term nor its vote, and may grant several pre-votes for the
// same term.
func (n *Node) receivePreVote(in *Input, out *Effects) {
	if n.storingVote() {
		return
	}
	m := &in.Message
	mayElect := m.Term > n.term && !n.protectsLeader(m)
	grant := mayElect && n.upToDate(m)
	// When followers learn that their leader seems to be gone, they campaign one after another (see succession.go). The
	// node denies the request if its own pre-vote takes precedence.
	if mayElect && n.yieldOrClaimTurn(m) {
		grant = false
	}
	reply := n.send(PreVoteReply, m.From, out)
	reply.Reject = !grant
	if grant {
		reply.Term = m.Term
	}
}

// receiveVote handles RequestVote. A server votes for at most one candidate in a term, first come first served (§3.4),
// and repeats its answer if that candidate asks again. The candidate need not be in the node's configuration, which may
// be out of date (§4.1).
func (n *Node) receiveVote(in *Input, out *Effects) {
	m := &in.Message
	free := n.vote == (Member{}) && n.leader == (Member{})
	grant := n.vote == m.From || (free && !n.protectsLeader(m) && n.upToDate(m))
	if grant && n.vote != m.From {
		n.vote = m.From
		n.saveHardState(out)
		n.role = Follower // This ends the node's own pre-vote, if it is holding one.
		n.election.votes = 0
		n.election.requestsOwed = 0
		n.election.deadline = n.after(n.election.timeout)
	}
	n.send(VoteReply, m.From, out).Reject = !grant
}

// receiveVoteReply counts a granted vote or pre-vote, if the node is still asking for it. A reply from a server outside
// the configuration adds nothing to the count, because Find returns the empty set.
func (n *Node) receiveVoteReply(in *Input, out *Effects) {
	m := &in.Message
	voter := n.config.Find(m.From)
	asked := (m.Kind == VoteReply && n.role == Candidate) ||
		(m.Kind == PreVoteReply && n.asksForPreVotes() && m.Term == n.term+1)
	if !asked || m.Reject {
		return
	}
	// A candidate whose election has timed out may be collecting pre-votes for the next term (see startPreVote). It
	// counts them apart from its votes, because a pre-vote promises nothing.
	if m.Kind == PreVoteReply && n.role == Candidate {
		n.election.preVotes |= voter
		if n.config.Quorum(n.election.preVotes) {
			n.campaign(false, in, out)
		}
		return
	}
	n.election.votes |= voter
	if n.role == Candidate && n.writes.persisted < n.writes.hardState {
		return // A candidate may lead only once its term is durable, so handlePersisted counts the votes.
	}
	n.countVotes(in, out)
}

// countVotes changes the node's role if a quorum has granted its request: a pre-candidate becomes a candidate, and a
// candidate becomes the leader.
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

// becomeLeader begins the term with a no-op entry, because entries from earlier terms can only be committed along with
// an entry from the leader's own term (§3.6.2, §6.4).
//
// The node's table of term runs (see [termRuns]) has a fixed number of places, and each new term in the log takes a
// place. A series of leaders that each append a no-op but commit nothing could fill the table permanently. So if fewer
// than Settings.Reserve places are free and the oldest run cannot be dropped, the leader defers the no-op, and
// advanceCommit appends it once a quorum has all earlier entries.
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
	// Give up any unfinished heartbeat round of an earlier term, so that the first read starts a new round at once.
	n.heartbeat.confirmed = n.heartbeat.round
}

// resetElectionTimer restarts the timer with a new random timeout of between one and two times
// Settings.ElectionTimeout. The randomness makes it unlikely that two servers campaign at once and split the vote
// (§3.4).
func (n *Node) resetElectionTimer(in *Input, out *Effects) {
	n.election.timeout = n.settings.ElectionTimeout + in.Jitter%n.settings.ElectionTimeout
	n.election.deadline = n.now + Instant(n.election.timeout)
	out.JitterUsed = true
}
