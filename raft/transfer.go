package raft

// transferTo starts to transfer leadership to a voter (§3.10). The leader stops accepting proposals, brings the
// target's log up to date, and sends TimeoutNow, which makes the target start an election. If in.Peer is the zero
// Member, the leader aborts the transfer in progress instead.
func (n *Node) transferTo(in *Input, out *Effects) {
	l := &n.leadership
	bit := n.config.Find(in.Peer)
	switch {
	case n.role != Leader:
		n.refuse(NotLeader, out)
	case in.Peer == Member{}:
		n.abortTransfer()
	case l.transferTarget != (Member{}) && l.transferTarget != in.Peer:
		n.refuse(Transferring, out)
	case bit&n.config.Voters == 0 || bit == n.selfSlot:
		out.Refusal = Refusal{Code: NotVoter, Node: in.Peer.ID, Term: n.term}
	case l.transferTarget == Member{}:
		n.beginTransfer(bit.lowest())
	}
}

// beginTransfer starts a transfer to the peer in the given slot. The transfer is aborted after an election timeout, so
// that a dead target cannot block proposals for ever. A target that is slow but in contact gets extra time to store its
// entries and its vote.
func (n *Node) beginTransfer(slot int) {
	n.leadership.transferTarget = n.peers[slot].member
	n.transferDeadline = n.after(n.settings.ElectionTimeout)
	if lag := n.Lag(slot); lag < n.settings.StallTimeout && n.inContact()>>slot&1 != 0 {
		n.transferDeadline += Instant(min(3*lag, n.settings.StallTimeout))
	}
	n.leadership.entriesOwed |= 1 << slot
	n.advanceTransfer(slot)
}

// abortTransfer makes the leader accept proposals again. It leaves timeoutNowSent set, because a TimeoutNow that has
// been sent may still arrive and start an election, so lease reads remain unsafe for the rest of the term.
func (n *Node) abortTransfer() {
	n.leadership.transferTarget = Member{}
	n.leadership.timeoutNowOwed = 0
	n.transferDeadline = never
}

// handleTransferTimeout aborts a transfer that has taken too long. If the leader has a damaged entry, or a disk that
// has stalled or is much slower than another voter's disk, it also steps down, because the other servers may make
// progress without it.
func (n *Node) handleTransferTimeout(in *Input, out *Effects) {
	n.abortTransfer()
	if n.fitterVoters() != 0 || in.Room.Damaged != 0 {
		n.becomeFollower(n.term, Member{}, in, out)
	}
}

// advanceTransfer schedules a TimeoutNow for the peer in the given slot, if that peer is the transfer's target and has
// the whole log. With a shorter log, the target could lose the election.
func (n *Node) advanceTransfer(slot int) {
	p := &n.peers[slot]
	if n.leadership.transferTarget == (Member{}) || p.member != n.leadership.transferTarget || p.match != n.log.last {
		return
	}
	n.leadership.timeoutNowOwed |= 1 << slot
	n.leadership.timeoutNowSent = true
}

// transferToBestVoter starts a transfer to the voter with the highest match index. It considers only the voters that
// are in the given set, and from which the leader has heard within the last election timeout. It does nothing if there
// is no such voter, or if a transfer is already in progress.
func (n *Node) transferToBestVoter(among MemberSet) {
	if n.leadership.transferTarget != (Member{}) {
		return
	}
	best := 0
	found := false
	for rest := among & n.config.Voters & n.inContact() &^ n.selfSlot; rest != 0; rest &= rest - 1 {
		if slot := rest.lowest(); !found || n.peers[slot].match > n.peers[best].match {
			best = slot
			found = true
		}
	}
	if found {
		n.beginTransfer(best)
	}
}

// receiveTimeoutNow starts an election immediately, if the node is a voter, has no damaged entry, and could make
// progress as leader (see [Node.fitToLead]). The node skips the pre-vote, because the leader has asked for this
// election.
func (n *Node) receiveTimeoutNow(in *Input, out *Effects) {
	if !n.acceptLeader(in, out) {
		return
	}
	n.endEarlierLease()
	if n.selfSlot&n.config.allVoters() != 0 && in.Room.Damaged == 0 && n.fitToLead() {
		n.campaign(true, in, out)
	}
}
