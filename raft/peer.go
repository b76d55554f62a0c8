package raft

// sendMode is how a leader replicates to a peer.
type sendMode uint8

const (
	probing         sendMode = iota // the leader sends one Append at a time, to find where the logs match
	streaming                       // the logs match, so the leader sends Appends without waiting for replies (§10.2.2)
	sendingSnapshot                 // the leader sends its snapshot, because the entries that the peer needs are compacted
)

// peer is the leader's record of one other member's progress (§3.5).
type peer struct {
	member         Member
	match          Index   // matchIndex: up to here, the peer's log is durable and matches the leader's
	next           Index   // nextIndex: the next entry to send
	commitSent     Index   // the highest commit index that the leader has sent to the peer
	snapshotOffset uint64  // the offset of the first snapshot chunk that the peer has not acknowledged
	lastContact    Instant // when the peer last replied, or when this record was created if it has not replied yet
	sentInRound    uint64  // the heartbeat round during which the last Append or snapshot chunk was sent

	pace pace

	readRequest uint64 // the number of the peer's latest ReadIndex request
	readRound   uint64 // the heartbeat round that a quorum must echo before readRequest is answered, or 0 if none

	// These fields decide what the leader may send next.
	mode       sendMode
	paused     bool   // send no Appends or chunks until the peer replies, or the driver reports EntriesSent
	full       bool   // the peer has reported that its log has no room
	oneAtATime bool   // the peer may have dropped data for lack of room, so send single entries or chunks until it stores some
	attempt    uint16 // counts the restarts of replication to this peer, modulo 2¹⁶, so that late replies can be recognized

	// These fields track unacknowledged data, for flow control. While the leader streams, size and last are a queue of
	// the Appends in flight. Snapshot chunks are not in that queue: they count only towards inflightBytes, and only if
	// Settings.ChunksInFlight is above 1.
	count         uint8               // the number of Appends in flight
	inflightBytes uint32              // the total size of the entries or chunks in flight
	size          [maxInflight]uint32 // the size of each Append's entries, oldest Append first
	last          [maxInflight]Index  // the index of each Append's last entry
}

// resetPeer clears the progress of the member in the given slot, for a new term or a new member. The peer starts out as
// being in contact, so that a new leader has an election timeout to reach it before the leader steps down for lack of a
// quorum (§6.2).
func (n *Node) resetPeer(slot int) {
	member := n.config.Members[slot]
	if n.config.AllMembers()>>slot&1 == 0 {
		member = n.previousConfig.Members[slot] // The member is being removed.
	}
	n.peers[slot] = peer{member: member, next: n.log.last + 1, lastContact: n.now}
	n.heartbeat.echoedRound[slot] = 0
	n.heartbeat.echoedStart[slot] = 0
}

// peerSlots returns the slots to which a leader sends messages: those of all other members. Removed members are
// included until their removal is committed, so that they learn of the removal.
func (n *Node) peerSlots() MemberSet {
	all := n.config.AllMembers()
	if n.config.index > n.commit {
		all |= n.previousConfig.AllMembers() &^ n.previousConfig.Find(n.self)
	}
	return all &^ n.selfSlot
}

// findPeer returns the set that holds only the slot of m. The set is empty if m is not one of the leader's peers, for
// example because m is an earlier incarnation of a member.
func (n *Node) findPeer(m Member) MemberSet {
	for rest := n.peerSlots(); rest != 0; rest &= rest - 1 {
		if slot := rest.lowest(); n.peers[slot].member == m {
			return 1 << slot
		}
	}
	return 0
}

// match returns the match index of the member in the given slot. For the leader itself, that is the end of its durable
// log.
func (n *Node) match(slot int) Index {
	if n.selfSlot>>slot&1 != 0 {
		return n.writes.durable
	}
	return n.peers[slot].match
}

// canSend reports whether flow control allows another Append to this peer.
func (p *peer) canSend(maxBytes uint32) bool {
	return p.count < maxInflight && p.inflightBytes < maxBytes
}

// addInflight records an Append that ends at the index last, and advances nextIndex without waiting for the reply.
func (p *peer) addInflight(last Index, bytes uint32) {
	p.last[p.count] = last
	p.size[p.count] = bytes
	p.count++
	p.inflightBytes += bytes
	p.next = last + 1
}

// freeInflight removes the Appends that the peer has acknowledged, which are those that end at or before the given
// index.
func (p *peer) freeInflight(index Index) {
	done := uint8(0)
	for done < p.count && p.last[done] <= index {
		p.inflightBytes -= p.size[done]
		done++
	}
	p.dropInflight(done)
}

// dropInflight removes the oldest count Appends from the queue of Appends in flight.
func (p *peer) dropInflight(count uint8) {
	dropOldest(p.size[:p.count], uint32(count))
	dropOldest(p.last[:p.count], uint32(count))
	p.count -= count
}

// probe restarts replication to the peer at the given index, as a new attempt in which the leader sends one Append at a
// time. Whatever was in flight is presumed lost.
func (p *peer) probe(next Index) {
	p.attempt++
	p.mode = probing
	p.paused = false
	p.next = max(next, p.match+1)
	p.inflightBytes = 0
	p.snapshotOffset = 0
	p.dropInflight(p.count)
}

// stream restarts replication to the peer at the given index, as a new attempt in which the leader sends Appends without
// waiting for replies.
func (p *peer) stream(next Index) {
	p.probe(next)
	p.mode = streaming
}

// isCurrentAttempt reports whether the reply m answers a message that was sent since replication to the peer was last
// restarted. Each restart is called an attempt. If a reply to an earlier attempt could start a new attempt, duplicated
// replies would make the leader start over faster than any attempt can finish.
func (p *peer) isCurrentAttempt(m *Message) bool { return m.Round == uint64(p.attempt) }
