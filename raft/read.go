package raft

// ReadMode is the consistency that a read requires.
type ReadMode uint8

// The modes of reads.
const (
	// A Linearizable read sees every write that was acknowledged before the read began. The leader confirms that it
	// still leads with a round of heartbeats that starts after the read arrived (ReadIndex, §6.4). A follower asks the
	// leader to do so.
	Linearizable ReadMode = iota
	// A Lease read is served by the leader without a round of heartbeats (§6.4.1). It is linearizable provided that no
	// clock in the cluster drifts by more than Settings.MaxClockErrorPPM, and that the conditions of
	// [Settings.LeaseReads] hold.
	Lease
	// A Stale read involves no other server. It sees what this node knows to be committed, which may be out of date.
	Stale
)

// ReadPoint is the condition that one read waits for. It is valid only for the node that returned it, and only until
// that node is restarted. The caller may drop a ReadPoint at any time, because the node keeps no state for single
// reads.
type ReadPoint struct {
	Mode ReadMode
	// Asked says that the read began at a follower, which asks the leader for the read index.
	Asked bool
	// Term is the node's term when the read began.
	Term Term
	// Round is the number of the leader's round of heartbeats that a quorum must acknowledge before the read is served.
	// If Asked is set, it is instead the number of the ReadIndex request that must be answered.
	Round uint64
	// Index is the lowest index that the state machine must have applied before it serves the read.
	Index Index
}

// ReadOutcome is the state of a read.
type ReadOutcome uint8

// The outcomes of reads.
const (
	// ReadPending means that the read must still wait.
	ReadPending ReadOutcome = iota
	// ReadReady means that the read may be served.
	ReadReady
	// ReadLost means that the read can no longer complete, usually because the leader has changed. Start it again.
	ReadLost
)

// followerReads tracks a follower's ReadIndex requests to the leader (§6.4). Only one request is in flight at a time,
// and it serves all the reads that arrived before it was started. Later reads wait for the next request.
type followerReads struct {
	inFlight    bool    // the latest request has no reply yet
	requestOwed bool    // the latest request has yet to be sent, or must be sent again
	queued      bool    // reads are waiting for the next request
	request     uint64  // the number of the latest request
	requestedAt Instant // when the latest request was started

	answered uint64  // the number of the latest request that the leader has answered
	freshAt  Instant // when the latest answered request was started
	index    Index   // the read index in the leader's answer
}

// cancel gives up the request in flight, because the node has lost its leader or the leader has rejected the request.
// Resolve then reports the waiting reads as lost.
func (r *followerReads) cancel() {
	r.inFlight = false
	r.requestOwed = false
	r.queued = false
}

// read starts a read, and sets out.Point to the condition that the read must wait for, or refuses the read.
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

// readIndex returns the index that a read at the leader must see, which covers every committed entry.
//
// A new leader has all committed entries in its log, but its commit index may be too low. For example, the old leader
// commits entry 7, answers its client, and crashes before the followers learn of the commit. A read at the new leader's
// commit index, 6, would miss that write. So reads also wait until the no-op that begins the leader's term is committed
// (§6.4).
func (n *Node) readIndex() Index { return max(n.commit, n.leadership.termStart) }

// readAtLeader makes a read wait for a heartbeat round that starts after the read arrived (§6.4), because the leader
// may have been deposed without knowing it.
//
// The round that is already in flight is not enough. The followers may have echoed that round, then elected another
// leader and committed a write, all before the read arrived and while their replies were delayed. So the reads that
// arrive during one round share the next round.
func (n *Node) readAtLeader(out *Effects) {
	out.Point.Index = n.readIndex()
	out.Point.Round = n.nextRound()
}

// nextRound returns the number of the first heartbeat round that starts from now on. It starts that round at once,
// unless another round is still in flight.
func (n *Node) nextRound() uint64 {
	if n.heartbeat.confirmed == n.heartbeat.round {
		n.beginRound()
		return n.heartbeat.round
	}
	n.leadership.readWaiting = true
	return n.heartbeat.round + 1
}

// readByLease allows a read without a heartbeat round, as long as no other server can be the leader (§6.4.1). Otherwise
// it refuses the read.
//
// A leadership transfer voids the lease, because the followers vote for the transfer's target even while the lease
// lasts. Once TimeoutNow may have been sent, aborting the transfer does not restore the lease, since a delayed
// TimeoutNow can still start the election.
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

// sendReadRequest sends the follower's latest ReadIndex request to the leader, if that request is waiting to be sent.
func (n *Node) sendReadRequest(out *Effects) {
	if !n.reads.requestOwed || !out.canSendTo(n.leader) {
		return
	}
	n.reads.requestOwed = false
	n.send(ReadIndex, n.leader, out).Round = n.reads.request
}

// receiveReadIndex records a follower's request for a read index. The leader replies only once a quorum has
// acknowledged a heartbeat round that started after the request arrived, just as it does for its own reads. A node
// that is not the leader, or does not know the sender, rejects the request at once.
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
	// The follower has repeated its request. If a quorum has already acknowledged the heartbeat round for that request,
	// the reply may have been lost, and is sent again. Otherwise the request simply goes on waiting.
	if m.Round == n.peers[slot].readRequest {
		if n.peers[slot].readRound == 0 {
			n.leadership.readReplyOwed |= bit
		}
		return
	}
	// Cancel any unsent reply to the previous request. It would go out with the new request's number, before a
	// heartbeat round has confirmed the leadership for the new request.
	n.leadership.readReplyOwed &^= bit
	n.peers[slot].readRequest = m.Round
	n.peers[slot].readRound = n.nextRound()
	n.confirmReadRequests()
}

// confirmReadRequests schedules a ReadIndexReply for each follower whose request was waiting for a heartbeat round that
// a quorum has now acknowledged.
func (n *Node) confirmReadRequests() {
	for rest := n.peerSlots(); rest != 0; rest &= rest - 1 {
		slot := rest.lowest()
		if n.peers[slot].readRound != 0 && n.peers[slot].readRound <= n.heartbeat.confirmed {
			n.peers[slot].readRound = 0
			n.leadership.readReplyOwed |= 1 << slot
		}
	}
}

// sendReadIndexReply answers the latest ReadIndex request of the peer in the given slot.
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
	if m.Reject { // The sender is no longer the leader, or does not have this node as a member.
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

// Resolve returns the state of a read. If the read is ready, Resolve also returns the index that the state machine must
// have applied before it serves the read.
func (n *Node) Resolve(p *ReadPoint) (Index, ReadOutcome) {
	switch {
	case n.role == Stopped:
		return 0, ReadLost
	case p.Mode != Linearizable:
		return p.Index, ReadReady
	case p.Asked && n.reads.answered >= p.Round:
		return max(p.Index, n.reads.index), ReadReady
	case n.term != p.Term || p.Asked != (n.role != Leader) || (p.Asked && !n.reads.inFlight):
		// The term has ended, or the node has gained or lost leadership, or the follower's request was cancelled.
		return 0, ReadLost
	case !p.Asked && n.heartbeat.confirmed >= p.Round && n.commit >= n.leadership.termStart:
		return p.Index, ReadReady
	}
	return 0, ReadPending
}

// Fresh tells how out of date a [Stale] read at a follower can be, based on the last ReadIndex request that the leader
// has answered. It returns a time on the node's clock, and an index that covers everything that the cluster had
// committed by that time. Once that index is applied, a stale read misses no write from before that time.
func (n *Node) Fresh() (Instant, Index) { return n.reads.freshAt, n.reads.index }
