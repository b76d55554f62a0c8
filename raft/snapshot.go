package raft

// pendingCompaction is a compaction that waits for its snapshot to be durable.
type pendingCompaction struct {
	write   uint64 // the number of the write that saves the snapshot, or 0 if no compaction is pending
	through Index  // the last index to discard
}

// incomingSnapshot is the state of a snapshot that the node is receiving. A chunk of another snapshot, or from another
// sender, begins a new transfer.
type incomingSnapshot struct {
	snapshot Snapshot
	from     Member
	offset   uint64 // the number of bytes received so far
	active   bool   // a transfer is in progress
	checking bool   // all bytes have arrived, and the driver has yet to check the digest
	attempt  uint16 // the Message.Round of the latest chunk, which the node echoes when it acknowledges the whole snapshot
}

// takeSnapshot records a snapshot that the application has taken of its state machine (§5.1). The log is compacted only
// once the snapshot is durable, because a crash in between would otherwise lose both the entries and the snapshot.
func (n *Node) takeSnapshot(in *Input, out *Effects) {
	index := in.Snapshot.Index
	term, known := n.log.termAt(index)
	configuration := &n.config
	if configuration.index > index {
		configuration = &n.previousConfig
	}
	if configuration.index > index || configuration.Voters == 0 {
		// A snapshot must include the configuration as of its index. The node keeps only its two newest configurations,
		// and knows none from before it joined, so it refuses a snapshot that is older.
		known = false
	}
	switch pinned := n.snapshotReceivers(in); {
	case !known, index <= n.snapshot.Index, index > min(n.commit, n.writes.durable), in.Index > index:
		n.refuse(SnapshotOutOfRange, out)
		out.Refusal.Index = index
	case n.compaction.write != 0:
		n.refuse(SnapshotPending, out)
	case pinned != 0:
		n.refuse(SnapshotPinned, out)
		out.Refusal.Node = n.peers[pinned.lowest()].member.ID
	default:
		n.snapshot.Index = index
		n.snapshot.Term = term
		n.snapshot.Digest = in.Snapshot.Digest
		n.snapshot.Size = in.Snapshot.Size
		n.snapshot.ConfigurationIndex = configuration.index
		n.snapshot.Configuration = configuration.Configuration
		out.SaveSnapshot = WriteSnapshot
		n.compaction = pendingCompaction{write: n.nextWrite(), through: in.Index}
		n.restartSnapshotSends()
	}
}

// snapshotReceivers returns the peers that are receiving the current snapshot. While there are any, the leader refuses
// to replace that snapshot, because each replacement restarts the transfer, and a slow peer might never catch up. A
// peer that has been silent for an election timeout does not count, and no peer counts once the log is running out of
// room.
func (n *Node) snapshotReceivers(in *Input) MemberSet {
	if n.role != Leader || !n.hasRoom(in, 1, n.settings.MaxMessageBytes) {
		return 0
	}
	set := MemberSet(0)
	for rest := n.peerSlots() & n.inContact(); rest != 0; rest &= rest - 1 {
		if slot := rest.lowest(); n.peers[slot].mode == sendingSnapshot {
			set |= 1 << slot
		}
	}
	return set
}

// restartSnapshotSends restarts all snapshot transfers after the snapshot has changed.
func (n *Node) restartSnapshotSends() {
	for rest := n.peerSlots(); rest != 0 && n.role == Leader; rest &= rest - 1 {
		if p := &n.peers[rest.lowest()]; p.mode == sendingSnapshot {
			p.snapshotOffset = 0
			p.inflightBytes = 0
			p.paused = false
		}
	}
}

// finishCompaction runs the pending compaction once its snapshot is durable.
func (n *Node) finishCompaction(out *Effects) {
	if n.compaction.write == 0 || n.writes.persisted < n.compaction.write {
		return
	}
	through := n.compaction.through
	n.compaction = pendingCompaction{}
	n.compact(through, out)
}

// compact discards the start of the log. The parameter through is the last index to discard, and a durable snapshot
// must cover that index.
func (n *Node) compact(through Index, out *Effects) {
	if term, known := n.log.termAt(through); known && through > n.log.base && out.CompactIndex == 0 {
		out.CompactIndex = through
		out.CompactTerm = term
		n.nextWrite()
		n.log.compact(through)
	}
}

// makeRoom frees space in the log by discarding the entries that the snapshot already covers. If there are no such
// entries, or a compaction is pending, it asks the application for a newer snapshot.
func (n *Node) makeRoom(out *Effects) {
	if n.compaction.write == 0 && n.log.base < n.snapshot.Index {
		n.compact(n.snapshot.Index, out)
		return
	}
	out.WantSnapshot = true
}

// sendSnapshot starts to send the snapshot to a peer that needs compacted entries. The snapshot is of no use if it ends
// before n.log.base, because the leader could not send the entries that follow the snapshot. That can happen when a
// full [termRuns] table has dropped its oldest run. In that case, or if there is no snapshot yet, the leader asks the
// application for a new snapshot instead.
func (n *Node) sendSnapshot(slot int, out *Effects) {
	p := &n.peers[slot]
	bit := MemberSet(1) << slot
	if n.snapshot.Index < n.log.base || n.snapshot.Index == 0 {
		out.WantSnapshot = true
		n.leadership.entriesOwed &^= bit
		n.leadership.commitOwed &^= bit
		return
	}
	p.probe(p.next)
	p.mode = sendingSnapshot
	p.full = false
	n.sendChunk(slot, out)
}

// sendChunk sends the next chunk of the snapshot to the peer in the given slot, unless the leader is waiting for the
// peer to acknowledge earlier chunks.
func (n *Node) sendChunk(slot int, out *Effects) {
	p := &n.peers[slot]
	n.leadership.entriesOwed &^= 1 << slot
	if p.paused {
		return
	}
	p.paused = true
	p.sentInRound = n.heartbeat.round
	m := n.send(SnapshotChunk, p.member, out)
	m.Index = n.snapshot.Index
	m.LogTerm = n.snapshot.Term
	m.Offset = p.nextChunk()
	m.Round = uint64(p.attempt)
	m.Bytes = uint32(min(n.snapshot.Size-m.Offset, uint64(n.settings.ChunkBytes)))
	if n.settings.ChunksInFlight > 1 {
		p.inflightBytes += m.Bytes
		if !p.oneAtATime && p.inflightBytes < n.settings.ChunksInFlight*n.settings.ChunkBytes && p.nextChunk() < n.snapshot.Size {
			p.paused = false
			n.leadership.entriesOwed |= 1 << slot
		}
	}
}

// nextChunk returns the offset of the next snapshot chunk to send, which follows the chunks in flight.
func (p *peer) nextChunk() uint64 { return p.snapshotOffset + uint64(p.inflightBytes) }

// receiveChunk handles InstallSnapshot (§5, Figure 5.3). If the follower already has all the entries that the snapshot
// covers, it does not store the chunk, and instead tells the leader how far its log matches. Installing the snapshot
// would discard the follower's later entries, which the follower may have acknowledged. As an exception, the follower
// does accept a snapshot that covers a damaged entry, and then keeps its later entries.
func (n *Node) receiveChunk(in *Input, out *Effects) {
	m := &in.Message
	if !validChunk(m, &in.Snapshot) || n.contradictsCommitted(m.Index, m.LogTerm) {
		n.stopDiverged(m.Index, m.LogTerm, out)
		return
	}
	if !n.acceptLeader(in, out) {
		return
	}
	if n.alreadyHas(m.Index, m.LogTerm) && !n.snapshotRepairs(in, m.Index) {
		n.learnCommit(m.Index)
		n.incoming = incomingSnapshot{}
		n.acknowledge(m.From, max(m.Index, n.commit), m.Round, out)
		return
	}
	n.storeChunk(m, &in.Snapshot, out)
}

// validChunk reports whether the snapshot s is well formed, and the chunk that m describes lies within that snapshot.
// Only a chunk at the end of the snapshot may be empty.
func validChunk(m *Message, s *Snapshot) bool {
	within := m.Offset <= s.Size && uint64(m.Bytes) <= s.Size-m.Offset && (m.Bytes > 0 || m.Offset == s.Size)
	return within && s.Index == m.Index && s.Term == m.LogTerm && s.ConfigurationIndex <= s.Index && s.Configuration.wellFormed()
}

// contradictsCommitted reports whether a snapshot whose last entry has the given index and term is incompatible with
// the committed log. Either the committed entry at that index has another term, or the snapshot ends beyond the commit
// index with a lower term than the last committed entry.
func (n *Node) contradictsCommitted(index Index, term Term) bool {
	committed, known := n.log.termAt(min(index, n.commit))
	return known && (term < committed || (index <= n.commit && term != committed))
}

// alreadyHas reports whether the node has all the entries that a snapshot covers, given the index and the term of the
// snapshot's last entry.
func (n *Node) alreadyHas(index Index, term Term) bool {
	mine, known := n.log.termAt(index)
	return index <= n.commit || (known && mine == term)
}

// storeChunk stores a chunk if it begins where the received bytes end, and tells the leader which offset the node needs
// next. After the last chunk, it asks the driver to check the snapshot's digest instead.
func (n *Node) storeChunk(m *Message, s *Snapshot, out *Effects) {
	if !n.incoming.continues(m.From, s) {
		n.incoming = incomingSnapshot{snapshot: *s, from: m.From, active: true}
	}
	if n.incoming.checking {
		return
	}
	n.incoming.attempt = uint16(m.Round)
	if m.Offset == n.incoming.offset {
		out.StoreChunk = true
		n.nextWrite()
		n.incoming.offset += uint64(m.Bytes)
		if n.incoming.offset == s.Size {
			n.incoming.checking = true
			out.Check = true
			return
		}
	}
	n.requestChunk(m.From, out)
}

// continues reports whether a chunk belongs to the transfer in progress, given the chunk's sender and its snapshot.
func (i *incomingSnapshot) continues(from Member, s *Snapshot) bool {
	mine := &i.snapshot
	return i.active && i.from == from && mine.Index == s.Index && mine.Term == s.Term &&
		mine.Digest == s.Digest && mine.Size == s.Size
}

// requestChunk asks the leader for the next chunk.
func (n *Node) requestChunk(leader Member, out *Effects) {
	reply := n.send(SnapshotReply, leader, out)
	reply.Index = n.incoming.snapshot.Index
	reply.LogTerm = n.incoming.snapshot.Term
	reply.Offset = n.incoming.offset
}

// handleSnapshotChecked installs a completely received snapshot, or requests it again if its
// digest is wrong.
func (n *Node) handleSnapshotChecked(in *Input, out *Effects) {
	i := &n.incoming
	if !i.checking || i.snapshot.Index != in.Snapshot.Index || i.snapshot.Digest != in.Snapshot.Digest {
		return
	}
	i.checking = false
	switch {
	case !in.Intact:
		i.offset = 0
		n.requestChunk(i.from, out)
		return
	case n.alreadyHas(i.snapshot.Index, i.snapshot.Term):
		// The node accepted the snapshot to replace a damaged entry, or has received the snapshot's entries in Appends
		// during the transfer. Either way, it keeps the entries that follow the snapshot.
		n.learnCommit(i.snapshot.Index)
		n.installSnapshotKeepLog(out)
	default:
		n.installSnapshot(i, out)
	}
	n.incoming = incomingSnapshot{}
}

// installSnapshot replaces the whole log and the configuration with a received snapshot.
func (n *Node) installSnapshot(i *incomingSnapshot, out *Effects) {
	n.writes.truncateAfter(n.commit)
	n.snapshot = i.snapshot
	n.commit = n.snapshot.Index
	n.config = configEntry{n.snapshot.ConfigurationIndex, n.snapshot.Configuration}
	n.previousConfig = n.config
	n.selfSlot = n.config.Find(n.self)
	n.log.reset(n.snapshot.Index, n.snapshot.Term)
	n.uncommitted.reset(n.snapshot.Index)
	n.compaction = pendingCompaction{}
	out.SaveSnapshot = WriteInstall
	n.writes.record(n.nextWrite(), n.snapshot.Index)
	if n.role == Follower && i.from == n.leader {
		n.acknowledge(i.from, n.snapshot.Index, uint64(i.attempt), out)
	}
}

// receiveSnapshotReply continues a snapshot transfer at the offset that the peer requests.
func (n *Node) receiveSnapshotReply(in *Input, out *Effects) {
	m := &in.Message
	bit := n.findPeer(m.From)
	if n.role != Leader || bit == 0 {
		return
	}
	slot := bit.lowest()
	p := &n.peers[slot]
	p.lastContact = n.now
	if p.mode != sendingSnapshot || m.Index != n.snapshot.Index || m.LogTerm != n.snapshot.Term {
		return
	}
	if m.Offset > n.snapshot.Size {
		n.stopDiverged(m.Index, m.LogTerm, out)
		return
	}
	sent := p.nextChunk()
	if p.inflightBytes != 0 && m.Offset > p.snapshotOffset {
		p.oneAtATime = false
	}
	p.inflightBytes = 0
	if m.Offset >= p.snapshotOffset && m.Offset < sent {
		p.inflightBytes = uint32(sent - m.Offset)
	}
	if m.Offset > p.snapshotOffset && sent < n.snapshot.Size {
		p.paused = false
		n.leadership.entriesOwed |= bit
	}
	// If the offset has not advanced, either a chunk was lost or this reply is late. The leader leaves the
	// retransmission to the next heartbeat reply, because answering every late reply with a chunk would multiply
	// duplicates.
	p.snapshotOffset = m.Offset
}
