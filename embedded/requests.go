package embedded

import "github.com/driftless-raft/driftless/raft"

// QuestionBytes is the maximum length of a read's query.
const QuestionBytes = 32

// A Client receives the results of requests. It must not call the node or its store.
type Client interface {
	// Answered takes an answer, which is valid until it returns.
	Answered(*Answer)
}

// An Answer is the result of a request.
type Answer struct {
	Tag     uint32 // of the request; avoid 0, which also announces StoreOutdated, as Refused
	Outcome Outcome
	Reason  Reason  // of a refusal, or of another shortfall
	Leader  raft.ID // after a refusal, the node to try instead; 0 if unknown
	Body    []byte  // the machine's response or answer
}

// An Outcome says whether a request took effect.
type Outcome uint8

// The outcomes.
const (
	Done    Outcome = iota
	Refused         // it has not happened and will not
	Unknown         // it may have happened, or may still
)

// A Reason says why a request was refused: OK if it was not, a [raft.Code], or one of
// those that follow.
type Reason uint8

// OK is no refusal.
const OK = Reason(raft.OK)

// The reasons that are not the core's.
const (
	// Superseded: another entry was committed at the command's index, or one of a later term before it.
	Superseded Reason = 200 + iota
	// NothingToCompact: the snapshot already covers all applied entries.
	NothingToCompact
	// SnapshotTooLarge: the machine's state does not fit where snapshots are kept.
	SnapshotTooLarge
	// SnapshotUnreadable: the node needs its snapshot and could not load it. If the machine or
	// its sizes have changed, the earlier program still loads it. Otherwise wipe the server and add it again.
	SnapshotUnreadable
	// TooManyRequests: all request slots are in use.
	TooManyRequests
	// QuestionTooLong: a question has more than QuestionBytes.
	QuestionTooLong
	// ClusterExists: the cluster to bootstrap already has a log. A member that
	// lost its log must return as a new member, through Join and Change.
	ClusterExists
	// MemberExists: the cluster already knows this member, which has lost
	// its log. It must join with a new incarnation.
	MemberExists
	// StoreOutdated: the store is an old copy and lacks votes or entries that
	// the cluster relies on. The node stays stopped, even after a restart.
	// Wipe it and add it as a new member.
	StoreOutdated
	// NoAnswer: there is no leader, or the board to replace does not answer it.
	NoAnswer
	// NotErased: the board to replace is no member, but has a log.
	NotErased
	// SameID: another board with the ID to replace still runs.
	SameID
	// ResponseTooLong: a [Caller] has no room for the response. A command was applied all the same.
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

// A RequestSlot is a request that waits for its answer.
type RequestSlot struct {
	kind     requestKind
	tag      uint32
	index    raft.Index // of a proposal
	term     raft.Term
	point    raft.ReadPoint // of a read
	length   uint32         // of its question
	question [QuestionBytes]byte
}

type requestKind uint8

const (
	free requestKind = iota
	proposal
	read
)

// Propose replicates a command. The answer is Done, with the machine's
// response, once this node has applied it. The answer repeats the tag.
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

// Read queries the state machine as soon as the read mode allows.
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

// Change requests a new configuration: see [raft.Driver.Change]. It is Done
// once the change has started; Status shows its progress.
func (n *Node) Change(tag uint32, c *raft.Configuration) {
	if n.refuseIfStopped(tag) {
		return
	}
	_, refusal := n.driver.Change(c)
	n.answerStarted(tag, Reason(refusal.Code))
}

// Transfer transfers leadership: see [raft.Driver.Transfer]. It is Done once
// the transfer has started.
func (n *Node) Transfer(tag uint32, to raft.Member) {
	if n.refuseIfStopped(tag) {
		return
	}
	refusal := n.driver.Transfer(to)
	n.answerStarted(tag, Reason(refusal.Code))
}

// Compact takes a snapshot of all that is applied and cuts the log there. It is Done
// when that has begun.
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
	// Terms only rise along a log. A quiet cluster might never fill the proposal's index.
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
