package raft

// transferTo transfers leadership to a voter (§3.10): the leader stops accepting
// proposals, brings the target up to date and sends it TimeoutNow. A transfer is aborted
// after an election timeout, and the time that a slow target needs to store its entries and its vote.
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

func (n *Node) beginTransfer(slot int) {
	n.leadership.transferTarget = n.peers[slot].member
	n.transferDeadline = n.after(n.settings.ElectionTimeout)
	if lag := n.Lag(slot); lag < n.settings.StallTimeout && n.inContact()>>slot&1 != 0 {
		n.transferDeadline += Instant(min(3*lag, n.settings.StallTimeout))
	}
	n.leadership.entriesOwed |= 1 << slot
	n.advanceTransfer(slot)
}

// abortTransfer makes the leader accept proposals again. If TimeoutNow was sent, there
// are no more lease reads in this term: the target may still campaign.
func (n *Node) abortTransfer() {
	n.leadership.transferTarget = Member{}
	n.leadership.timeoutNowOwed = 0
	n.transferDeadline = never
}

// handleTransferTimeout aborts a transfer that has taken too long. A leader with a
// much slower disk or a damaged entry also steps down: the other servers may make progress
// without it.
func (n *Node) handleTransferTimeout(in *Input, out *Effects) {
	n.abortTransfer()
	if n.fitterVoters() != 0 || in.Room.Damaged != 0 {
		n.becomeFollower(n.term, Member{}, in, out)
	}
}

// advanceTransfer schedules TimeoutNow once the transfer target has the whole log.
func (n *Node) advanceTransfer(slot int) {
	p := &n.peers[slot]
	if n.leadership.transferTarget == (Member{}) || p.member != n.leadership.transferTarget || p.match != n.log.last {
		return
	}
	n.leadership.timeoutNowOwed |= 1 << slot
	n.leadership.timeoutNowSent = true
}

// transferToBestVoter starts a transfer to the voter in contact with the highest match
// index, if a set has one.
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

// receiveTimeoutNow campaigns immediately. It skips the pre-vote because the leader asked
// for this election.
func (n *Node) receiveTimeoutNow(in *Input, out *Effects) {
	if !n.acceptLeader(in, out) {
		return
	}
	n.endEarlierLease()
	if n.selfSlot&n.config.allVoters() != 0 && in.Room.Damaged == 0 && n.fitToLead() {
		n.campaign(true, in, out)
	}
}
