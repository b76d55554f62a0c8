package raft

// propose appends commands to the leader's log (§3.5). It sends nothing itself, but adds every peer to entriesOwed, the
// set of peers that have yet to be sent entries. At the end of the same step, sendOwed calls sendToPeers, which builds
// the Append messages in sendEntries.
func (n *Node) propose(in *Input, out *Effects) {
	code := OK
	switch {
	case n.role != Leader:
		code = NotLeader
	case n.leadership.transferTarget != (Member{}) || n.leadership.removed:
		code = Transferring
	case in.Count == 0 || in.Count > MaxBatch || in.Bytes > n.settings.MaxMessageBytes:
		code = TooLarge
	case n.uncommitted.count == maxUncommitted || n.uncommitted.bytes()+in.Bytes > n.settings.MaxUncommittedBytes:
		code = TooMuchUncommitted
	case !n.hasRoom(in, in.Count, in.Bytes):
		code = NoRoom
	}
	if code != OK {
		n.refuse(code, out)
		return
	}
	n.append(n.log.last+Index(in.Count), n.term, Command, in.Bytes, out)
	n.leadership.entriesOwed |= n.peerSlots()
}

// refuse records in the effects that the input was refused. The refusal carries the current term, and names the leader
// or, for Transferring, the transfer's target, so that a client knows where to retry. For NoRoom, refuse also tries to
// free space. Inlining would cost 224 bytes of a microcontroller's flash.
//
//go:noinline
func (n *Node) refuse(code Code, out *Effects) {
	out.Refusal = Refusal{Code: code, Node: n.leader.ID, Term: n.term}
	switch code {
	case Transferring:
		out.Refusal.Node = n.leadership.transferTarget.ID
	case ChangePending:
		out.Refusal.Index = n.config.index
	case NoRoom:
		n.makeRoom(out)
	}
}

// hasRoom reports whether the given numbers of entries and bytes fit into the log without using [Settings.Reserve],
// which is kept for no-ops and for leaving joint configurations.
func (n *Node) hasRoom(in *Input, entries, bytes uint32) bool {
	reserve := n.settings.Reserve
	return in.Room.Entries >= reserve && in.Room.Entries-reserve >= entries && in.Room.Bytes >= bytes && n.hasSpareRuns()
}

// hasSpareRuns reports whether the table of term runs (see [termRuns]) has at least Settings.Reserve free places, or
// can make room by dropping its oldest run because that run is committed.
func (n *Node) hasSpareRuns() bool {
	return n.log.count+n.settings.Reserve <= MaxTermRuns || n.log.runEnd(n.log.first[0]) <= n.commit
}

// sendToPeers sends each peer at most one of the messages that the leader still has to send to that peer (see
// [Node.sendOwed]). Short, urgent messages go first, so that they never queue behind entries or snapshot chunks.
func (n *Node) sendToPeers(out *Effects) {
	l := &n.leadership
	owed := l.heartbeatOwed | l.entriesOwed | l.commitOwed | l.readReplyOwed | l.timeoutNowOwed
	for rest := owed; rest != 0; rest &= rest - 1 {
		slot := rest.lowest()
		bit := MemberSet(1) << slot
		if !out.canSendTo(n.peers[slot].member) {
			continue
		}
		switch {
		case l.timeoutNowOwed&bit != 0:
			l.timeoutNowOwed &^= bit
			n.send(TimeoutNow, n.peers[slot].member, out)
		case l.heartbeatOwed&bit != 0:
			l.heartbeatOwed &^= bit
			n.sendHeartbeat(slot, out)
		case l.readReplyOwed&bit != 0:
			l.readReplyOwed &^= bit
			n.sendReadIndexReply(slot, out)
		default:
			n.sendEntries(slot, out)
		}
	}
}

// sendEntries sends a peer an Append with the entries from its nextIndex on (§3.5). If those entries have been
// compacted, it sends a snapshot chunk instead. If there are no entries to send, or flow control holds them back, an
// empty Append can still go out, to find where the peer's log matches or to announce a new commit index. No Append goes
// to a paused peer.
func (n *Node) sendEntries(slot int, out *Effects) {
	p := &n.peers[slot]
	bit := MemberSet(1) << slot
	owed := n.leadership.entriesOwed&bit != 0
	if p.mode == sendingSnapshot {
		n.leadership.commitOwed &^= bit
		n.sendChunk(slot, out)
		return
	}
	prevTerm, known := n.log.termAt(p.next - 1)
	if !known {
		n.sendSnapshot(slot, out)
		return
	}
	n.leadership.entriesOwed &^= bit
	n.leadership.commitOwed &^= bit
	if p.paused {
		return
	}
	probe := p.mode == probing
	entries := owed && p.next <= n.log.last && !p.full && p.canSend(n.settings.MaxInflightBytes)
	if !entries && !probe && p.commitSent >= n.commit {
		return
	}
	m := n.send(Append, p.member, out)
	m.Index = p.next - 1
	m.LogTerm = prevTerm
	m.Last = p.next - 1
	m.Commit = n.commit
	m.Probe = probe
	m.Round = uint64(p.attempt)
	p.commitSent = n.commit
	if entries {
		n.fillAppend(m, slot)
	}
	// While the leader is probing for the index at which the logs match, it waits for the reply to each Append. If the
	// driver has to choose how many entries fit (m.Unmeasured), the leader waits for the driver's EntriesSent input.
	p.paused = probe || m.Unmeasured
	p.sentInRound = n.heartbeat.round
	if !p.paused && p.next <= n.log.last && p.canSend(n.settings.MaxInflightBytes) {
		n.leadership.entriesOwed |= bit
	}
}

// fillAppend chooses the entries for an Append. All the entries are from one term, and only the last entry may be a
// configuration. The follower's node can therefore update its log from the message's fields, without seeing the
// entries.
func (n *Node) fillAppend(m *Message, slot int) {
	p := &n.peers[slot]
	last := min(n.log.runEnd(p.next), m.Index+MaxBatch)
	if n.config.index >= p.next {
		last = min(last, n.config.index)
	}
	if p.oneAtATime {
		last = p.next
	}
	m.EntryTerm, _ = n.log.termAt(p.next)
	fits, bytes, known := n.uncommitted.fit(m.Index, last, n.settings.MaxMessageBytes)
	// The message must fit into MaxMessageBytes, and must not continue past a configuration. The node knows the sizes
	// only of uncommitted entries, and the indexes only of its two newest configurations. If that is not enough, the
	// node marks the message as Unmeasured, and the driver finds out from the storage where the message must end.
	if !known || m.Index < n.previousConfig.index {
		m.Last = last
		m.Unmeasured = true
		return
	}
	m.Last = fits
	m.Bytes = bytes
	m.Configured = fits == n.config.index
	if p.mode == streaming {
		p.addInflight(fits, bytes)
	}
}

// handleEntriesSent records which entries the driver has put into an Append whose length the node had left open (see
// [Message.Unmeasured]), so that the leader can go on to send the following entries.
func (n *Node) handleEntriesSent(in *Input) {
	bit := n.findPeer(in.Peer)
	if n.role != Leader || bit == 0 {
		return
	}
	p := &n.peers[bit.lowest()]
	if p.mode != streaming || in.Index < p.next || in.Index > n.log.last || !p.canSend(n.settings.MaxInflightBytes) {
		return
	}
	p.addInflight(in.Index, in.Bytes)
	p.paused = false
	n.leadership.entriesOwed |= bit
}

// receiveAppend handles AppendEntries (§3.5). The consistency check comes first: the follower accepts the entries only
// if its log has the entry that precedes them, with the same term. By induction, the two logs then agree up to that
// entry. The follower skips the entries that it already has, replaces any that conflict, and appends the rest.
func (n *Node) receiveAppend(in *Input, out *Effects) {
	m := &in.Message
	if !n.acceptLeader(in, out) {
		return
	}
	if m.Last <= n.commit {
		n.answerCommittedAppend(m, out)
		return
	}
	prev := m.Index
	prevTerm := m.LogTerm
	// If this node has compacted the entry that precedes the message's entries, it cannot compare that entry's term.
	// The message then includes the last compacted entry, at n.log.base, so the check uses that entry instead. A
	// compacted entry is committed, so a correct leader has the same term there.
	if prev < n.log.base {
		prev = n.log.base
		prevTerm = n.log.baseTerm
		if m.EntryTerm != prevTerm {
			n.stopDiverged(m.Last, m.EntryTerm, out)
			return
		}
	}
	term, known := n.log.termAt(prev)
	if !known || term != prevTerm {
		n.rejectAppend(m, out)
		return
	}
	agreed := n.lastMatching(prev, m)
	// A leader has all committed entries, so its entries cannot conflict with the committed part of this log.
	if agreed < m.Last && agreed < n.commit {
		n.stopDiverged(agreed+1, m.EntryTerm, out)
		return
	}
	full := agreed < m.Last && !n.appendFrom(agreed+1, in, out)
	if n.role == Stopped {
		return
	}
	if !full {
		agreed = m.Last
	}
	// Beyond the last agreed index, this node's entries have not been compared with the leader's log. They may be left
	// over from a deposed leader, so they must not be committed even if the leader's commit index is higher.
	n.learnCommit(min(m.Commit, agreed))
	if m.Last > m.Index || m.Probe {
		n.acknowledge(m.From, n.intactUpTo(agreed, in), m.Round, out).Full = full
	}
}

// acknowledge replies that the log matches the leader's log up to the given index. The parameter attempt is the Round
// of the leader's message, which the reply echoes. The reply waits until the entries are durable, because the leader
// counts the reply towards a commit. If the follower could still lose the entries in a crash, a committed entry might
// be left on a minority, and a server without the entry could be elected.
func (n *Node) acknowledge(leader Member, index Index, attempt uint64, out *Effects) *Message {
	reply := n.send(AppendReply, leader, out)
	reply.Index = index
	reply.Round = attempt
	reply.After = max(reply.After, n.writes.writeNumberFor(index))
	return reply
}

// answerCommittedAppend handles an Append that ends at or below the node's commit index, such as a delayed duplicate.
// There is nothing to append, so the node only checks that the message agrees with the committed log, and acknowledges
// its commit index if the leader expects a reply.
func (n *Node) answerCommittedAppend(m *Message, out *Effects) {
	if term, known := n.log.termAt(m.Last); known && m.Last > m.Index && term != m.EntryTerm {
		n.stopDiverged(m.Last, m.EntryTerm, out)
		return
	}
	if term, known := n.log.termAt(m.Index); known && term != m.LogTerm {
		n.stopDiverged(m.Index, m.LogTerm, out)
		return
	}
	if m.Last > m.Index || m.Probe {
		n.acknowledge(m.From, n.commit, m.Round, out)
	}
}

// rejectAppend replies that the consistency check failed. The reply names the last entry at which the two logs might
// match, so that the leader can skip back to that entry in lowerNextIndex.
func (n *Node) rejectAppend(m *Message, out *Effects) {
	if m.Index <= n.commit {
		n.stopDiverged(m.Index, m.LogTerm, out)
		return
	}
	reply := n.send(AppendReply, m.From, out)
	reply.Reject = true
	reply.Index = m.Index
	reply.Round = m.Round
	reply.Last, reply.LogTerm = n.log.lastPossibleMatch(m.Index, m.LogTerm)
}

// lastMatching returns the index of the last of the message's entries that the log already holds, or prev if the log
// holds none of them. Comparing terms is enough, because entries with the same index and term are the same entry (Log
// Matching, §3.5).
func (n *Node) lastMatching(prev Index, m *Message) Index {
	if prev == n.log.last || n.log.term[n.log.termRunOf(prev+1)] != m.EntryTerm {
		return prev
	}
	return min(n.log.runEnd(prev+1), m.Last)
}

// appendFrom appends the received entries whose index is at least from, and returns false if they do not fit. If the
// log already has entries at such indexes, they conflict with the leader's entries, and are removed first.
//
// A conflict is the only reason to truncate the log (§3.5), because messages can be delayed or duplicated. In this
// example, each number is the term of an entry:
//
//	index        1 2 3 4
//	follower     1 2 2 2   has acknowledged entry 4
//	late Append    2 2
//
// If the follower cut its log off at the end of the late Append, it would lose entry 4, which the leader may have
// committed on the strength of that acknowledgement.
func (n *Node) appendFrom(from Index, in *Input, out *Effects) bool {
	m := &in.Message
	if m.Configured && !in.Configuration.wellFormed() {
		n.stopDiverged(m.Last, m.EntryTerm, out)
		return false
	}
	n.saveCommit(out)
	if from <= n.log.last {
		n.truncate(from, out)
	}
	if !n.entriesFit(in) {
		n.makeRoom(out)
		return false
	}
	// The kind Command tells the driver to store the message's entries as they are, even if they include a no-op or a
	// configuration.
	n.append(m.Last, m.EntryTerm, Command, m.Bytes, out)
	if m.Configured {
		n.useConfiguration(&in.Configuration, m.Last)
	}
	return true
}

// entriesFit reports whether the follower has room for a message's new entries.
//
// The entries must normally leave half of [Settings.Reserve] free. Otherwise a leader could fill its followers' logs
// and fail before they learn the commit index. No follower could then compact its log, or append the no-op that it
// needs as leader. The follower may use the other half of the reserve, which allows for stores in which the same
// entries take more space than in the leader's store.
func (n *Node) entriesFit(in *Input) bool {
	m := &in.Message
	need := uint64(m.Last - n.log.last)
	// A message with only one new entry may use the whole reserve if that entry is a configuration, or is the first
	// entry of a term, which is a no-op.
	if need > 1 || (!m.Configured && n.log.lastTerm() == m.EntryTerm) {
		need += uint64(n.settings.Reserve / 2)
	}
	return uint64(in.Room.Entries) >= need && in.Room.Bytes >= m.Bytes && n.canAppendTerm(m.EntryTerm)
}

// truncate removes all entries whose index is at least from. If the newest configuration is among the removed
// entries, the node returns to the previous configuration (§4.1).
func (n *Node) truncate(from Index, out *Effects) {
	assert(from > n.commit, "a committed entry was about to be removed")
	n.nextWrite()
	out.Truncate = from
	n.log.truncate(from)
	n.uncommitted.truncate(from)
	n.writes.truncateAfter(from - 1)
	n.rollBackConfiguration(from)
}

// receiveAppendReply updates a peer's matchIndex or, after a rejection, its nextIndex.
func (n *Node) receiveAppendReply(in *Input, out *Effects) {
	m := &in.Message
	bit := n.findPeer(m.From)
	if n.role != Leader || bit == 0 {
		return
	}
	if !m.Reject && m.Index > n.log.last {
		n.stopDiverged(m.Index, m.Term, out)
		return
	}
	slot := bit.lowest()
	p := &n.peers[slot]
	p.lastContact = n.now
	switch {
	case m.Reject:
		n.lowerNextIndex(slot, m)
	default:
		current := p.isCurrentAttempt(m)
		n.advanceMatch(slot, m.Index, current, in, out)
		if current && m.Full && n.role == Leader {
			// The peer's log is full. Send no more entries until the peer reports that it has room.
			p.probe(p.match + 1)
			p.full = true
			p.paused = true
			p.oneAtATime = true
		}
	}
}

// lowerNextIndex handles a failed consistency check by lowering the peer's nextIndex. It ignores a late reply to an
// Append from before the last restart of replication (see [peer.isCurrentAttempt]). Instead of going back one entry at
// a time, both sides skip the entries that cannot match (§3.5, p. 21). In these logs, each number is the term of an
// entry:
//
//	index     1 2 3 4 5 6 7
//	leader    1 1 2 2 5 5 5
//	follower  1 1 3 3 3 4
//
// The follower rejects an Append that follows entry 7, and names its entry 6, of term 4. None of the follower's first
// six entries can have a term above 4, so the leader skips its own entries of term 5, and tries entry 4, of term 2. Now
// the follower skips its entries of term 3, and names entry 2, where the logs match. That takes two rejections instead
// of five.
func (n *Node) lowerNextIndex(slot int, m *Message) {
	p := &n.peers[slot]
	if p.mode == sendingSnapshot || m.Index <= p.match || !p.isCurrentAttempt(m) {
		return
	}
	next := min(m.Index, m.Last+1)
	if m.Last >= n.log.base {
		at, _ := n.log.lastPossibleMatch(m.Last, m.LogTerm)
		next = min(next, at+1)
	}
	p.probe(max(next, 1))
	n.leadership.entriesOwed |= 1 << slot
}

// advanceMatch records that a peer's durable log matches the leader's log up to the given index, which may commit
// entries or let a leadership transfer proceed. The parameter current is true if the index came in an AppendReply that
// is not outdated (see [peer.isCurrentAttempt]). Only then does advanceMatch switch the peer to streaming, because an
// outdated reply does not show that the leader's latest messages get through.
func (n *Node) advanceMatch(slot int, index Index, current bool, in *Input, out *Effects) {
	p := &n.peers[slot]
	bit := MemberSet(1) << slot
	advanced := index > p.match
	p.full = p.full && !advanced
	p.oneAtATime = p.oneAtATime && !advanced
	p.match = max(p.match, index)
	p.next = max(p.next, index+1)
	switch {
	case current && p.mode != streaming:
		p.stream(p.match + 1)
	case !advanced:
		return
	case p.mode == streaming:
		p.freeInflight(index)
	}
	if p.next <= n.log.last {
		n.leadership.entriesOwed |= bit
	}
	if p.commitSent < n.commit {
		n.leadership.commitOwed |= bit
	}
	n.advanceCommit(in, out)
	n.advanceTransfer(slot)
}
