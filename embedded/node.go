package embedded

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/wire"
)

// A Link carries frames to peers. It may lose, duplicate, reorder and delay them, and
// keeps no frame after Send has returned. Send must not call a node, not even a peer in
// the same program: copy the frame to a queue.
type Link interface {
	Send(to raft.ID, frame []byte)
}

// An Observer (such as a journal) sees the start and every step of a node's
// core. It must not modify them.
type Observer interface {
	raft.Observer
	Started(*raft.Node)
}

// Dependencies are the interfaces that a node calls. TinyGo stores a description of every type
// used in an interface in flash, including nested types. On a board, use
// numbers or empty structs whose methods access package variables.
type Dependencies struct {
	Clock raft.Clock
	Store Store
	Link  Link
	// Transport is the node itself or, on a board, a small type whose Send
	// calls [Node.Send].
	Transport raft.Transport
	// Machine must be in its initial state whenever the node starts. Save must write at least one byte,
	// even for an empty state, or the log is never cut. It must not call the node, not even Submit:
	// entries could be applied twice.
	Machine statemachine.Machine
	Client  Client
	// HistoryStore may be nil. An old copy of the store then goes undetected.
	HistoryStore HistoryStore
	// Flash may be nil. While it needs compaction, the node compacts all that is applied:
	// see NeedsCompaction in package nor.
	Flash interface{ NeedsCompaction() bool }
	// Observer may be nil.
	Observer Observer
}

// Memory holds a node's buffers. The node owns them after Init.
type Memory struct {
	// Frame is the send buffer. Its length limits the frame size: see
	// [wire.Fit].
	Frame []byte
	// State must fit the machine's largest snapshot.
	State []byte
	// Requests has a slot for each proposal and read that waits for its answer.
	Requests []RequestSlot
	// Applied is a ring of the most recently applied entries. It needs at
	// least one slot.
	Applied []AppliedSlot
	// Bytes are divided evenly among these, each for a command and the response to it.
	Bytes []byte
}

// Settings are chosen when a node is built.
type Settings struct {
	raft.Settings
	// Keep is how many entries stay in the log when a snapshot is taken because the log
	// fills up, for peers that lag a little behind.
	Keep raft.Index
}

// A Node is one server of the cluster: the core with its driver, a state
// machine, and the pending client requests. It contains no Raft logic. It is
// not safe for concurrent use: one task owns it. Call Init first, and do not
// copy it.
type Node struct {
	// The driver is the largest field and comes last, because small offsets
	// need shorter instructions.
	oldCopyCheck oldCopyCheck
	stopped      Reason // why the core is not started or no longer used; see [Node.reason]
	oversized    bool   // the last snapshot did not fit
	applied      raft.Index
	handedOverIn raft.Term    // the last in which the core has told a peer to campaign
	snapshotAt   raft.Instant // earliest time of the next automatic snapshot
	cell         int          // bytes for each applied entry that is remembered
	counts       Counts
	pending      pendingIdentity
	deps         Dependencies
	memory       Memory
	settings     Settings
	history      storedHistory
	replacement  replacement

	// Scratch variables that are too large for the stack or would escape
	// through an interface.
	stored raft.Stored
	frame  wire.Frame
	batch  [raft.MaxBatch]raft.Entry
	taken  raft.Snapshot
	answer Answer

	driver raft.Driver
}

// Counts holds event counters since Init, modulo 2³².
type Counts struct {
	Received  uint32 // frames that held a message
	Damaged   uint32 // frames that did not
	Refused   uint32 // messages that the core refused
	Sent      uint32 // frames
	Unsent    uint32 // messages too large for a frame
	Applied   uint32 // entries
	Snapshots uint32 // taken
	Loads     uint32 // of snapshots into the machine
}

// Init makes a node that has not started. It returns false if there is no memory for
// a frame, or for an applied entry.
func (n *Node) Init(settings *Settings, deps *Dependencies, memory *Memory) bool {
	if len(memory.Frame) == 0 || len(memory.Applied) == 0 {
		return false
	}
	n.settings, n.deps, n.memory = *settings, *deps, *memory
	n.stopped = Reason(raft.EmptyStore)
	n.cell = len(memory.Bytes) / len(memory.Applied)
	n.counts = Counts{}
	n.pending.until, n.pending.unanswered = 0, 0
	n.oldCopyCheck.claimed.Generation.BootID = 0
	n.replacement.newcomer, n.replacement.isNew, n.replacement.self = 0, false, raft.Identity{}
	n.replacement.untouched = 0
	n.resetVolatile()
	return true
}

// Start starts the node from its store. It returns the refusals of
// [raft.Driver.Start], BadSettings if a message could exceed a frame, the code
// of SnapshotTooLarge if the machine's initial state exceeds [Memory.State], or
// that of StoreOutdated if the store is an old copy. A node that has not started
// stays out of the cluster and refuses all requests. Start applies the log from its
// beginning, so before a second Start, put the machine back into its initial state.
func (n *Node) Start() raft.Refusal {
	n.snapshotAt = 0
	n.resetVolatile()
	refusal := n.startCore()
	n.stopped = Reason(refusal.Code)
	if n.stopped != OK {
		return refusal
	}
	if n.deps.Observer != nil {
		n.driver.Observe(n.deps.Observer)
		n.deps.Observer.Started(n.driver.Node())
	}
	if !n.beginBoot() {
		return raft.Refusal{Code: raft.Code(StoreOutdated)}
	}
	n.applyAndAnswer()
	return refusal
}

// startCore starts the driver, unless the node's memory is too small for the settings or the machine.
func (n *Node) startCore() raft.Refusal {
	message, chunk := wire.Fit(uint32(min(len(n.memory.Frame), 1<<24)))
	if n.settings.MaxMessageBytes > message || n.settings.ChunkBytes > chunk {
		return raft.Refusal{Code: raft.BadSettings}
	}
	if n.deps.Machine.SnapshotBytes() > len(n.memory.State) {
		return raft.Refusal{Code: raft.Code(SnapshotTooLarge)}
	}
	n.driver.HintAtSilence()
	return n.driver.Start(&n.settings.Settings, n.deps.Clock, n.deps.Store, n.deps.Transport)
}

// resetVolatile clears the state that does not survive a restart.
func (n *Node) resetVolatile() {
	n.applied, n.oversized, n.handedOverIn = 0, false, 0
	for i := range n.memory.Requests {
		n.memory.Requests[i].kind = free
	}
	n.clearApplied()
}

// Bootstrap initializes the empty store for a member of a new cluster, and
// starts: see [raft.Driver.Bootstrap]. A store with an identity is refused with NotEmpty.
// A wiped store is not, and bootstrapped again it can make the cluster lose acknowledged
// writes. So a program that bootstraps without an operator calls [Node.AutoBootstrap].
func (n *Node) Bootstrap(identity *raft.Identity, c *raft.Configuration) raft.Refusal {
	if n.hasIdentity() {
		return n.notEmpty()
	}
	if refusal := n.driver.Bootstrap(n.deps.Store, identity, c); refusal.Code != raft.OK {
		return refusal
	}
	return n.Start()
}

// Join initializes the empty store for a member that the cluster will add, and
// starts: see [raft.Driver.Join]. The incarnation must be new each time, never a constant of the program.
func (n *Node) Join(identity *raft.Identity) raft.Refusal {
	if n.hasIdentity() {
		return n.notEmpty()
	}
	if refusal := n.driver.Join(n.deps.Store, identity); refusal.Code != raft.OK {
		return refusal
	}
	n.replacement.isNew = true
	return n.Start()
}

// hasIdentity reports whether the node is running or has a pending identity.
func (n *Node) hasIdentity() bool { return n.running() || n.pending.until != 0 }

// notEmpty returns the refusal for a second Bootstrap or Join.
func (n *Node) notEmpty() raft.Refusal {
	return raft.Refusal{Code: raft.NotEmpty, Node: n.driver.Node().Self().ID}
}

// Receive handles a frame from the link. Undecodable frames are counted and
// dropped.
//
//go:noinline
func (n *Node) Receive(frame []byte) {
	damage := n.frame.Decode(frame)
	if isReplacementMessage(damage, &n.frame.Message) {
		n.receiveReplacement()
		return
	}
	if !n.running() {
		n.checkPendingIdentity(damage)
		return
	}
	if damage != wire.Intact && damage != wire.OldCopyCheckFrame {
		n.counts.Damaged++
		return
	}
	n.counts.Received++
	if damage == wire.OldCopyCheckFrame && n.frame.Message.Probe {
		n.receiveFromFounder(&n.stored.Identity, n.driver.Node().Term())
		return
	}
	if m := &n.frame.Message; m.Cluster == n.stored.Identity.Cluster {
		members, _ := n.driver.Node().Configuration()
		n.noteHeard(members.Find(m.From), n.deps.Clock.Now())
	}
	if !n.acceptsSender(wire.BootID(frame), damage == wire.OldCopyCheckFrame) {
		return
	}
	if !n.receiveSubmitted() && n.driver.Receive(&n.frame.Message, &n.frame.Payload).Code != raft.OK {
		n.counts.Refused++
		n.explainDivergence()
	}
	n.applyAndAnswer()
}

// Send implements [raft.Transport].
func (n *Node) Send(m *raft.Message, payload *raft.Payload) {
	if m.Kind == raft.TimeoutNow {
		n.handedOverIn = m.Term
	}
	size := wire.Encode(m, payload, n.memory.Frame)
	if size == 0 {
		n.counts.Unsent++ // to the driver this is a lost message
		return
	}
	n.counts.Sent++
	n.deps.Link.Send(m.To.ID, n.memory.Frame[:wire.PutBootID(n.memory.Frame, size, uint32(n.oldCopyCheck.claimed.Generation.BootID))])
}

// Poll implements [Task]. There is no periodic tick: the driver reads the clock and
// steps the core when a deadline is due. Poll a node after every other call to it, because
// that call may have changed its deadline.
func (n *Node) Poll(now raft.Instant) raft.Instant {
	deadline := n.requestReplacement(now)
	if !n.running() {
		return min(deadline, n.bootstrapOrJoin(now))
	}
	n.driver.Wake()
	n.applyAndAnswer()
	if !n.running() {
		return deadline
	}
	n.noteStanding(now)
	deadline = min(deadline, n.driver.Deadline(), n.advanceGeneration(now))
	if deadline > now && n.deps.Store.Tidy() {
		return now
	}
	return deadline
}

// applyAndAnswer must follow every call to the driver.
func (n *Node) applyAndAnswer() {
	n.apply()
	n.compactIfNeeded()
	n.apply()
	n.answerResolved()
}

// Status is how a node sees itself and its cluster.
type Status struct {
	Identity raft.Identity // stored or pending
	// Reason is why the node is not running, or OK.
	Reason  Reason
	Role    raft.Role
	Term    raft.Term
	Leader  raft.Member // of the term, as far as known
	First   raft.Index  // the first index still in the log: the one after the last compacted
	Last    raft.Index
	Commit  raft.Index
	Applied raft.Index
	// Configuration is the newest in the log, and must not be changed.
	Configuration *raft.Configuration
	// Settled reports whether Configuration is committed and not joint.
	Settled bool
}

// Status fills in how the node sees itself.
func (n *Node) Status(into *Status) {
	n.deps.Store.Stored(&n.stored)
	core := n.driver.Node()
	configuration, index := core.Configuration()
	*into = Status{Identity: n.stored.Identity, Reason: n.reason(), Role: raft.Stopped, Configuration: configuration}
	if n.pending.until != 0 {
		into.Identity = n.pending.identity
	}
	if n.stopped == OK { // A core that has stopped by itself still shows how far it came.
		into.Role, into.Term, into.Leader = core.Role(), core.Term(), core.Leader()
		into.First, into.Last, into.Commit, into.Applied = n.stored.Base+1, core.Last(), core.Commit(), n.applied
		into.Settled = index <= core.Commit() && configuration.Outgoing == 0
	}
}

// Leads reports whether the node leads, and its term.
func (n *Node) Leads() (raft.Term, bool) {
	core := n.driver.Node()
	return core.Term(), n.running() && core.Role() == raft.Leader
}

// reason returns why the node is not running, or OK. Any call to the driver can stop the core, so the node keeps no
// record of that, and asks each time.
//
//go:noinline
func (n *Node) reason() Reason {
	if n.stopped != OK {
		return n.stopped
	}
	return Reason(n.driver.Node().Stopped())
}

// running reports whether the node takes part in its cluster. Otherwise it sends only what it takes to get an
// identity, or to replace a board.
func (n *Node) running() bool { return n.reason() == OK }

// stop ends the use of a core that could go on.
func (n *Node) stop(reason Reason) {
	n.stopped = reason
	n.abandonRequests()
}

// Counts returns the node's counters.
func (n *Node) Counts() *Counts { return &n.counts }
