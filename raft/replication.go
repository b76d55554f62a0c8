package raft

// propose appends commands to the leader's log (§3.5).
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

// refuse fills in a refusal, with the leader as a hint. For NoRoom it also tries to free
// space. Inlining would cost 224 bytes of a board's flash.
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

// hasRoom reports whether entries fit into the storage and the table of term runs without
// using the reserve, which is for no-ops and for leaving joint configurations.
func (n *Node) hasRoom(in *Input, entries, bytes uint32) bool {
	reserve := n.settings.Reserve
	return in.Room.Entries >= reserve && in.Room.Entries-reserve >= entries && in.Room.Bytes >= bytes && n.hasSpareRuns()
}

// hasSpareRuns reports whether the table of term runs can take a new term without using
// its reserve.
func (n *Node) hasSpareRuns() bool {
	return n.log.count+n.settings.Reserve <= MaxTermRuns || n.log.runEnd(n.log.first[0]) <= n.commit
}

// sendToPeers sends each peer one message that the leader owes it. Short, urgent messages
// go first, so that they never queue behind entries or snapshot chunks.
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

// sendEntries sends a peer its next entries, or a snapshot chunk if they are compacted,
// or else just the commit index.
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
	p.paused = probe || m.Unmeasured
	p.sentInRound = n.heartbeat.round
	if !p.paused && p.next <= n.log.last && p.canSend(n.settings.MaxInflightBytes) {
		n.leadership.entriesOwed |= bit
	}
}

// fillAppend chooses the entries for an Append. They are from one term, and only the last
// may be a configuration, so that the message alone describes them to the follower's
// node.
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

// handleEntriesSent records how much of an Unmeasured Append the driver has sent.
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

// receiveAppend handles AppendEntries: it checks the previous entry, then makes the log
// match the leader's (§3.5). This is the consistency check; a conflict truncates the log.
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
	if prev < n.log.base { // compacted entries are committed, so they match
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
	n.learnCommit(min(m.Commit, agreed))
	if m.Last > m.Index || m.Probe {
		n.acknowledge(m.From, n.intactUpTo(agreed, in), m.Round, out).Full = full
	}
}

// acknowledge replies that the log matches the leader's up to an index. The reply waits
// until those entries are durable.
func (n *Node) acknowledge(leader Member, index Index, attempt uint64, out *Effects) *Message {
	reply := n.send(AppendReply, leader, out)
	reply.Index = index
	reply.Round = attempt
	reply.After = max(reply.After, n.writes.writeNumberFor(index))
	return reply
}

// answerCommittedAppend answers a late Append, whose entries are all committed here.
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

// rejectAppend replies that the consistency check failed, with a hint where the logs
// might match.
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

// lastMatching returns the last of the message's entries that the log already holds, or
// prev if there is none. Equal index and term mean equal entries (§3.5, Log Matching).
func (n *Node) lastMatching(prev Index, m *Message) Index {
	if prev == n.log.last || n.log.term[n.log.termRunOf(prev+1)] != m.EntryTerm {
		return prev
	}
	return min(n.log.runEnd(prev+1), m.Last)
}

// appendFrom appends a message's entries from an index on, and returns false if they do
// not fit. The log is truncated only at a conflict: entries that merely follow a
// message's last one may be newer than the message (§3.5).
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
	n.append(m.Last, m.EntryTerm, Command, m.Bytes, out)
	if m.Configured {
		n.useConfiguration(&in.Configuration, m.Last)
	}
	return true
}

// entriesFit reports whether the follower has room for a message's new entries. Commands
// must leave half of the reserve free. Otherwise a leader could fill its followers' logs
// and fail before they learn the commit index, and none could append a no-op. The other
// half allows for stores in which the same entries take more space than in the leader's.
// A single entry that starts a term is a no-op.
func (n *Node) entriesFit(in *Input) bool {
	m := &in.Message
	need := uint64(m.Last - n.log.last)
	if need > 1 || (!m.Configured && n.log.lastTerm() == m.EntryTerm) {
		need += uint64(n.settings.Reserve / 2)
	}
	return uint64(in.Room.Entries) >= need && in.Room.Bytes >= m.Bytes && n.canAppendTerm(m.EntryTerm)
}

// truncate removes the entries from an index on, and the configuration if it was
// among them (§4.1).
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
			p.probe(p.match + 1)
			p.full = true
			p.paused = true
			p.oneAtATime = true
		}
	}
}

// lowerNextIndex lowers nextIndex to where the peer's log may match, skipping whole conflicting
// terms (§3.5, p. 21). It ignores late replies to earlier attempts.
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

// advanceMatch records that a peer's durable log matches up to an index. Only a reply to
// the current attempt shows that messages get through, and switches to streaming.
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
