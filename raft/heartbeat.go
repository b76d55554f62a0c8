package raft

// heartbeat holds a leader's heartbeat rounds. In a round, the leader sends a Heartbeat to every peer, and each peer
// echoes the round's number in its reply. A round is confirmed once a quorum has echoed it, which proves that no newer
// leader had been elected when the round began. Linearizable reads and leases rely on that proof (§6.4).
type heartbeat struct {
	deadline   Instant // when to start the next round
	round      uint64  // the number of the latest round
	roundStart Instant // when the latest round began
	confirmed  uint64  // the number of the latest confirmed round

	// For each peer's slot, echoedRound is the latest round that the peer has echoed in this term. echoedStart is the
	// start time of the latest round in which the peer has also promised not to vote while the leader's lease lasts. The
	// leader's own slot is set to the current round and the current time just before the arrays are used. These fields
	// are not in the type peer, because quorumValue takes an array.
	echoedRound [MaxMembers]uint64
	echoedStart [MaxMembers]uint64
}

// handleHeartbeatTimeout does the leader's periodic work, and starts a round of heartbeats.
//
// A leader that has not heard from a quorum for an election timeout steps down, so that its clients try another server
// (CheckQuorum, §6.2), and so does a leader that is in the way of a fit voter (see [Node.blocksFitVoter]). A leader
// transfers leadership if its disk has stalled or is much slower than a voter's disk (see [Node.fitterVoters]), or if a
// whole heartbeat interval was not enough to repair a damaged entry. The leader also retries what may have been lost or
// postponed: the next phase of a membership change, the request for a damaged entry, and TimeoutNow.
func (n *Node) handleHeartbeatTimeout(in *Input, out *Effects) {
	n.heartbeat.deadline = n.after(n.settings.Heartbeat)
	if !n.config.Quorum(n.inContact()) || n.blocksFitVoter() {
		n.becomeFollower(n.term, Member{}, in, out)
		return
	}
	if n.toleratesSlowness() {
		n.measurePeers()
	}
	damaged := in.Room.Damaged != 0
	if damaged && n.leadership.fetching {
		n.transferToBestVoter(n.config.Voters)
	} else if fitter := n.fitterVoters(); fitter != 0 {
		n.transferToBestVoter(fitter)
	}
	n.leadership.fetching = damaged
	if n.commit >= n.leadership.termStart {
		n.configurationCommitted(out)
	}
	n.fetchDamaged(in, out)
	if target := n.findPeer(n.leadership.transferTarget); target != 0 {
		n.advanceTransfer(target.lowest())
	}
	n.beginRound()
}

// inContact returns the leader itself and the peers from which it has heard within the last election timeout.
func (n *Node) inContact() MemberSet {
	set := n.selfSlot
	for rest := n.peerSlots(); rest != 0; rest &= rest - 1 {
		if slot := rest.lowest(); n.since(n.peers[slot].lastContact) < n.settings.ElectionTimeout {
			set |= 1 << slot
		}
	}
	return set
}

// beginRound starts a round of heartbeats. If the leader is the only voter, the round is confirmed at once.
func (n *Node) beginRound() {
	n.heartbeat.round++
	n.heartbeat.roundStart = n.now
	n.leadership.heartbeatOwed = n.peerSlots()
	n.leadership.readWaiting = false
	n.confirmRounds()
}

// sendHeartbeat sends a Heartbeat of the current round to the peer in the given slot. A heartbeat has no consistency
// check, so its commit index is capped at the peer's match index. In these logs, each number is the term of an entry:
//
//	index     1 2 3
//	leader    1 1 3   commit index 3
//	follower  1 1 2   match index 2
//
// If the heartbeat carried the commit index 3, the follower would apply its own entry 3, which was never committed.
func (n *Node) sendHeartbeat(slot int, out *Effects) {
	p := &n.peers[slot]
	m := n.send(Heartbeat, p.member, out)
	m.Round = n.heartbeat.round
	m.Stamp = n.heartbeat.roundStart
	m.Commit = min(n.commit, p.match)
	if n.settings.LeaseReads {
		m.Offset = uint64(n.settings.stickiness())
	}
	p.commitSent = max(p.commitSent, m.Commit)
}

// receiveHeartbeat restarts the election timer and echoes the leader's round. The reply also describes the end of the
// follower's log, so that the leader can detect lost entries and lost acknowledgements.
func (n *Node) receiveHeartbeat(in *Input, out *Effects) {
	m := &in.Message
	// The leader caps a heartbeat's commit index at the last entry that this node has acknowledged. If the log ends
	// before that index, the node has lost entries.
	if m.Commit > n.log.last {
		n.stopDiverged(m.Commit, m.Term, out)
		return
	}
	if !n.acceptLeader(in, out) {
		return
	}
	n.election.leaderHasLeases = m.Offset != 0 && !n.settings.LeaseReads
	n.learnCommit(m.Commit)
	// If the reply to a ReadIndex request is overdue, the request or the reply may be lost, so ask again.
	if n.reads.inFlight && n.since(n.reads.requestedAt) >= n.settings.Heartbeat {
		n.reads.requestOwed = true
	}
	reply := n.send(HeartbeatReply, m.From, out)
	reply.Round = m.Round
	reply.Stamp = m.Stamp
	reply.Reject = m.Offset > uint64(n.settings.stickiness()) // This node might vote before the leader's lease ends.
	reply.Index = n.intactUpTo(n.writes.durable, in)
	reply.Last = n.log.last
	reply.LogTerm = n.log.lastTerm()
	reply.Full = n.logFull
	if reply.Full {
		n.makeRoom(out)
	}
	n.fetchDamaged(in, out)
}

// receiveHeartbeatReply records that a peer has echoed a heartbeat round, and retransmits what the peer is missing.
func (n *Node) receiveHeartbeatReply(in *Input, out *Effects) {
	m := &in.Message
	bit := n.findPeer(m.From)
	if n.role != Leader || bit == 0 {
		return
	}
	// If the peer's last entry is from this leader's term, the peer's whole log is a prefix of the leader's log (Log
	// Matching, §3.5).
	isPrefix := m.LogTerm == n.term
	if m.Round > n.heartbeat.round || m.Stamp > n.heartbeat.roundStart || (isPrefix && max(m.Index, m.Last) > n.log.last) {
		n.stopDiverged(m.Last, m.Term, out)
		return
	}
	slot := bit.lowest()
	p := &n.peers[slot]
	p.lastContact = n.now
	if !m.Reject {
		n.heartbeat.echoedStart[slot] = max(n.heartbeat.echoedStart[slot], uint64(m.Stamp))
	}
	n.heartbeat.echoedRound[slot] = max(n.heartbeat.echoedRound[slot], m.Round)
	p.full = p.full && m.Full
	n.confirmRounds()
	n.confirmReadRequests()
	n.stepDownIfRemoved(in, out)
	if n.role != Leader {
		return
	}
	if isPrefix {
		n.advanceMatch(slot, m.Index, false, in, out)
	}
	// The reply can reveal a loss only if its heartbeat was sent after the last Append or snapshot chunk, and did not
	// overtake that message on the way. The transport reports such overtaking in m.Probe.
	if m.Round > p.sentInRound && !m.Probe {
		n.retransmit(slot, m.Last, isPrefix)
	}
}

// retransmit recovers from lost messages. There is no retransmission timer: the peer has answered a heartbeat that was
// sent after the leader's last Append or chunk, so whatever the peer still lacks is presumed lost. The parameter last
// is the index of the peer's last entry, and isPrefix says whether the peer's log is known to be a prefix of the
// leader's log.
//
// If isPrefix is true, only the entries after the peer's last entry are sent again. Any earlier entries that are
// unacknowledged have arrived, and are waiting for the peer's disk.
func (n *Node) retransmit(slot int, last Index, isPrefix bool) {
	p := &n.peers[slot]
	switch {
	case p.full && p.mode != sendingSnapshot:
		return // The peer would only drop the entries again.
	case isPrefix && p.mode != sendingSnapshot:
		if p.mode == probing || last+1 < p.next || p.paused {
			p.stream(last + 1)
		}
	case p.mode != streaming:
		// The probing Append or the snapshot chunks were lost. The peer may have dropped the chunks for lack of space,
		// and would then drop several chunks again, so the leader now sends one chunk at a time.
		p.oneAtATime = p.oneAtATime || p.inflightBytes != 0
		p.paused = false
		p.inflightBytes = 0
	case p.match < n.log.last:
		// The peer's log ends in an earlier term, so the leader has to find out where the two logs match.
		p.probe(min(p.next, last+1))
	}
	if p.next <= n.log.last || p.mode != streaming {
		n.leadership.entriesOwed |= 1 << slot
	}
	if p.commitSent < n.commit {
		n.leadership.commitOwed |= 1 << slot
	}
}

// confirmRounds updates the latest round that a quorum of the current configuration has echoed (§6.4). If that
// completes the round in flight, and reads are waiting for another round, the next round begins at once.
func (n *Node) confirmRounds() {
	if n.selfSlot != 0 {
		n.heartbeat.echoedRound[n.selfSlot.lowest()] = n.heartbeat.round
	}
	n.heartbeat.confirmed = max(n.heartbeat.confirmed, n.config.quorumValue(&n.heartbeat.echoedRound))
	if n.leadership.readWaiting && n.heartbeat.confirmed == n.heartbeat.round {
		n.beginRound()
	}
}

// leaseEnd returns the end of the leader's read lease (§6.4.1), or 0 if no quorum has granted a lease in this term.
// Until that time, no other leader can be elected, except through a leadership transfer. That is because a follower
// that echoes a round promises not to vote for a while after it received the heartbeat.
//
// The lease is counted from the start of the round, and not from the arrival of the replies. A reply may have been
// delayed for any length of time, so the leader only knows that the promise was made after the round began.
func (n *Node) leaseEnd() Instant {
	if n.selfSlot != 0 {
		n.heartbeat.echoedStart[n.selfSlot.lowest()] = uint64(n.now)
	}
	start := n.config.quorumValue(&n.heartbeat.echoedStart)
	if start == 0 {
		return 0
	}
	return Instant(start) + Instant(n.settings.lease())
}
