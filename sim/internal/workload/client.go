package workload

import (
	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/rules"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// A Client performs one operation at a time on the registers, and sends its commands within a session. It retries a
// command, possibly at another server, until it gets a response or gives up.
type Client struct {
	Number   int
	Session  uint64 // the ID of the client's session, or 0 if it has no session
	Sequence uint64 // the sequence number of the client's last command
	Serial   uint64 // numbers the client's operations, so that a late response to an earlier operation is recognized
	Doing    clientState
	Since    uint64    // when the current operation began
	retryAt  uint64    // when the current request times out
	Attempts int       // how many copies of the current command may have reached a leader's log
	proposed raft.Term // the term in which a leader first accepted the current command, or 0
	floor    uint64    // the highest log index whose effect any client had seen when the operation began
	register uint8     // the register of the current operation
	Input    linearizability.RegisterInput
	invoked  int64              // the history's timestamp for the start of the operation
	lost     []abandonedCommand // the session's abandoned commands that may still take effect

	command    []byte // with a custom workload, the current query, or the current command with its session header
	customLost int    // with a custom workload, the number of abandoned commands that may still take effect
}

// clientState is what a client is doing.
type clientState uint8

// The states of a client.
const (
	Idle       clientState = iota // has no operation in progress
	Opening                       // waits for a session to be opened
	Commanding                    // waits for the response to a command
	Reading                       // waits for the result of a read
)

// An abandonedCommand locates an abandoned operation in the history.
type abandonedCommand struct {
	register uint8
	at       int // the operation's index in the register's history
}

// ClientsAct handles a Client event, and schedules the next such event. Either some clients propose a batch of
// commands, or one client reads.
func (w *Workload) ClientsAct() {
	o := &w.Options
	w.Queue.Push(events.Event{At: w.Now + w.Decisions.Between(o.ClientEvery/2, 2*o.ClientEvery), Kind: events.Client})
	s := w.Leader
	if s == nil || w.Decisions.Draw(8) == 7 {
		s = w.AnyServer()
	}
	if w.Custom != nil {
		w.customClientsAct(s)
		return
	}
	if w.Decisions.Chance(o.Reads) {
		mode := [...]raft.ReadMode{raft.Linearizable, raft.Linearizable, raft.Lease, raft.Stale}[w.Decisions.Draw(4)]
		if w.Decisions.Draw(2) == 1 {
			s = w.AnyServer()
		}
		if s.Responsive() && w.ClientsCanReach(s) {
			w.Read(s, mode, w.NextReader())
		}
		return
	}
	if s.Responsive() && w.ClientsCanReach(s) && !w.Quiet && w.Now >= w.faults.QuietUntil {
		w.Propose(s)
	}
}

// next advances a round-robin index, Turn or readTurn, and returns the client whose turn it is.
func (w *Workload) next(turn *int) *Client {
	*turn = (*turn + 1) % len(w.Clients)
	return &w.Clients[*turn]
}

// NextReader returns a client that can begin a read, or nil if all clients are busy. A client whose earlier read has
// timed out abandons that read. With a custom workload, NextReader instead returns a client whose query can be sent
// again.
func (w *Workload) NextReader() *Client {
	if w.Custom != nil {
		return w.customReader()
	}
	for range w.Clients {
		c := w.next(&w.readTurn)
		if c.Doing == Reading && c.retryAt <= w.Now {
			w.History.close(c.register)
			c.Doing = Idle
		}
		if c.Doing == Idle {
			return c
		}
	}
	return nil
}

// nextCommand encodes a client's next command into a buffer, and returns the command's length. The command is either
// new, or a retry after a timeout. nextCommand returns 0 if the client has nothing to send.
func (w *Workload) nextCommand(c *Client, into []byte) int {
	if c.Doing != Idle && c.retryAt > w.Now {
		return 0
	}
	switch c.Doing {
	case Reading:
		w.History.close(c.register)
		c.Doing = Idle
		w.traceAbandoned(c, "gives up")
	case Commanding:
		if w.Decisions.Chance(w.Options.GiveUps) && !w.Healed && w.History.lost < lostMax-len(w.Clients) {
			w.giveUp(c)
		} else {
			w.Coverage[coverage.Retries]++
		}
	case Idle, Opening:
	}
	if c.Doing == Idle && !w.beginCommand(c) {
		return 0
	}
	c.retryAt = w.Now + w.requestTimeout()
	if c.Doing == Opening {
		return session.PutOpen(into)
	}
	return c.Put(into)
}

// requestTimeout returns how long clients wait for a response before they retry.
func (w *Workload) requestTimeout() uint64 {
	if w.Healed {
		return w.Options.ElectionTimeout / 4
	}
	return w.Options.RequestTimeout
}

// beginCommand makes an idle client begin a command, or open a session if the client has none. It returns false if
// every register has reached its limit of concurrent operations.
func (w *Workload) beginCommand(c *Client) bool {
	c.Since = w.Now
	c.Attempts = 0
	c.proposed = 0
	c.Serial++
	if c.Session == 0 {
		c.Doing = Opening
		return true
	}
	target, found := w.History.choose(w.chooseRegister())
	if !found {
		return false
	}
	w.counter++
	c.Doing = Commanding
	c.register = target
	c.Sequence++
	c.Input = linearizability.RegisterInput{Kind: linearizability.Write, Value: w.counter}
	switch w.Decisions.Draw(4) {
	case 1:
		if w.History.unknown[target] < unknownMax {
			c.Input.Kind = linearizability.Add
			c.Input.Value = 1 + w.Decisions.Draw(8)
		}
	case 2, 3:
		c.Input.Kind = linearizability.CompareAndSwap
		c.Input.Expected = w.History.last[target]
	}
	w.Invoke(c)
	return true
}

// Invoke records that a client begins an operation.
func (w *Workload) Invoke(c *Client) {
	w.History.open(c.register)
	c.invoked = w.History.stamp()
	if w.Emit != nil {
		w.traceClient(trace.Invoke, c, c.describeRequest())
	}
	c.floor = w.witness.Told()
}

// chooseRegister chooses a register at random. If Options.HotRegisters is not 0, it usually chooses among that many
// registers, so that operations conflict more often.
func (w *Workload) chooseRegister() uint8 {
	choice := w.Decisions.Draw(register.Registers)
	if w.Options.HotRegisters > 0 && w.Decisions.Draw(4) != 0 {
		choice %= uint64(w.Options.HotRegisters)
	}
	return uint8(choice)
}

// Put encodes the client's current command, with its session header, into a buffer, and returns the length.
func (c *Client) Put(into []byte) int {
	command := into[session.HeaderBytes:]
	length := 0
	switch c.Input.Kind {
	case linearizability.Write:
		length = register.PutWrite(command, c.register, c.Input.Value)
	case linearizability.Add:
		length = register.PutAdd(command, c.register, c.Input.Value)
	case linearizability.CompareAndSwap:
		length = register.PutCompareAndSwap(command, c.register, c.Input.Expected, c.Input.Value)
	case linearizability.Read:
	}
	return session.PutCommand(into, c.Session, c.Sequence, length)
}

// giveUp abandons a client's command. If a leader may have accepted the command, the outcome stays unknown: the command
// may take effect at any time until a later command of the client is answered.
func (w *Workload) giveUp(c *Client) {
	w.Coverage[coverage.GivenUp]++
	c.Doing = Idle
	w.traceAbandoned(c, "gives up")
	if c.Attempts == 0 {
		w.History.close(c.register) // No leader has accepted the command, so it has no effect.
		return
	}
	w.History.lost++
	c.lost = append(c.lost, abandonedCommand{c.register, w.History.abandon(c)})
}

// lostMax is how many operations may be in progress on all registers together. An abandoned command counts as in
// progress, so clients abandon a command only while that leaves room for one more operation of each client. Otherwise,
// abandoned commands could block all registers.
const lostMax = openMax * register.Registers

// Answered delivers the response to a client's proposal. It returns false if the client no longer waits for that
// response, or if a fault loses the response.
func (w *Workload) Answered(c *Client, serial uint64, response []byte) bool {
	if c.Serial != serial || c.Doing == Idle || c.Doing == Reading {
		return false // The response is late: the client has given up, or already has a response.
	}
	if w.Decisions.Chance(w.Options.LostResponses) && !w.Healed {
		w.Coverage[coverage.LostResponses]++
		return false
	}
	w.Evaluated[rules.AtAnswer]++
	status, id, wrapped := session.ParseResponse(response)
	switch {
	case status == session.Opened && c.Doing == Opening:
		c.Session = id
		c.Sequence = 0
		c.Doing = Idle
		w.Coverage[coverage.OpenedSessions]++
	case status == session.Done && c.Doing == Commanding:
		w.handleDone(c, wrapped)
	case status == session.Ended && c.Doing == Commanding:
		w.handleSessionEnded(c)
	default:
		w.Fail("session", "client %d was answered %v to command %d of session %d", c.Number, status, c.Sequence, c.Session)
	}
	return true
}

// handleDone handles the response to an applied command. The earlier commands of the same session can no longer take
// effect.
func (w *Workload) handleDone(c *Client, response []byte) {
	if w.Custom != nil {
		w.customAnswered(c, response, true)
		return
	}
	outcome, value := register.ParseResponse(response)
	out := linearizability.RegisterOutput{Failed: outcome == register.Mismatch, Value: value}
	if outcome == register.Malformed {
		w.Fail("session", "client %d was told that its command is malformed", c.Number)
	}
	if w.Options.CheckHistories {
		w.failIfBroken(w.witness.Answered(c.floor, c.Session, c.Sequence, out))
	}
	w.closeAbandoned(c)
	if w.Emit != nil {
		w.traceClient(trace.Answer, c, c.describeResponse(out))
	}
	w.History.Complete(c, out)
	c.Doing = Idle
}

// handleSessionEnded handles a command that was rejected because its session has ended. The command can no longer take
// effect, but if it was proposed more than once, another copy may have taken effect before the session ended.
func (w *Workload) handleSessionEnded(c *Client) {
	w.Coverage[coverage.EndedSessions]++
	if w.Custom != nil {
		w.handleCustomSessionEnded(c)
		return
	}
	w.traceAbandoned(c, "loses its session during")
	w.closeAbandoned(c)
	if c.Attempts > 1 {
		w.History.closeAbandoned(c.register, w.History.abandon(c))
	} else {
		w.History.close(c.register)
	}
	c.Session = 0
	c.Doing = Idle
}

// closeAbandoned records that a client's abandoned commands can no longer take effect.
func (w *Workload) closeAbandoned(c *Client) {
	for _, command := range c.lost {
		w.History.closeAbandoned(command.register, command.at)
	}
	w.History.lost -= len(c.lost)
	c.lost = c.lost[:0]
}

// WaitingClient returns a client that still waits for an operation that began before the given time, or nil.
func (w *Workload) WaitingClient(before uint64) *Client {
	for i := range w.Clients {
		if c := &w.Clients[i]; c.Doing != Idle && c.Since < before {
			return c
		}
	}
	return nil
}
