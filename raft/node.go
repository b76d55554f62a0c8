package raft

// Node is one server's Raft state, without the entries' data. It is flat and copied by
// assignment. Set one up with [Driver.Start].
//
// The large tables come last, because a board needs less code for small field offsets.
type Node struct {
	role     Role
	stopCode Code      // why the role is Stopped
	logFull  bool      // the last input reported no room for another entry
	selfSlot MemberSet // the node's own slot in config; empty if it is not a member
	now      Instant   // the time of the current step

	term   Term   // currentTerm in Figure 3.1
	vote   Member // votedFor
	commit Index  // commitIndex
	leader Member // in this term, if known

	cluster  uint64
	self     Member
	settings Settings

	election election
	reads    followerReads
	writes   writeProgress

	config         configEntry // the newest in the log, committed or not (§4.1)
	previousConfig configEntry // always committed

	snapshot   Snapshot
	compaction pendingCompaction
	incoming   incomingSnapshot

	leadership       leadership
	transferDeadline Instant // when to abort a leadership transfer, or never
	heartbeat        heartbeat

	uncommitted uncommittedSizes
	log         termRuns
	peers       [MaxMembers]peer // by slot; used by the leader only
}

// leadership is the leader's state for one term. It is zero in all other roles.
type leadership struct {
	termStart      Index  // the index of this term's no-op
	transferTarget Member // set during a leadership transfer

	// The peers to which sendOwed still has to send each kind of message.
	commitOwed     MemberSet
	entriesOwed    MemberSet
	heartbeatOwed  MemberSet
	readReplyOwed  MemberSet
	timeoutNowOwed MemberSet

	timeoutNowSent bool   // at any time in this term
	readWaiting    bool   // a read needs another heartbeat round
	fetching       bool   // the leader asked for a damaged entry in the last round
	removed        bool   // the leader's own removal is committed
	removalRound   uint64 // the heartbeat round that announces the removal
}

// never is a deadline that is never reached.
const never = Instant(1<<64 - 1)

// Self is the node's own identity.
func (n *Node) Self() Member { return n.self }

// Role is the node's current role.
func (n *Node) Role() Role { return n.role }

// Stopped is why the node has stopped, or OK.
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

// Match is the leader's matchIndex for a slot: up to there the member's log is durable
// and matches the leader's. It is 0 if unknown, or if the node is not the leader.
func (n *Node) Match(slot int) Index {
	if n.role != Leader {
		return 0
	}
	return n.match(slot)
}

// Step handles one input at time now and fills in the effects to carry out. If now is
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

// Deadline is when the node needs a Tick if no other input arrives. It is 0, meaning
// immediately, if the node owes messages that did not fit into the last effects.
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

// stopDiverged refuses input that no correct peer can have sent, and stops the node.
// Continuing could lose data, and an operator should investigate.
func (n *Node) stopDiverged(index Index, term Term, out *Effects) {
	n.writes.issued = out.FirstWrite - 1 // cancel this step's writes, such as a higher term
	out.reset(out.FirstWrite)
	out.Refusal = Refusal{Code: Diverged, Node: n.self.ID, Index: index, Term: term}
	n.stop(Diverged)
}

// after is the instant a duration from now.
func (n *Node) after(d Duration) Instant { return n.now + Instant(d) }

// since is the time passed since an instant.
func (n *Node) since(t Instant) Duration { return Duration(n.now - t) }
