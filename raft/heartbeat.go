package raft

// heartbeat holds a leader's heartbeat rounds. A round is one Heartbeat to every peer. It
// is confirmed once a quorum has echoed it; reads and leases rely on that (§6.4).
type heartbeat struct {
	deadline   Instant // when to start the next round
	round      uint64  // the number of the latest round
	roundStart Instant
	confirmed  uint64 // the latest confirmed round

	// The latest round that each slot has echoed in this term, and the latest start time
	// that counts for a lease. They are not in peer because quorumValue takes arrays.
	echoedRound [MaxMembers]uint64
	echoedStart [MaxMembers]uint64
}

// handleHeartbeatTimeout checks that the node should remain leader, and starts a round of
// heartbeats. A leader that has not heard from a quorum for an election timeout steps
// down (CheckQuorum, §6.2). It transfers leadership if a voter has a much faster disk, or if it
// failed to fetch a damaged entry in the last round.
func (n *Node) handleHeartbeatTimeout(in *Input, out *Effects) {
	n.heartbeat.deadline = n.after(n.settings.Heartbeat)
	if !n.config.Quorum(n.inContact()) {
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

// inContact is the set of slots heard from within an election timeout.
func (n *Node) inContact() MemberSet {
	set := n.selfSlot
	for rest := n.peerSlots(); rest != 0; rest &= rest - 1 {
		if slot := rest.lowest(); n.since(n.peers[slot].lastContact) < n.settings.ElectionTimeout {
			set |= 1 << slot
		}
	}
	return set
}

// beginRound starts a round of heartbeats. Peers echo its number and start time, which
// proves that the node was still their leader at that time (§6.4).
func (n *Node) beginRound() {
	n.heartbeat.round++
	n.heartbeat.roundStart = n.now
	n.leadership.heartbeatOwed = n.peerSlots()
	n.leadership.readWaiting = false
	n.confirmRounds()
}

// sendHeartbeat sends the current round to a peer. The commit index is capped at the
// peer's match index, because a heartbeat has no consistency check.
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

// receiveHeartbeat echoes the leader's round.
func (n *Node) receiveHeartbeat(in *Input, out *Effects) {
	m := &in.Message
	if m.Commit > n.log.last {
		n.stopDiverged(m.Commit, m.Term, out)
		return
	}
	if !n.acceptLeader(in, out) {
		return
	}
	n.election.leaderHasLeases = m.Offset != 0 && !n.settings.LeaseReads
	n.learnCommit(m.Commit)
	// Repeat a ReadIndex request whose reply is overdue.
	if n.reads.inFlight && n.since(n.reads.requestedAt) >= n.settings.Heartbeat {
		n.reads.requestOwed = true
	}
	reply := n.send(HeartbeatReply, m.From, out)
	reply.Round = m.Round
	reply.Stamp = m.Stamp
	reply.Reject = m.Offset > uint64(n.settings.stickiness()) // this node could vote before the lease ends
	reply.Index = n.intactUpTo(n.writes.durable, in)
	reply.Last = n.log.last
	reply.LogTerm = n.log.lastTerm()
	reply.Full = n.logFull
	if reply.Full {
		n.makeRoom(out)
	}
	n.fetchDamaged(in, out)
}

// receiveHeartbeatReply records that a peer acknowledged a round, and retransmits what
// the peer is missing.
func (n *Node) receiveHeartbeatReply(in *Input, out *Effects) {
	m := &in.Message
	bit := n.findPeer(m.From)
	if n.role != Leader || bit == 0 {
		return
	}
	isPrefix := m.LogTerm == n.term // then the peer's log is a prefix of the leader's (§3.5, Log Matching)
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
	if m.Round > p.sentInRound && !m.Probe {
		n.retransmit(slot, m.Last, isPrefix)
	}
}

// retransmit handles message loss: the peer has answered a heartbeat that was sent after
// entries which it does not have. If its log is a prefix of the leader's, it only needs
// the entries after last. Unacknowledged entries up to last are waiting for its disk.
func (n *Node) retransmit(slot int, last Index, isPrefix bool) {
	p := &n.peers[slot]
	switch {
	case p.full && p.mode != sendingSnapshot:
		return
	case isPrefix && p.mode != sendingSnapshot:
		if p.mode == probing || last+1 < p.next || p.paused {
			p.stream(last + 1)
		}
	case p.mode != streaming:
		p.oneAtATime = p.oneAtATime || p.inflightBytes != 0 // a peer without space would drop all chunks again
		p.paused = false
		p.inflightBytes = 0
	case p.match < n.log.last:
		p.probe(min(p.next, last+1))
	}
	if p.next <= n.log.last || p.mode != streaming {
		n.leadership.entriesOwed |= 1 << slot
	}
	if p.commitSent < n.commit {
		n.leadership.commitOwed |= 1 << slot
	}
}

// confirmRounds computes the highest round that a quorum of the current configuration has
// echoed (§6.4).
func (n *Node) confirmRounds() {
	if n.selfSlot != 0 {
		n.heartbeat.echoedRound[n.selfSlot.lowest()] = n.heartbeat.round
	}
	n.heartbeat.confirmed = max(n.heartbeat.confirmed, n.config.quorumValue(&n.heartbeat.echoedRound))
	if n.leadership.readWaiting && n.heartbeat.confirmed == n.heartbeat.round {
		n.beginRound()
	}
}

// leaseEnd returns the time before which no other leader can be elected (§6.4.1). By
// echoing a round, a quorum of the current configuration promised not to vote for a while
// after the round's start. It is 0 until a round of this term is confirmed.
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
