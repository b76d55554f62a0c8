package embedded

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/wire"
)

// A Link carries frames to peers. It may lose, duplicate, reorder and delay them.
type Link interface {
	// Send sends a frame to the member with the ID to. The node reuses the buffer, so Send must not keep the frame
	// after it returns. Send must not call any [Node], not even a peer in the same process: copy the frame to a queue
	// instead.
	Send(to raft.ID, frame []byte)
}

// An Observer sees the start and every step of a node's Raft core, for example to record a journal. It must not modify
// anything that it is given.
type Observer interface {
	raft.Observer
	// Started is called each time the core has started, before the observer sees any of its steps.
	Started(*raft.Node)
}

// Dependencies are the interfaces that a [Node] calls. All are required, unless their comment says otherwise.
//
// TinyGo stores a description in flash of every type that is put into an interface, including its nested types. To save
// flash on a board, implement the interfaces with numbers or empty structs whose methods access package variables.
type Dependencies struct {
	// Clock provides the time and the random numbers.
	Clock raft.Clock
	// Store is the log storage. It must be open before the node starts.
	Store Store
	// Link sends the node's frames to its peers.
	Link Link
	// Transport is the node itself or, on a board, a small type whose Send
	// calls [Node.Send].
	Transport raft.Transport
	// Machine is the state machine. It must be in its initial state whenever the node starts. Its Save method must
	// write at least one byte, even for an empty state, or the log is never compacted. The state machine must not call
	// the node, not even [Node.Submit], because entries could then be applied twice.
	Machine statemachine.Machine
	// Client receives the responses to the node's requests.
	Client Client
	// HistoryStore lets the cluster detect that Store was replaced by an old copy. If it is nil, such a rollback goes
	// undetected.
	HistoryStore HistoryStore
	// Flash lets log storage in flash ask for an early compaction, as nor.Log.NeedsCompaction does. While it returns
	// true, the node compacts all applied entries, regardless of [Settings.Keep]. It may be nil.
	Flash interface{ NeedsCompaction() bool }
	// Observer sees every step of the Raft core. It may be nil.
	Observer Observer
}

// Memory holds a node's buffers. The node owns them after Init.
type Memory struct {
	// Frame is the send buffer. Its length limits the frame size: see
	// [wire.Fit].
	Frame []byte
	// State is the buffer into which snapshots are saved and loaded. It must be large enough for the state machine's
	// largest snapshot.
	State []byte
	// Requests has a slot for each proposal or read that is waiting for its response. While all slots are in use,
	// further proposals and reads are refused with [TooManyRequests].
	Requests []RequestSlot
	// Applied has a slot for each recently applied entry that [Node.NextApplied] can return. At least one slot is
	// required.
	Applied []AppliedSlot
	// Bytes is divided evenly among the slots of Applied. Each share holds an entry's command and its response, which
	// are truncated if they do not fit.
	Bytes []byte
}

// Settings configure a [Node]. They extend the settings of the Raft core.
type Settings struct {
	raft.Settings
	// Keep is how many applied entries stay in the log when the node compacts it because it is filling up. These
	// entries let a peer that lags slightly catch up without a snapshot. Zero keeps none.
	Keep raft.Index
}

// A Node is one server of the cluster. It combines the Raft core and its driver with a state machine and the pending
// client requests, and contains no Raft logic itself. Call [Node.Init] and then [Node.Start]. After that, pass received
// frames to [Node.Receive], and call [Node.Poll] after every other call and whenever its deadline is due.
//
// The methods for requests, such as [Node.Propose] and [Node.Read], return nothing and do not wait for the cluster.
// Each takes a tag that the caller chooses. The node passes an [Answer] with that tag to the [Client], either during
// the call or later.
//
// A Node must not be copied. It is not safe for concurrent use, so do not call it from an interrupt handler.
type Node struct {
	// The driver is the largest field and comes last, because small offsets
	// need shorter instructions.
	oldCopyCheck oldCopyCheck
	stopped      Reason // why the core is not started or no longer used; see [Node.reason]
	oversized    bool   // the last snapshot did not fit
	applied      raft.Index
	handedOverIn raft.Term    // the last term in which the core sent TimeoutNow
	snapshotAt   raft.Instant // earliest time of the next automatic snapshot
	cell         int          // the bytes that are kept of each recently applied entry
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

// Counts holds a node's event counters since [Node.Init]. They wrap around at 2³².
type Counts struct {
	// Received counts the received frames that held a valid message.
	Received uint32
	// Damaged counts the received frames that could not be decoded.
	Damaged uint32
	// Refused counts the received messages that the Raft core rejected.
	Refused uint32
	// Sent counts the frames that were passed to the [Link].
	Sent uint32
	// Unsent counts the messages that were dropped because they did not fit into [Memory.Frame].
	Unsent uint32
	// Applied counts the applied log entries.
	Applied uint32
	// Snapshots counts the snapshots that the node has taken.
	Snapshots uint32
	// Loads counts the snapshots that were loaded into the state machine.
	Loads uint32
}

// Init prepares the node, but does not start it. It copies the three structs, and owns the buffers in memory from then
// on. It returns false if [Memory.Frame] or [Memory.Applied] is empty.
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

// Start starts the node from its log storage. It applies the log from the beginning, so put the state machine back into
// its initial state before you call Start a second time.
//
// The code in the result is [raft.OK] on success. Otherwise it is any code of [raft.Driver.Start], or one of these:
//
//   - [raft.EmptyStore], if the node has no identity yet. Bootstrap or join a cluster next.
//   - [raft.BadSettings], if the settings allow a message that does not fit into [Memory.Frame].
//   - [SnapshotTooLarge], converted to a code, if the initial state does not fit into [Memory.State].
//   - [StoreOutdated], converted to a code, if the log storage is known to be an old copy.
//
// A node that has not started stays out of the cluster, and refuses proposals, reads and other requests to the cluster.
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

// Bootstrap initializes empty log storage for an initial member of a new cluster with the configuration c, and then
// starts the node. It returns the refusals of [raft.Driver.Bootstrap] and [Node.Start]. The code is [raft.NotEmpty] if
// the node already has an identity.
//
// Bootstrap can't tell erased storage from new storage, and bootstrapping an erased member again can make the cluster
// lose acknowledged writes. Firmware that bootstraps without an operator must therefore call [Node.AutoBootstrap]
// instead.
func (n *Node) Bootstrap(identity *raft.Identity, c *raft.Configuration) raft.Refusal {
	if n.hasIdentity() {
		return n.notEmpty()
	}
	if refusal := n.driver.Bootstrap(n.deps.Store, identity, c); refusal.Code != raft.OK {
		return refusal
	}
	return n.Start()
}

// Join initializes empty log storage for a member that an existing cluster will add, and then starts the node. It
// returns the refusals of [raft.Driver.Join] and [Node.Start]. The incarnation in the identity must be new each time,
// so never use a constant in the firmware.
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

// Receive handles a frame from a peer, and does not keep the frame. It counts and drops a frame that can't be decoded.
// Call [Node.Poll] afterwards.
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

// Send implements [raft.Transport]. It encodes the message in [Memory.Frame], and passes the frame to the [Link]. Call
// it only from [Dependencies.Transport].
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

// Poll implements [Task]. It does the node's pending work, and returns the time at which to call it again. There is no
// periodic tick: the driver reads the clock, and steps the Raft core when a deadline is due. Also call Poll after every
// other call to the node, because that call may have changed the deadline.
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
	if deadline > now && n.deps.Store.Maintain() {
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

// A Status is a node's view of itself and of its cluster.
type Status struct {
	// Identity is the node's stored identity, or the identity with which it is about to bootstrap or join.
	Identity raft.Identity
	// Reason is why the node is not running, or OK.
	Reason Reason
	// Role is the node's role in its term, or [raft.Stopped] if the node is not running.
	Role raft.Role
	// Term is the node's current term.
	Term raft.Term
	// Leader is the leader of that term, or the zero Member if the leader is not known.
	Leader raft.Member
	// First is the first index in the log, which follows the last compacted index.
	First raft.Index
	// Last is the last index in the log.
	Last raft.Index
	// Commit is the commit index.
	Commit raft.Index
	// Applied is the last index that was applied to the state machine.
	Applied raft.Index
	// Configuration is the newest configuration in the log. It points into the node, so do not modify it.
	Configuration *raft.Configuration
	// Settled reports whether Configuration is committed and not joint.
	Settled bool
}

// Status fills in the node's current view of itself and of its cluster.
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

// Leads returns the node's current term, and whether the node is running as the leader of that term.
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

// stop stops the node for a reason of its own, although the core could continue.
func (n *Node) stop(reason Reason) {
	n.stopped = reason
	n.abandonRequests()
}

// Counts returns a pointer to the node's counters, which the node keeps updating.
func (n *Node) Counts() *Counts { return &n.counts }
