package raft

// advanceCommit commits the highest index that is durable on a quorum, provided that the entry at that index is from
// the leader's own term. All earlier entries are committed along with that entry.
//
// An entry from an earlier term is never committed by counting its replicas (§3.6.2, Figure 3.7). In these logs, each
// number is the term of an entry:
//
//	index  1 2 3
//	S1     1 2 4   leads term 4, and has just copied entry 2 to S3
//	S2     1 2
//	S3     1 2
//	S4     1
//	S5     1 3     led term 3, and crashed before it replicated anything
//
// Entry 2 of S1 is on a majority. But if S1 crashes now, S5 can win the votes of S2, S3 and S4, because its last term
// is later than theirs, and will then overwrite that entry. Once entry 3 is on a majority too, S5 can no longer win,
// and both entries are safe.
func (n *Node) advanceCommit(in *Input, out *Effects) {
	var durable [MaxMembers]uint64
	for rest := n.config.allVoters(); rest != 0; rest &= rest - 1 {
		slot := rest.lowest()
		durable[slot] = uint64(n.match(slot))
	}
	if n.selfSlot != 0 {
		durable[n.selfSlot.lowest()] = uint64(n.intactUpTo(n.writes.durable, in))
	}
	highest := Index(n.config.quorumValue(&durable))
	// If becomeLeader has deferred the no-op that begins the term, append the no-op as soon as a quorum has all earlier
	// entries.
	if n.log.last < n.leadership.termStart && highest == n.log.last {
		n.append(n.leadership.termStart, n.term, NoOp, 0, out)
		n.leadership.entriesOwed |= n.peerSlots()
	}
	if highest <= n.commit {
		return
	}
	if term, known := n.log.termAt(highest); !known || term != n.term {
		return
	}
	// Choose the peers to notify before learnCommit raises the commit index, because peerSlots no longer includes a
	// removed member once its removal is committed.
	n.leadership.commitOwed |= n.peerSlots()
	n.learnCommit(highest)
	n.configurationCommitted(out)
}

// learnCommit raises the commit index to index. It ignores a lower index, which a delayed message or a new leader may
// report.
func (n *Node) learnCommit(index Index) {
	if index > n.commit {
		n.commit = index
		n.uncommitted.release(index)
	}
}
