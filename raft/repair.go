package raft

// This file repairs damaged entries, which the dissertation does not cover. An entry is damaged if the storage has lost
// its data, while its index and term are still known. Any peer that has an entry with the same index and term has the
// same data (Log Matching, §3.5), so a repair works in every term and role.

// fetchDamaged asks a random other member for a copy of the first damaged entry, if there is such an entry. The request
// is repeated until the entry is repaired, because the node calls fetchDamaged when it receives a heartbeat, and when
// its heartbeat timer or election timer fires.
func (n *Node) fetchDamaged(in *Input, out *Effects) {
	if in.Room.Damaged != 0 && in.Room.Damaged <= n.snapshot.Index && n.compaction.write == 0 {
		n.compact(n.snapshot.Index, out) // The node's own snapshot covers the entry, so the entry is no longer needed.
		return
	}
	others := n.config.AllMembers() &^ n.selfSlot
	term, known := n.log.termAt(in.Room.Damaged)
	if in.Room.Damaged <= n.log.base || !known || others == 0 || int(out.Count) == len(out.Messages) {
		return
	}
	// Choose a random member, by removing a random number of the lowest slots from the set.
	for skip := uint64(in.Jitter) % uint64(others.count()); skip > 0; skip-- {
		others &= others - 1
	}
	out.JitterUsed = true
	m := n.send(FetchEntry, n.config.Members[others.lowest()], out)
	m.Index = in.Room.Damaged
	m.LogTerm = term
}

// intactUpTo lowers the given index, if necessary, to just before the first damaged entry. A follower uses the result
// in its acknowledgements, and a leader uses it as its own match index. A damaged copy must not count towards a commit,
// because the entry might then be committed without being readable on a quorum. The storage reports only the first
// damaged entry, so all later entries are suspect too. The index is never lowered below the commit index, because those
// entries are already committed.
func (n *Node) intactUpTo(index Index, in *Input) Index {
	if damaged := in.Room.Damaged; damaged != 0 {
		return min(index, max(n.commit, damaged-1))
	}
	return index
}

// receiveFetch sends a peer the entry that it asks for, if the log has that entry. If the entry is compacted, a leader
// sends its snapshot instead, unless the peer has set Probe to say that it will take a snapshot itself. Any other node
// only replies that the entry is compacted.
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

// receiveFetchReply repairs the entry in the reply, if that entry is still the first damaged entry.
//
// A rejection means that the peer has compacted the entry. If all other members have compacted it too, the node needs a
// snapshot, which only a leader sends. But if this node has the most up-to-date log, there may be no other server that
// can win an election. So after a rejection, a node that has no live leader campaigns despite the damage. As leader,
// the node brings a peer up to date, transfers leadership to that peer (§3.10), and then receives the peer's snapshot.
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

// snapshotRepairs reports whether a snapshot that ends at the given index covers the first damaged entry, and is newer
// than the node's own snapshot.
func (n *Node) snapshotRepairs(in *Input, index Index) bool {
	return in.Room.Damaged > n.log.base && in.Room.Damaged <= index && index > n.snapshot.Index
}

// installSnapshotKeepLog saves a received snapshot whose last entry is already in the log. Later entries are kept,
// because they may have been acknowledged. The log is compacted once the snapshot is durable. The snapshot is ignored
// if it is not newer than the node's own snapshot, or if a compaction is pending.
func (n *Node) installSnapshotKeepLog(out *Effects) {
	s := &n.incoming.snapshot
	if _, known := n.log.termAt(s.Index); known && s.Index > n.snapshot.Index && n.compaction.write == 0 {
		n.snapshot = *s
		out.SaveSnapshot = WriteInstallKeepLog
		n.compaction = pendingCompaction{write: n.nextWrite(), through: s.Index}
	}
}
