package raft

// ReadMode is how fresh a read must be.
type ReadMode uint8

// The modes of reads.
const (
	// Linearizable: the read sees everything acknowledged before it began. The leader
	// confirms its leadership with a round of heartbeats that starts after the read
	// arrived (§6.4, ReadIndex). A follower asks the leader to do so.
	Linearizable ReadMode = iota
	// Lease: linearizable without the round, provided that no clock in the cluster drifts
	// by more than Settings.MaxClockErrorPPM (§6.4.1), and the rules of [Settings.LeaseReads] are kept.
	Lease
	// Stale: whatever this node has applied.
	Stale
)

// ReadPoint is the condition that one read waits for. It is valid only for the node that
// returned it, until that is started again. The caller may drop it at any time: the node keeps no state per read.
type ReadPoint struct {
	Mode ReadMode
	// Asked: a follower has asked, or will ask, the leader.
	Asked bool
	Term  Term
	// Round is the heartbeat round that must be confirmed or, if Asked, the ReadIndex
	// request that must be answered.
	Round uint64
	// Index must be applied.
	Index Index
}

// ReadOutcome is the state of a read.
type ReadOutcome uint8

// The outcomes of reads.
const (
	// ReadPending: the read must still wait.
	ReadPending ReadOutcome = iota
	// ReadReady: it may be served.
	ReadReady
	// ReadLost: leadership has changed; start the read again.
	ReadLost
)

// followerReads tracks a follower's ReadIndex requests to the leader. One is in flight at
// a time, and it serves all reads that arrived before it (§6.4).
type followerReads struct {
	inFlight    bool   // the latest request has no reply yet
	requestOwed bool   // it must be sent, or sent again
	queued      bool   // reads are waiting for the next request
	request     uint64 // the number of the latest request
	requestedAt Instant

	answered uint64  // the number of the latest request with a reply
	freshAt  Instant // when that request started
	index    Index   // the read index in that reply
}

// cancel drops the request when the leader changes or rejects it.
func (r *followerReads) cancel() {
	r.inFlight = false
	r.requestOwed = false
	r.queued = false
}

// read computes the read point for a read that starts now.
func (n *Node) read(in *Input, out *Effects) {
	point := &out.Point
	point.Mode = in.Mode
	point.Term = n.term
	point.Index = n.commit
	switch {
	case in.Mode == Stale:
	case n.role != Leader && in.Mode == Lease:
		n.refuse(NotLeader, out)
	case n.role != Leader:
		n.readAtFollower(out)
	case in.Mode == Lease:
		n.readByLease(out)
	default:
		n.readAtLeader(out)
	}
	if out.Refusal.Code != OK {
		out.Point = ReadPoint{}
	}
}

// readIndex is the index that a read must see: everything committed. A new leader knows
// the commit index only once an entry from its own term is committed (§6.4), so until
// then reads wait for that entry.
func (n *Node) readIndex() Index { return max(n.commit, n.leadership.termStart) }

// readAtLeader makes a read wait for a heartbeat round that starts after it arrived. All
// reads that arrive during one round share the next.
func (n *Node) readAtLeader(out *Effects) {
	out.Point.Index = n.readIndex()
	out.Point.Round = n.nextRound()
}

// nextRound starts a round, or schedules one after the round in flight, and returns its
// number.
func (n *Node) nextRound() uint64 {
	if n.heartbeat.confirmed == n.heartbeat.round {
		n.beginRound()
		return n.heartbeat.round
	}
	n.leadership.readWaiting = true
	return n.heartbeat.round + 1
}

// readByLease allows a read without a round while no other server can be leader. A
// leadership transfer ends that guarantee (§6.4.1).
func (n *Node) readByLease(out *Effects) {
	l := &n.leadership
	if !n.settings.LeaseReads || n.commit < l.termStart || l.timeoutNowSent || l.transferTarget != (Member{}) || n.now >= n.leaseEnd() {
		n.refuse(NoLease, out)
	}
}

// readAtFollower makes a read wait for the reply to a ReadIndex request that is sent
// after the read arrived.
func (n *Node) readAtFollower(out *Effects) {
	if n.leader == (Member{}) || n.role != Follower {
		n.refuse(NoLeader, out)
		return
	}
	out.Point.Asked = true
	if n.reads.inFlight {
		n.reads.queued = true
		out.Point.Round = n.reads.request + 1
		return
	}
	n.startReadRequest()
	out.Point.Round = n.reads.request
}

// startReadRequest starts the next ReadIndex request to the leader.
func (n *Node) startReadRequest() {
	n.reads.request++
	n.reads.requestedAt = n.now
	n.reads.inFlight = true
	n.reads.requestOwed = true
	n.reads.queued = false
}

// sendReadRequest sends the ReadIndex request, if one is owed.
func (n *Node) sendReadRequest(out *Effects) {
	if !n.reads.requestOwed || !out.canSendTo(n.leader) {
		return
	}
	n.reads.requestOwed = false
	n.send(ReadIndex, n.leader, out).Round = n.reads.request
}

// receiveReadIndex records a follower's request. The leader replies once a round that
// starts after the request is confirmed.
func (n *Node) receiveReadIndex(in *Input, out *Effects) {
	m := &in.Message
	bit := n.findPeer(m.From)
	if n.role != Leader || bit == 0 {
		reply := n.send(ReadIndexReply, m.From, out)
		reply.Reject = true
		reply.Round = m.Round
		return
	}
	slot := bit.lowest()
	if m.Round == n.peers[slot].readRequest { // a retry: the request is still waiting, or the reply was lost
		if n.peers[slot].readRound == 0 {
			n.leadership.readReplyOwed |= bit // its round is already confirmed
		}
		return
	}
	n.leadership.readReplyOwed &^= bit // a reply that is still owed belongs to the previous request
	n.peers[slot].readRequest = m.Round
	n.peers[slot].readRound = n.nextRound()
	n.confirmReadRequests()
}

// confirmReadRequests schedules replies to the requests whose round is confirmed.
func (n *Node) confirmReadRequests() {
	for rest := n.peerSlots(); rest != 0; rest &= rest - 1 {
		slot := rest.lowest()
		if n.peers[slot].readRound != 0 && n.peers[slot].readRound <= n.heartbeat.confirmed {
			n.peers[slot].readRound = 0
			n.leadership.readReplyOwed |= 1 << slot
		}
	}
}

func (n *Node) sendReadIndexReply(slot int, out *Effects) {
	m := n.send(ReadIndexReply, n.peers[slot].member, out)
	m.Round = n.peers[slot].readRequest
	m.Index = n.readIndex()
}

// receiveReadIndexReply records the index that the waiting reads must see.
func (n *Node) receiveReadIndexReply(in *Input) {
	m := &in.Message
	if n.role != Follower || m.From != n.leader || !n.reads.inFlight || m.Round != n.reads.request {
		return
	}
	if m.Reject { // the sender is not the leader, or does not have this node as a member
		n.reads.cancel()
		return
	}
	n.reads.inFlight = false
	n.reads.index = m.Index
	n.reads.answered = m.Round
	n.reads.freshAt = n.reads.requestedAt
	if n.reads.queued {
		n.startReadRequest()
	}
}

// Resolve returns the state of a read and, if it is ready, the index that the state
// machine must apply before serving it.
func (n *Node) Resolve(p *ReadPoint) (Index, ReadOutcome) {
	switch {
	case n.role == Stopped:
		return 0, ReadLost
	case p.Mode != Linearizable:
		return p.Index, ReadReady
	case p.Asked && n.reads.answered >= p.Round:
		return max(p.Index, n.reads.index), ReadReady
	case n.term != p.Term || p.Asked != (n.role != Leader) || (p.Asked && !n.reads.inFlight):
		return 0, ReadLost
	case !p.Asked && n.heartbeat.confirmed >= p.Round && n.commit >= n.leadership.termStart:
		return p.Index, ReadReady
	}
	return 0, ReadPending
}

// Fresh returns a time on the node's clock, and an index that covers everything the
// cluster had committed by that time. Once the index is applied, a stale read is at most
// as old as that time.
func (n *Node) Fresh() (Instant, Index) { return n.reads.freshAt, n.reads.index }
