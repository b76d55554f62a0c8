package workload

import (
	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/rules"
	"github.com/driftless-raft/driftless/statemachine/register"
	"github.com/driftless-raft/driftless/statemachine/session"
	"github.com/driftless-raft/driftless/trace"
)

// A Client does one operation after the other on the registers, within a session. It
// asks one server after the other until it has an answer, or gives up.
type Client struct {
	Number   int
	Session  uint64 // 0: it has none
	Sequence uint64 // of its last command
	Serial   uint64 // counts its operations, so that an answer to an earlier one is known
	Doing    clientState
	Since    uint64    // when it began
	retryAt  uint64    // when it asks again
	Attempts int       // how many of its proposals a leader took
	proposed raft.Term // in which the first was
	floor    uint64    // the highest index that any client had seen when it began
	where    uint8     // the register
	Input    linearizability.RegisterInput
	invoked  int64
	lost     []abandonedCommand // of this session, given up and perhaps not over

	command    []byte // of a custom workload: what is asked, header included
	customLost int    // and how many before it were given up and are perhaps not over
}

// clientState is what a client is doing.
type clientState uint8

// What clients do.
const (
	Idle clientState = iota
	opening
	Commanding
	reading
)

// A abandonedCommand is an operation in a register's history that was given up.
type abandonedCommand struct {
	where uint8
	at    int
}

// ClientsAct is the event of the clients' next operations: some of them propose
// commands together, or one reads.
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

// next is the client whose turn it is to propose, or to read: each comes round.
func (w *Workload) next(turn *int) *Client {
	*turn = (*turn + 1) % len(w.Clients)
	return &w.Clients[*turn]
}

// NextReader is an idle client, or nil if all wait for answers. One that has waited
// too long for a read does not any longer.
func (w *Workload) NextReader() *Client {
	if w.Custom != nil {
		return w.customReader()
	}
	for range w.Clients {
		c := w.next(&w.readTurn)
		if c.Doing == reading && c.retryAt <= w.Now {
			w.History.close(c.where)
			c.Doing = Idle
		}
		if c.Doing == Idle {
			return c
		}
	}
	return nil
}

// nextCommand has a client write its next command, and returns its length: a new one,
// or the last one again if it has waited long enough. It returns 0 if there is
// nothing to do.
func (w *Workload) nextCommand(c *Client, into []byte) int {
	if c.Doing != Idle && c.retryAt > w.Now {
		return 0
	}
	switch c.Doing {
	case reading:
		w.History.close(c.where)
		c.Doing = Idle
		w.traceAbandoned(c, "gives up")
	case Commanding:
		if w.Decisions.Chance(w.Options.GiveUps) && !w.Healed && w.History.lost < lostMax-len(w.Clients) {
			w.giveUp(c)
		} else {
			w.Coverage[coverage.Retries]++
		}
	case Idle, opening:
	}
	if c.Doing == Idle && !w.beginCommand(c) {
		return 0
	}
	c.retryAt = w.Now + w.requestTimeout()
	if c.Doing == opening {
		return session.PutOpen(into)
	}
	return c.Put(into)
}

// requestTimeout is how long clients wait for an answer.
func (w *Workload) requestTimeout() uint64 {
	if w.Healed {
		return w.Options.ElectionTimeout / 4
	}
	return w.Options.RequestTimeout
}

// beginCommand has an idle client begin an operation. It returns false if the registers it
// would like are too busy.
func (w *Workload) beginCommand(c *Client) bool {
	c.Since = w.Now
	c.Attempts = 0
	c.proposed = 0
	c.Serial++
	if c.Session == 0 {
		c.Doing = opening
		return true
	}
	where, found := w.History.choose(w.chooseRegister())
	if !found {
		return false
	}
	w.counter++
	c.Doing = Commanding
	c.where = where
	c.Sequence++
	c.Input = linearizability.RegisterInput{Kind: linearizability.Write, Value: w.counter}
	switch w.Decisions.Draw(4) {
	case 1:
		if w.History.blind[where] < blindMax {
			c.Input.Kind = linearizability.Add
			c.Input.Value = 1 + w.Decisions.Draw(8)
		}
	case 2, 3:
		c.Input.Kind = linearizability.CompareAndSwap
		c.Input.Expected = w.History.last[where]
	}
	w.Invoke(c)
	return true
}

// Invoke notes that a client begins an operation.
func (w *Workload) Invoke(c *Client) {
	w.History.open(c.where)
	c.invoked = w.History.stamp()
	if w.Emit != nil {
		w.traceClient(trace.Invoke, c, c.describeRequest())
	}
	c.floor = w.witness.Told()
}

// chooseRegister is uniform, or prefers some.
func (w *Workload) chooseRegister() uint8 {
	choice := w.Decisions.Draw(register.Registers)
	if w.Options.HotRegisters > 0 && w.Decisions.Draw(4) != 0 {
		choice %= uint64(w.Options.HotRegisters)
	}
	return uint8(choice)
}

// Put writes a client's command.
func (c *Client) Put(into []byte) int {
	command := into[session.HeaderBytes:]
	length := 0
	switch c.Input.Kind {
	case linearizability.Write:
		length = register.PutWrite(command, c.where, c.Input.Value)
	case linearizability.Add:
		length = register.PutAdd(command, c.where, c.Input.Value)
	case linearizability.CompareAndSwap:
		length = register.PutCompareAndSwap(command, c.where, c.Input.Expected, c.Input.Value)
	case linearizability.Read:
	}
	return session.PutCommand(into, c.Session, c.Sequence, length)
}

// giveUp abandons a client's command. Its outcome stays unknown, but it can no longer take effect
// once the client's next command is answered.
func (w *Workload) giveUp(c *Client) {
	w.Coverage[coverage.GivenUp]++
	c.Doing = Idle
	w.traceAbandoned(c, "gives up")
	if c.Attempts == 0 {
		w.History.close(c.where) // no leader has accepted it
		return
	}
	w.History.lost++
	c.lost = append(c.lost, abandonedCommand{c.where, w.History.abandon(c)})
}

// lostMax is how many operations may be open: with no more commands given up than
// that leaves, every client finds a register for its next one.
const lostMax = openMax * register.Registers

// Answered delivers the response to a client's proposal. It reports whether the client received
// it and was still waiting.
func (w *Workload) Answered(c *Client, serial uint64, response []byte) bool {
	if c.Serial != serial || c.Doing == Idle || c.Doing == reading {
		return false // late: it has given up, or has another answer
	}
	if w.Decisions.Chance(w.Options.LostResponses) && !w.Healed {
		w.Coverage[coverage.LostResponses]++
		return false
	}
	w.Evaluated[rules.AtAnswer]++
	status, id, wrapped := session.ParseResponse(response)
	switch {
	case status == session.Opened && c.Doing == opening:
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

// handleDone handles an applied command. Earlier commands of its session can no longer take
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

// handleSessionEnded handles a command whose session has ended. It can no longer take effect, and
// had none if it was proposed only once.
func (w *Workload) handleSessionEnded(c *Client) {
	w.Coverage[coverage.EndedSessions]++
	if w.Custom != nil {
		w.handleCustomSessionEnded(c)
		return
	}
	w.traceAbandoned(c, "has no session any more for")
	w.closeAbandoned(c)
	if c.Attempts > 1 {
		w.History.closeAbandoned(c.where, w.History.abandon(c))
	} else {
		w.History.close(c.where)
	}
	c.Session = 0
	c.Doing = Idle
}

// closeAbandoned records that a client's abandoned commands can no longer take effect.
func (w *Workload) closeAbandoned(c *Client) {
	for _, l := range c.lost {
		w.History.closeAbandoned(l.where, l.at)
	}
	w.History.lost -= len(c.lost)
	c.lost = c.lost[:0]
}

// WaitingClient is a client that still waits for the answer to an operation it began
// before a time, or nil.
func (w *Workload) WaitingClient(before uint64) *Client {
	for i := range w.Clients {
		if c := &w.Clients[i]; c.Doing != Idle && c.Since < before {
			return c
		}
	}
	return nil
}
