package raft

// Node is one server's Raft state, without the entries' data. It contains no pointers, so an assignment copies it
// completely. [Driver.Start] sets up a Node.
//
// The large tables come last, because a microcontroller needs less code to reach a field at a small offset.
type Node struct {
	role     Role
	stopCode Code      // why the node has stopped, or OK while it is running
	logFull  bool      // the storage had no room for another entry at the start of this step
	selfSlot MemberSet // the set that holds only the node's own slot in config, or is empty if the node is not a member
	now      Instant   // the time of the current step

	term   Term   // currentTerm in Figure 3.1
	vote   Member // votedFor
	commit Index  // commitIndex
	leader Member // the leader of the current term, or zero if it is unknown

	cluster  uint64
	self     Member
	settings Settings

	election election
	reads    followerReads
	writes   writeProgress

	config         configEntry // the newest configuration in the log, committed or not (§4.1)
	previousConfig configEntry // the configuration before config, which is always committed

	snapshot   Snapshot
	compaction pendingCompaction
	incoming   incomingSnapshot

	leadership       leadership
	transferDeadline Instant // when to abort the leadership transfer, or the constant never if there is no transfer
	heartbeat        heartbeat

	uncommitted uncommittedSizes
	log         termRuns
	peers       [MaxMembers]peer // the leader's record of each other member, indexed by slot
}

// leadership is the leader's state for one term. It is zero in all other roles.
type leadership struct {
	termStart      Index  // the index of the no-op with which the leader begins its term
	transferTarget Member // the voter to which leadership is being transferred, or zero

	// Each of these sets holds the peers to which the leader owes, that is, still has to send, one kind of message. In
	// order, they are for the new commit index, entries or snapshot chunks, a Heartbeat, a ReadIndexReply, and
	// TimeoutNow. [Node.sendOwed] sends these messages at the end of each step.
	commitOwed     MemberSet
	entriesOwed    MemberSet
	heartbeatOwed  MemberSet
	readReplyOwed  MemberSet
	timeoutNowOwed MemberSet

	unfit MemberSet // the peers that could not serve as leader, according to [Driver.PeersUnfit]

	timeoutNowSent bool   // TimeoutNow may have been sent in this term, which rules out lease reads
	readWaiting    bool   // a read waits for the next heartbeat round to begin
	fetching       bool   // at the last heartbeat timeout, the leader had a damaged entry to fetch from a peer
	removed        bool   // a configuration in which the leader is not a voter has been committed
	removalRound   uint64 // the heartbeat round that tells the peers that the leader's removal is committed
}

// never is a deadline that is never reached.
const never = Instant(1<<64 - 1)

// Self is the node's own identity.
func (n *Node) Self() Member { return n.self }

// Role is the node's current role.
func (n *Node) Role() Role { return n.role }

// Stopped returns the reason why the node has stopped, or OK if it is running.
func (n *Node) Stopped() Code { return n.stopCode }

// Term is the node's current term.
func (n *Node) Term() Term { return n.term }

// Vote is the candidate that the node voted for in its current term, or the zero Member.
func (n *Node) Vote() Member { return n.vote }

// Leader is the leader of the node's current term, or the zero Member if unknown.
func (n *Node) Leader() Member { return n.leader }

// Commit is the highest index the node knows to be committed.
func (n *Node) Commit() Index { return n.commit }

// Last is the index of the log's last entry, durable or not.
func (n *Node) Last() Index { return n.log.last }

// Durable is the index up to which the node knows its log to be durable.
func (n *Node) Durable() Index { return n.writes.durable }

// Configuration returns the newest configuration in the log, committed or not, and the
// index of its entry. The caller must not change it.
func (n *Node) Configuration() (*Configuration, Index) {
	return &n.config.Configuration, n.config.index
}

// Match returns the leader's matchIndex for the member in the given slot of the configuration: up to that index, the
// member's log is durable and matches the leader's log. It returns 0 if nothing is known about the member's log, or if
// the node is not the leader.
func (n *Node) Match(slot int) Index {
	if n.role != Leader {
		return 0
	}
	return n.match(slot)
}

// Step handles the input in at the time now, and fills out with the effects that the caller must carry out. If now is
// earlier than in a previous step, the node keeps the later time.
func (n *Node) Step(now Instant, in *Input, out *Effects) {
	out.reset(n.writes.issued + 1)
	if n.role == Stopped {
		out.Refusal = Refusal{Code: HasStopped, Node: n.self.ID}
		return
	}
	n.now = max(n.now, now)
	n.logFull = in.Room.Entries == 0
	switch in.Kind {
	case Tick:
		n.tick(in, out)
	case Receive:
		n.receive(in, out)
	case Propose:
		n.propose(in, out)
	case Change:
		n.changeConfiguration(in, out)
	case Transfer:
		n.transferTo(in, out)
	case Read:
		n.read(in, out)
	case Failed:
		n.stop(in.Code)
	case Persisted:
		n.handlePersisted(in, out)
	case EntriesSent:
		n.handleEntriesSent(in)
	case Compact:
		n.takeSnapshot(in, out)
	case SnapshotChecked:
		n.handleSnapshotChecked(in, out)
	case PeerLost:
		n.handlePeerLost(in)
	case PeersUnfit:
		n.handlePeersUnfit(in)
	}
	n.sendOwed(out)
}

// tick fires the timers that are due.
func (n *Node) tick(in *Input, out *Effects) {
	now := n.now
	if n.role != Leader {
		if now >= n.election.deadline && n.mayCampaign() {
			n.handleElectionTimeout(in, out)
		}
		return
	}
	if now >= n.transferDeadline {
		n.handleTransferTimeout(in, out)
	}
	if now >= n.heartbeat.deadline {
		n.handleHeartbeatTimeout(in, out)
	}
}

// Deadline returns the time at which the node needs a Tick if no other input arrives. It returns 0, meaning
// immediately, if the node still has messages to send that did not fit into the effects of the last step.
func (n *Node) Deadline() Instant {
	switch {
	case n.role == Stopped:
		return never
	case n.owesMessages():
		return 0
	case n.role == Leader:
		return min(n.heartbeat.deadline, n.transferDeadline)
	case n.mayCampaign():
		return n.election.deadline
	}
	return never
}

// stop halts the node until it is restarted.
func (n *Node) stop(code Code) {
	n.role = Stopped
	n.stopCode = code
}

// stopDiverged stops the node because of input that no correct peer can have sent, such as an entry that conflicts with
// a committed entry. Some server has then lost or corrupted its state. Continuing could spread the damage, so the node
// writes and sends nothing, and an operator should investigate.
func (n *Node) stopDiverged(index Index, term Term, out *Effects) {
	n.writes.issued = out.FirstWrite - 1 // Cancel this step's writes, for example the write of a new term.
	out.reset(out.FirstWrite)
	out.Refusal = Refusal{Code: Diverged, Node: n.self.ID, Index: index, Term: term}
	n.stop(Diverged)
}

// after returns the time of the current step plus d.
func (n *Node) after(d Duration) Instant { return n.now + Instant(d) }

// since returns how much time has passed between t and the current step.
func (n *Node) since(t Instant) Duration { return Duration(n.now - t) }
