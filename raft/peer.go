package raft

// sendMode is how a leader replicates to a peer.
type sendMode uint8

const (
	probing         sendMode = iota // one Append at a time, until one matches
	streaming                       // many Appends in flight (§10.2.1)
	sendingSnapshot                 // the entries that the peer needs are compacted
)

// peer is the leader's record of one other member's progress (§3.5).
type peer struct {
	member         Member
	match          Index   // matchIndex: up to here the peer's log is durable and matches
	next           Index   // nextIndex: the next entry to send
	commitSent     Index   // the commit index last sent
	snapshotOffset uint64  // the offset of the first chunk that is not acknowledged
	lastContact    Instant // when the peer last replied
	sentInRound    uint64  // the heartbeat round during the last Append or chunk

	pace pace

	readRequest uint64 // the number of the peer's latest ReadIndex request
	readRound   uint64 // the heartbeat round that it waits for, or 0

	// The flow control is the same in every mode. It counts messages, whether they carry entries or a snapshot chunk.
	mode       sendMode
	paused     bool   // send no more until a reply arrives, even to a heartbeat
	full       bool   // the peer's log has no room
	oneAtATime bool   // The peer may have dropped data for lack of room, so it gets the least data until it takes some.
	attempt    uint16 // how often the leader has started over with this peer, modulo 2¹⁶

	count         uint8  // of the Appends in flight, which size and last describe, the oldest first
	inflightBytes uint32 // is the data that the leader has sent ahead, and that the peer has not acknowledged yet.
	size          [maxInflight]uint32
	last          [maxInflight]Index
}

// resetPeer clears a slot's progress, for a new term or a new member. The peer counts as
// in contact, so that a new leader has time to reach it.
func (n *Node) resetPeer(slot int) {
	member := n.config.Members[slot]
	if n.config.AllMembers()>>slot&1 == 0 {
		member = n.previousConfig.Members[slot]
	}
	n.peers[slot] = peer{member: member, next: n.log.last + 1, lastContact: n.now}
	n.heartbeat.echoedRound[slot] = 0
	n.heartbeat.echoedStart[slot] = 0
}

// peerSlots is the set of slots that a leader sends to: all other members. It includes
// removed members until their removal is committed, so that they learn of it.
func (n *Node) peerSlots() MemberSet {
	all := n.config.AllMembers()
	if n.config.index > n.commit {
		all |= n.previousConfig.AllMembers() &^ n.previousConfig.Find(n.self)
	}
	return all &^ n.selfSlot
}

// findPeer returns the set that holds only the peer's slot. It is empty if m is not in
// peerSlots, as for an earlier incarnation.
func (n *Node) findPeer(m Member) MemberSet {
	for rest := n.peerSlots(); rest != 0; rest &= rest - 1 {
		if slot := rest.lowest(); n.peers[slot].member == m {
			return 1 << slot
		}
	}
	return 0
}

// match is the match index of a slot. The leader's own is its durable index.
func (n *Node) match(slot int) Index {
	if n.selfSlot>>slot&1 != 0 {
		return n.writes.durable
	}
	return n.peers[slot].match
}

// canSend reports whether another Append may be put in flight.
func (p *peer) canSend(maxBytes uint32) bool {
	return p.count < maxInflight && p.inflightBytes < maxBytes
}

// addInflight notes that entries up to last are in flight.
func (p *peer) addInflight(last Index, bytes uint32) {
	p.last[p.count] = last
	p.size[p.count] = bytes
	p.count++
	p.inflightBytes += bytes
	p.next = last + 1
}

// freeInflight notes that entries up to an index have been acknowledged.
func (p *peer) freeInflight(index Index) {
	done := uint8(0)
	for done < p.count && p.last[done] <= index {
		p.inflightBytes -= p.size[done]
		done++
	}
	p.dropInflight(done)
}

// dropInflight forgets the oldest Appends in flight.
func (p *peer) dropInflight(count uint8) {
	dropOldest(p.size[:p.count], uint32(count))
	dropOldest(p.last[:p.count], uint32(count))
	p.count -= count
}

// probe starts a new attempt at next, with one Append at a time.
func (p *peer) probe(next Index) {
	p.attempt++
	p.mode = probing
	p.paused = false
	p.next = max(next, p.match+1)
	p.inflightBytes = 0
	p.snapshotOffset = 0
	p.dropInflight(p.count)
}

// stream starts a new attempt at next, with many Appends in flight.
func (p *peer) stream(next Index) {
	p.probe(next)
	p.mode = streaming
}

// isCurrentAttempt reports whether a reply belongs to the current attempt.
func (p *peer) isCurrentAttempt(m *Message) bool { return m.Round == uint64(p.attempt) }
