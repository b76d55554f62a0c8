package embedded

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// A Caller sends commands that are applied exactly once, and linearizable queries, from any board of the cluster. It
// handles one request at a time, and retries the request through elections and lost frames until it has the response. A
// Caller is not safe for concurrent use.
//
// To detect duplicates, the Caller wraps the application's state machine in a [session.Machine]. It must therefore be
// the node's [Dependencies.Machine]. Every board of the cluster needs a Caller, with the same memory sizes. Commands
// that were not sent by a Caller, and snapshots from before the application had a Caller, are passed through to the
// application's state machine.
//
// The node's [raft.Clock.Jitter] must differ between starts, or a command may get the response to an earlier command.
type Caller struct {
	node       *Node
	table      session.Machine
	request    []byte // room for a command's header, followed by the command or query
	tableBytes int    // the bytes that the sessions add to a snapshot when they are all full
	answer     Answer
	stage      callStage
	length     int // the length of the command or query
	isSent     bool
	sendAt     raft.Instant
	leader     raft.Member // the leader to which the request was last sent
	point      raft.ReadPoint

	greeting          [greetingBytes]byte
	session, sequence uint64 // for the next command; the session is 0 until the greeting is applied
}

type callStage uint8

const (
	idle callStage = iota
	calling
	asking
	answered
)

// The session table has one session for each slot of the configuration from the start, so no session is ever evicted. A
// command's sequence number is the log index of the board's previous command. After a restart, the board first proposes
// a greeting, which is an entry with a random number, and uses that entry's index. Sequence numbers therefore keep
// rising through power failures and replacements, without being stored. A command and a greeting have these formats:
//
//	callMark, a command of package session
//	callMark, 0, the member (8 bytes), a random number (8 bytes)
//
// A snapshot consists of callMark, a length (4 bytes), the table's snapshot, and zeros that pad it to the size that it
// has when all sessions are full. A node without room for that size therefore refuses to start, instead of failing
// later.
const (
	callMark          = 0xc5e5_5ed7
	markBytes         = 4
	greetingBytes     = markBytes + 17
	snapshotHeadBytes = markBytes + 4

	// CallHeaderBytes is the length of the header that a [Caller] adds to a command.
	CallHeaderBytes = markBytes + session.HeaderBytes
)

// Init prepares the Caller for the node n. Call it before each start of the node, with the application's state machine
// in its initial state.
//
// The memory for the sessions must have exactly [raft.MaxMembers] slots. The buffer holds [CallHeaderBytes] and a
// request, and later the response, so it limits the length of both. Init returns false if the memory for the sessions
// is invalid, or if the buffer is shorter than CallHeaderBytes.
func (c *Caller) Init(n *Node, machine statemachine.Machine, sessions *session.Memory, buffer []byte) bool {
	*c = Caller{node: n, request: buffer}
	if len(sessions.Slots) != raft.MaxMembers || len(buffer) < CallHeaderBytes || !c.table.Format(sessions, machine) {
		return false
	}
	for id := raft.Index(1); id <= raft.MaxMembers; id++ {
		c.table.Apply(id, buffer[:session.PutOpen(buffer)])
	}
	c.tableBytes = snapshotHeadBytes + c.table.SnapshotBytes() - machine.SnapshotBytes() + len(sessions.Responses)
	return true
}

// Call starts to send a command, which it copies, and returns without waiting. [Caller.Answer] returns the response
// later. Call returns false, and does nothing, if the response to the previous request has not been taken yet.
//
// If the board loses power before the response arrives, the command is applied either once or not at all, and never
// after the board's next command.
func (c *Caller) Call(command []byte) bool { return c.begin(calling, command) }

// Ask is like [Caller.Call], but sends a linearizable query. The result reflects every command that any board had
// applied before Ask was called.
func (c *Caller) Ask(question []byte) bool { return c.begin(asking, question) }

func (c *Caller) begin(stage callStage, request []byte) bool {
	if c.stage != idle {
		return false
	}
	c.stage, c.length, c.isSent, c.sendAt = stage, len(request), false, 0
	copy(c.request[CallHeaderBytes:], request) // Poll refuses a request that did not fit.
	return true
}

// Answer returns the response to the current request, or nil if it has not arrived. Each response is returned only
// once, which frees the Caller for the next request. The response is valid until that request.
//
// The outcome is [Refused] only if the request is too long, and [Unknown] only if the board was removed from its
// cluster meanwhile. Otherwise, the requests of a removed or stopped board wait indefinitely, as if the board were cut
// off. Check the Reason even if the outcome is [Done], because [ResponseTooLong] means that there is no body.
func (c *Caller) Answer() *Answer {
	if c.stage != answered {
		return nil
	}
	c.stage = idle
	return &c.answer
}

// IsAnswered reports whether [Caller.Answer] would return a response.
func (c *Caller) IsAnswered() bool { return c.stage == answered }

func (c *Caller) end(outcome Outcome, reason Reason, body []byte) {
	if len(body) > len(c.request) {
		reason, body = ResponseTooLong, nil
	}
	c.stage, c.answer = answered, Answer{Outcome: outcome, Reason: reason, Body: c.request[:copy(c.request, body)]}
}

// Poll implements [Task]. It sends or retries the current request. Call it before each [Node.Poll], and after
// [Caller.Call] and [Caller.Ask].
func (c *Caller) Poll(now raft.Instant) raft.Instant {
	n := c.node
	if c.stage != calling && c.stage != asking {
		return Never
	}
	if CallHeaderBytes+c.length > min(len(c.request), int(n.settings.MaxMessageBytes)) {
		c.end(Refused, Reason(raft.TooLarge), nil)
		return Never
	}
	if !n.running() {
		return Never
	}
	if leader := n.driver.Node().Leader(); now >= c.sendAt || leader != c.leader {
		c.leader, c.sendAt = leader, now+raft.Instant(n.settings.ElectionTimeout/4)
		c.send()
	}
	if c.stage == asking && c.isSent {
		switch n.driver.Resolve(&c.point) {
		case raft.ReadReady:
			c.end(Done, OK, c.table.Query(c.request[CallHeaderBytes:][:c.length]))
		case raft.ReadLost:
			c.isSent = false
		case raft.ReadPending:
		}
	}
	return c.sendAt
}

func (c *Caller) send() {
	switch n := c.node; {
	case c.stage == asking && c.isSent: // The core retries the read by itself.
	case c.stage == asking:
		point, refusal := n.driver.Read(raft.Linearizable)
		c.point, c.isSent = point, refusal.Code == raft.OK
		n.applyAndAnswer()
	case c.session == 0:
		c.greet()
	case c.session != c.ownSession():
		if _, index := n.driver.Node().Configuration(); index <= n.driver.Node().Commit() { // An uncommitted change may be undone.
			c.loseSession()
		}
	default:
		c.isSent = true
		binary.LittleEndian.PutUint32(c.request, callMark)
		n.Submit(c.request[:markBytes+session.PutCommand(c.request[markBytes:], c.session, c.sequence, c.length)])
	}
}

func (c *Caller) greet() {
	if g, self := c.greeting[:], c.node.driver.Node().Self(); g[0] == 0 {
		binary.LittleEndian.PutUint32(g, callMark)
		binary.LittleEndian.PutUint64(g[markBytes+1:], uint64(self.Incarnation)<<32|uint64(self.ID))
		binary.LittleEndian.PutUint64(g[markBytes+9:], uint64(c.node.deps.Clock.Jitter(1<<63)))
	}
	c.node.Submit(c.greeting[:])
}

// ownSession returns the ID of this board's session, which follows from its slot, or 0 if the board is not a member.
func (c *Caller) ownSession() uint64 {
	core := c.node.driver.Node()
	configuration, _ := core.Configuration()
	for slot := range configuration.Members {
		if configuration.Find(core.Self()) == 1<<slot {
			return uint64(slot) + 1
		}
	}
	return 0
}

// loseSession gives up the session, because its slot may belong to another board by now.
func (c *Caller) loseSession() {
	c.session, c.greeting[0] = 0, 0
	if c.isSent {
		c.end(Unknown, OK, nil)
	}
}

// Apply implements [statemachine.Machine]. A board learns the response to its command by applying the command. If the
// board loads a snapshot that already covers the command, the session provides the response at the next retry.
func (c *Caller) Apply(index raft.Index, command []byte) []byte {
	if !isMarked(command) {
		return c.table.Wrapped().Apply(index, command)
	}
	if c.session == 0 && [greetingBytes]byte(command) == c.greeting {
		c.session, c.sequence, c.sendAt = c.ownSession(), uint64(index), 0
	}
	response := c.table.Apply(index, command[markBytes:]) // The table rejects a greeting, which has no other effect.
	id, sequence, _, _ := session.ParseCommand(command[markBytes:])
	if c.stage != calling || !c.isSent || id != c.session || sequence != c.sequence {
		return response
	}
	c.sequence = uint64(index)
	switch status, _, body := session.ParseResponse(response); status {
	case session.Done:
		c.end(Done, OK, body)
	case session.TooLong:
		c.end(Done, ResponseTooLong, nil)
	default:
		c.loseSession()
	}
	return response
}

// Query implements [statemachine.Machine].
func (c *Caller) Query(question []byte) []byte { return c.table.Query(question) }

// SnapshotBytes implements [statemachine.Machine].
func (c *Caller) SnapshotBytes() int { return c.tableBytes + c.table.Wrapped().SnapshotBytes() }

// Save implements [statemachine.Machine].
func (c *Caller) Save(into []byte) int {
	size := c.SnapshotBytes()
	if len(into) < size {
		return 0
	}
	clear(into[:size])
	length := c.table.Save(into[snapshotHeadBytes:size])
	if length == 0 {
		return 0
	}
	binary.LittleEndian.PutUint64(into, uint64(length)<<32|callMark)
	return size
}

// Load implements [statemachine.Machine].
func (c *Caller) Load(from []byte) statemachine.Damage {
	if isMarked(from) {
		table := from[snapshotHeadBytes:]
		return c.table.Load(table[:min(uint32(len(table)), binary.LittleEndian.Uint32(from[markBytes:]))])
	}
	return c.table.Wrapped().Load(from)
}

// programsCommand returns the application's command in an entry, without the header that a Caller has added. A greeting
// holds no command.
func programsCommand(entry []byte) (command []byte, isGreeting bool) {
	if !isMarked(entry) {
		return entry, false
	}
	return entry[CallHeaderBytes:], entry[markBytes] == 0
}

func isMarked(bytes []byte) bool {
	return len(bytes) >= CallHeaderBytes && binary.LittleEndian.Uint32(bytes) == callMark
}
