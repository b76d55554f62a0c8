package embedded

import "github.com/driftless-raft/driftless/raft"

// QuestionBytes is the maximum length of a query for [Node.Read].
const QuestionBytes = 32

// A Client receives the responses to a [Node]'s requests.
type Client interface {
	// Answered is called with each response, from within a method of the node. The response and its body are valid only
	// until Answered returns. Answered must not call the node or its log storage.
	Answered(*Answer)
}

// An Answer is the response to a request.
type Answer struct {
	// Tag is the tag that the request was made with. Avoid the tag 0 for requests, because the node also uses it to
	// announce, as a refusal with the reason [StoreOutdated], that it has stopped.
	Tag uint32
	// Outcome says whether the request took effect.
	Outcome Outcome
	// Reason says why the request was refused, why a replacement has not finished, or why a [Caller] has no body for a
	// request that is done. Otherwise it is [OK].
	Reason Reason
	// Leader is the ID of the node to try instead after a refusal, or 0 if the leader is not known.
	Leader raft.ID
	// Body is the state machine's response to a command, or the result of a query.
	Body []byte
}

// An Outcome says whether a request took effect.
type Outcome uint8

// The outcomes.
const (
	// Done means that the request has succeeded.
	Done Outcome = iota
	// Refused means that the request has not taken effect, and never will.
	Refused
	// Unknown means that the request may have taken effect, or may still do so.
	Unknown
)

// A Reason says why a request was refused, or why a node is not running. It is [OK], a converted [raft.Code] such as
// Reason(raft.NotLeader), or one of this package's own reasons.
type Reason uint8

// OK is the [Reason] if nothing went wrong.
const OK = Reason(raft.OK)

// These are the reasons that this package adds to the codes of the Raft core.
const (
	// Superseded means that a proposed command can no longer be committed, because another entry was committed at its
	// index, or an entry of a later term was committed before that index.
	Superseded Reason = 200 + iota
	// NothingToCompact means that the current snapshot already covers all applied entries.
	NothingToCompact
	// SnapshotTooLarge means that the state machine's snapshot does not fit into [Memory.State] or into the log
	// storage.
	SnapshotTooLarge
	// SnapshotUnreadable means that the node has stopped because it could not load its snapshot. If a firmware update
	// has changed the state machine or its sizes, the previous firmware can still load the snapshot. Otherwise, erase
	// the board and add it as a new member.
	SnapshotUnreadable
	// TooManyRequests means that all slots of [Memory.Requests] are in use.
	TooManyRequests
	// QuestionTooLong means that a query is longer than [QuestionBytes].
	QuestionTooLong
	// ClusterExists means that the cluster to bootstrap is already running. A member that has lost its log must return
	// as a new member, through [Node.Join] and [Node.Change].
	ClusterExists
	// MemberExists means that the cluster already knows the member that is trying to join, which has therefore lost its
	// log. It must join with a new incarnation.
	MemberExists
	// StoreOutdated means that the log storage is an old copy, and lacks votes or entries that the cluster relies on.
	// The node stays stopped, even after a restart. Erase the board and add it as a new member.
	StoreOutdated
	// NoAnswer means that [Node.Replace] has reached no leader, or that the new board does not respond to the leader.
	NoAnswer
	// NotErased means that the new board for [Node.Replace] is not a member, but still has an earlier log.
	NotErased
	// SameID means that [Node.Replace] can't proceed, because another board with the same ID is still running.
	SameID
	// ResponseTooLong means that a [Caller] has no room for the response. If the request was a command, it was applied
	// nevertheless.
	ResponseTooLong
)

// String describes the reason.
func (r Reason) String() string {
	switch r {
	case Superseded:
		return "another entry was committed in its place"
	case NothingToCompact:
		return "nothing new to compact"
	case SnapshotTooLarge:
		return "the snapshot does not fit"
	case SnapshotUnreadable:
		return "the snapshot cannot be read by this program"
	case TooManyRequests:
		return "too many requests are waiting"
	case QuestionTooLong:
		return "the question is too long"
	case ClusterExists:
		return "the cluster already exists: join it as a new member"
	case MemberExists:
		return "the cluster already has this member: join with a new incarnation"
	case NoAnswer:
		return "no leader has heard that board"
	case NotErased:
		return "that board was a member before: erase it"
	case SameID:
		return "another board has that ID: switch it off"
	case ResponseTooLong:
		return "the response is too long"
	case StoreOutdated:
		return "the store is an older copy: wipe it and join as a new member"
	}
	return raft.Code(r).String()
}

// A RequestSlot is the memory that a node needs for one pending request: see [Memory.Requests].
type RequestSlot struct {
	kind     requestKind
	tag      uint32
	index    raft.Index // of a proposal
	term     raft.Term
	point    raft.ReadPoint // the read point of a read
	length   uint32         // the length of a read's query
	question [QuestionBytes]byte
}

type requestKind uint8

const (
	free requestKind = iota
	proposal
	read
)

// Propose replicates a command, and does not keep the slice. The [Client] receives the response with the given tag. The
// outcome is [Done], with the state machine's response, once this node has applied the command. Only the leader accepts
// proposals: other nodes refuse them, and name the leader in [Answer.Leader] if they know it.
//
// The outcome is [Unknown] if the node can't tell whether the command was committed, or if it has applied the command
// only as part of a snapshot. Proposing the command again may then apply it twice. Use a [Caller] for commands that
// must be applied exactly once.
func (n *Node) Propose(tag uint32, command []byte) {
	slot := n.freeSlot(tag)
	if slot == nil {
		return
	}
	n.batch[0] = raft.Entry{Data: command}
	index, term, refusal := n.driver.Propose(n.batch[:1])
	if refusal.Code == raft.OK {
		slot.kind, slot.tag, slot.index, slot.term = proposal, tag, index, term
	} else {
		n.refuse(tag, Reason(refusal.Code))
	}
	n.applyAndAnswer()
}

// Read passes a query to the state machine as soon as the state has the read consistency that mode asks for. The query
// is copied, and may be at most [QuestionBytes] long. The [Client] receives the result with the given tag.
func (n *Node) Read(tag uint32, mode raft.ReadMode, question []byte) {
	slot := n.freeSlot(tag)
	if slot == nil {
		return
	}
	if len(question) > len(slot.question) {
		n.refuse(tag, QuestionTooLong)
		return
	}
	point, refusal := n.driver.Read(mode)
	if refusal.Code == raft.OK {
		slot.kind, slot.tag, slot.point = read, tag, point
		slot.length = uint32(copy(slot.question[:], question))
	} else {
		n.refuse(tag, Reason(refusal.Code))
	}
	n.applyAndAnswer()
}

// Change starts a membership change to the configuration c: see [raft.Driver.Change]. The [Client] receives [Done] once
// the change has started, or else a refusal. [Node.Status] shows the progress of the change.
func (n *Node) Change(tag uint32, c *raft.Configuration) {
	if n.refuseIfStopped(tag) {
		return
	}
	_, refusal := n.driver.Change(c)
	n.answerStarted(tag, Reason(refusal.Code))
}

// Transfer starts to transfer leadership to another member: see [raft.Driver.Transfer]. The [Client] receives [Done]
// once the transfer has started, or else a refusal.
func (n *Node) Transfer(tag uint32, to raft.Member) {
	if n.refuseIfStopped(tag) {
		return
	}
	refusal := n.driver.Transfer(to)
	n.answerStarted(tag, Reason(refusal.Code))
}

// Compact takes a snapshot, and removes all applied entries from the log. The [Client] receives [Done] once the
// compaction has started, or else a refusal such as [NothingToCompact] or [SnapshotTooLarge]. The node also compacts
// its log automatically when the log fills up.
func (n *Node) Compact(tag uint32) {
	if n.refuseIfStopped(tag) {
		return
	}
	n.answerStarted(tag, n.compact(n.applied))
}

// answerStarted answers a request that is Done as soon as it has started.
func (n *Node) answerStarted(tag uint32, reason Reason) {
	if reason == OK {
		n.respond(tag, Done, nil)
	} else {
		n.refuse(tag, reason)
	}
	n.applyAndAnswer()
}

// refuseIfStopped refuses a request, and returns true, if the node is not
// running.
func (n *Node) refuseIfStopped(tag uint32) bool {
	if n.running() {
		return false
	}
	n.refuse(tag, n.reason())
	return true
}

// freeSlot finds a free slot, or refuses the request.
func (n *Node) freeSlot(tag uint32) *RequestSlot {
	if n.refuseIfStopped(tag) {
		return nil
	}
	for i := range n.memory.Requests {
		if slot := &n.memory.Requests[i]; slot.kind == free {
			return slot
		}
	}
	n.refuse(tag, TooManyRequests)
	return nil
}

func (n *Node) respond(tag uint32, outcome Outcome, body []byte) {
	n.answer = Answer{Tag: tag, Outcome: outcome, Body: body}
	n.deps.Client.Answered(&n.answer)
}

func (n *Node) refuse(tag uint32, reason Reason) {
	n.answer = Answer{Tag: tag, Outcome: Refused, Reason: reason}
	if n.running() && reason != Reason(raft.NotEmpty) {
		n.answer.Leader = n.driver.Node().Leader().ID
	}
	n.deps.Client.Answered(&n.answer)
}

// answerProposal answers the proposal of the entry being applied.
// checkProposal handles other proposals at the same index.
func (n *Node) answerProposal(e *raft.Entry, response []byte) {
	for i := range n.memory.Requests {
		slot := &n.memory.Requests[i]
		if slot.kind == proposal && slot.index == e.Index && slot.term == e.Term {
			slot.kind = free
			n.respond(slot.tag, Done, response)
		}
	}
}

// answerResolved answers every request whose outcome is now known.
func (n *Node) answerResolved() {
	for i := range n.memory.Requests {
		switch slot := &n.memory.Requests[i]; slot.kind {
		case free:
		case proposal:
			n.checkProposal(slot)
		case read:
			n.checkRead(slot)
		}
	}
}

// checkProposal answers a proposal that will not be applied here.
func (n *Node) checkProposal(slot *RequestSlot) {
	core := n.driver.Node()
	fate := core.Fate(slot.index, slot.term)
	// Once an entry of a later term is committed, the proposal can never be, because terms only rise along a log. Don't
	// wait for another entry at the proposal's index, which an idle cluster might never append.
	if fate == raft.Pending && core.Term() > slot.term && core.Fate(core.Commit(), core.Term()) == raft.Committed {
		fate = raft.Superseded
	}
	switch {
	case core.Role() == raft.Stopped, fate == raft.Unknown,
		fate == raft.Committed && n.applied >= slot.index: // applied through a snapshot, so there is no response
		slot.kind = free
		n.respond(slot.tag, Unknown, nil)
	case fate == raft.Superseded:
		slot.kind = free
		n.refuse(slot.tag, Superseded)
	}
}

// checkRead answers a read that is ready or lost.
func (n *Node) checkRead(slot *RequestSlot) {
	switch n.driver.Resolve(&slot.point) {
	case raft.ReadReady:
		slot.kind = free
		n.respond(slot.tag, Done, n.deps.Machine.Query(slot.question[:slot.length]))
	case raft.ReadLost:
		slot.kind = free
		n.refuse(slot.tag, Reason(raft.NotLeader))
	case raft.ReadPending:
	}
}

// abandonRequests answers all pending requests with Unknown when the node stops.
func (n *Node) abandonRequests() {
	for i := range n.memory.Requests {
		if slot := &n.memory.Requests[i]; slot.kind != free {
			slot.kind = free
			n.respond(slot.tag, Unknown, nil)
		}
	}
}
