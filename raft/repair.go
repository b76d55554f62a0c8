package raft

// A damaged entry is one whose data the storage has lost, while its index and term are
// still known. Any peer with the same index and term has the same entry (Log Matching,
// §3.5), so repair works in every term and role.

// fetchDamaged asks a random member for the first damaged entry. It runs at every
// heartbeat and election timeout, so it retries until the entry is repaired.
func (n *Node) fetchDamaged(in *Input, out *Effects) {
	if in.Room.Damaged != 0 && in.Room.Damaged <= n.snapshot.Index && n.compaction.write == 0 {
		n.compact(n.snapshot.Index, out) // the snapshot covers the entry
		return
	}
	others := n.config.AllMembers() &^ n.selfSlot
	term, known := n.log.termAt(in.Room.Damaged)
	if in.Room.Damaged <= n.log.base || !known || others == 0 || int(out.Count) == len(out.Messages) {
		return
	}
	for skip := uint64(in.Jitter) % uint64(others.count()); skip > 0; skip-- {
		others &= others - 1
	}
	out.JitterUsed = true
	m := n.send(FetchEntry, n.config.Members[others.lowest()], out)
	m.Index = in.Room.Damaged
	m.LogTerm = term
}

// intactUpTo caps index at the last entry that the node can vouch for: the one before the
// first damaged entry, or the commit index. Later entries may be damaged too, and this
// may be the last copy of an uncommitted one.
func (n *Node) intactUpTo(index Index, in *Input) Index {
	if damaged := in.Room.Damaged; damaged != 0 {
		return min(index, max(n.commit, damaged-1))
	}
	return index
}

// receiveFetch sends the requested entry if the log has it. If it is compacted, a leader
// sends its snapshot instead, unless the peer is about to take its own. Other nodes reply
// that the entry is compacted, and therefore committed.
func (n *Node) receiveFetch(in *Input, out *Effects) {
	m := &in.Message
	if m.Index <= n.log.base {
		switch bit := n.findPeer(m.From); {
		case n.role != Leader:
			reply := n.send(FetchEntryReply, m.From, out)
			reply.Reject = true
			reply.Index = m.Index
		case bit != 0 && !m.Probe && n.peers[bit.lowest()].mode != sendingSnapshot:
			n.sendSnapshot(bit.lowest(), out)
		}
		return
	}
	if term, known := n.log.termAt(m.Index); known && term == m.LogTerm {
		reply := n.send(FetchEntryReply, m.From, out)
		reply.Index = m.Index
		reply.LogTerm = m.LogTerm
	}
}

// receiveFetchReply repairs the entry if it is still the first damaged one.
//
// If the peer has compacted the entry, the node campaigns despite the damage: only a
// leader sends snapshots, and if this log is the longest, no other server can win. It
// transfers leadership once a peer has caught up (§3.10), and then receives the snapshot.
func (n *Node) receiveFetchReply(in *Input, out *Effects) {
	m := &in.Message
	term, known := n.log.termAt(m.Index)
	switch {
	case m.Index != in.Room.Damaged:
	case m.Reject:
		if n.role != Leader && !n.protectsLeader(m) && n.mayCampaign() && n.fitToLead() {
			n.startPreVote(in, out)
		}
	case m.Index > n.log.base && known && term == m.LogTerm:
		out.Repair = true
		n.nextWrite()
	}
}

// snapshotRepairs reports whether a snapshot at an index would replace a damaged entry.
func (n *Node) snapshotRepairs(in *Input, index Index) bool {
	return in.Room.Damaged > n.log.base && in.Room.Damaged <= index && index > n.snapshot.Index
}

// installSnapshotKeepLog saves a received snapshot whose last entry is already in the log. Later
// entries are kept, because they may have been acknowledged. The log is compacted once
// the snapshot is durable.
func (n *Node) installSnapshotKeepLog(out *Effects) {
	s := &n.incoming.snapshot
	if _, known := n.log.termAt(s.Index); known && s.Index > n.snapshot.Index && n.compaction.write == 0 {
		n.snapshot = *s
		out.SaveSnapshot = WriteInstallKeepLog
		n.compaction = pendingCompaction{write: n.nextWrite(), through: s.Index}
	}
}
