package workload

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/runhash"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// A Custom workload replaces the registers and their clients by a test's own. Package simtest
// implements it.
//
// Its methods are called by the run that it was given to, in one goroutine.
type Custom interface {
	// Begin is called first.
	Begin(*Run)
	// Machine makes the machine of a server that starts, in its first state and
	// within a table of sessions. Servers are numbered from 1.
	Machine(server int) statemachine.Machine
	// Next is what a client does next: a command or a question, to be asked until
	// Answered or Lost. Clients are numbered from 0.
	Next(client int) (body []byte, question bool)
	// Answered delivers the response. fresh is false for a read that may be stale.
	Answered(client int, response []byte, fresh bool)
	// Lost is called when a client abandons its command, which may have taken effect, or may
	// still.
	Lost(client int)
	// Over is called when a client's abandoned commands can no longer take effect.
	Over(client int)
	// End is called when the run is over, if no rule was broken.
	End()
}

// A Run is the run that a custom workload takes part in.
type Run struct{ Workload *Workload }

// Draw is a choice below a bound, which must not be zero, from the run's decisions. Zero
// should be the quiet choice.
func (r *Run) Draw(bound uint64) uint64 { return r.Workload.Decisions.Draw(bound) }

// Now is the true time since the start, in nanoseconds.
func (r *Run) Now() uint64 { return r.Workload.Now }

// Fail ends the run: a rule is broken. The first failure counts.
func (r *Run) Fail(rule, what string) { r.Workload.Fail(rule, "%s", what) }

// customLostEvery is the minimum number of answers between two abandoned commands. Only one may
// be open at a time, because each doubles the linearizability search.
const customLostEvery = 16

// sessionLength is how many operations a custom client does in a session, on average,
// before it begins anew as if it had been started again. That gives the cluster
// something to commit even where clients do nothing but ask.
const sessionLength = 32

// customClientsAct lets some custom clients act: one reads, or some propose together.
func (w *Workload) customClientsAct(s *cluster.Server) {
	if w.Quiet || w.Now < w.faults.QuietUntil {
		return
	}
	w.proposers = w.proposers[:0]
	count := w.Decisions.Between(1, uint64(w.Options.BatchMax))
	bytes := 0
	for range w.Clients {
		if uint64(len(w.proposers)) == count {
			break
		}
		before := w.Turn
		c := w.next(&w.Turn)
		if c.Doing != Idle && c.retryAt > w.Now {
			continue
		}
		w.continueCustom(c)
		bytes += len(c.command)
		if len(w.proposers) > 0 && (c.Doing == reading || bytes > int(w.Options.MaxMessageBytes)) {
			w.Turn = before // the next time it is the first
			break
		}
		c.retryAt = w.Now + w.requestTimeout()
		if c.Doing == reading {
			w.readCustom(s, c)
			return
		}
		w.proposers = append(w.proposers, c)
	}
	if len(w.proposers) > 0 && s.Responsive() {
		w.proposeCustom(s)
	}
}

// continueCustom has a client wait for its command a little longer, or begin something.
func (w *Workload) continueCustom(c *Client) {
	if w.mayAbandonCustom(c) && w.Decisions.Chance(w.Options.GiveUps) {
		w.Coverage[coverage.GivenUp]++
		w.abandonCustom(c)
		c.Doing = Idle
	}
	if c.Doing != Idle {
		w.Coverage[coverage.Retries]++
		return
	}
	c.Since = w.Now
	c.Attempts = 0
	c.Serial++
	if c.customLost == 0 && w.Decisions.Draw(sessionLength) == sessionLength-1 {
		c.Session = 0
	}
	if c.Session == 0 {
		c.Doing = opening
		c.command = append(c.command[:0], make([]byte, session.OpenBytes)...)
		session.PutOpen(c.command)
		return
	}
	body, question := w.Custom.Next(c.Number)
	w.Hash = runhash.MixBytes(w.Hash, body)
	if question {
		c.Doing = reading
		c.command = append(c.command[:0], body...)
		return
	}
	c.Doing = Commanding
	c.Sequence++
	c.command = append(append(c.command[:0], make([]byte, session.HeaderBytes)...), body...)
	session.PutCommand(c.command, c.Session, c.Sequence, len(body))
}

// proposeCustom proposes the commands of the proposers.
func (w *Workload) proposeCustom(s *cluster.Server) {
	for i, c := range w.proposers {
		if w.Decisions.Chance(w.Options.LateRequests) && !w.Healed {
			w.delayRequest(c, c.command)
		}
		w.Batch[i] = raft.Entry{Data: c.command}
	}
	w.submit(s)
}

// readCustom asks a server, or another, a client's question.
func (w *Workload) readCustom(s *cluster.Server, c *Client) {
	mode := [...]raft.ReadMode{raft.Linearizable, raft.Linearizable, raft.Lease, raft.Stale}[w.Decisions.Draw(4)]
	if w.Decisions.Draw(2) == 1 {
		s = w.AnyServer()
	}
	if s.Responsive() {
		w.Read(s, mode, c)
	}
}

// customReader is a client that waits for the answer to a question, and may as well
// ask it somewhere else; or nil.
func (w *Workload) customReader() *Client {
	for range w.Clients {
		if c := w.next(&w.readTurn); c.Doing == reading {
			return c
		}
	}
	return nil
}

// serveCustom answers a read.
func (w *Workload) serveCustom(s *cluster.Server, q *Query) {
	if q.waits() {
		w.customAnswered(q.client, s.Custom.Machine.Query(q.client.command), w.IsLinearizable(q.Point.Mode))
	}
}

// customAnswered completes an operation.
func (w *Workload) customAnswered(c *Client, response []byte, fresh bool) {
	w.Hash = runhash.MixBytes(w.Hash, response)
	if c.Doing == Commanding {
		w.closeAbandonedCustom(c)
	}
	c.Doing = Idle
	w.customAnswers++
	w.Custom.Answered(c.Number, response, fresh)
}

// mayAbandonCustom reports whether a client may give up its command.
func (w *Workload) mayAbandonCustom(c *Client) bool {
	return c.Doing == Commanding && c.Attempts > 0 && !w.Healed && w.customLost == 0 && w.customAnswers >= customLostEvery
}

// abandonCustom abandons a client's command.
func (w *Workload) abandonCustom(c *Client) {
	w.Custom.Lost(c.Number)
	w.customLost++
	c.customLost++
	w.customAnswers = 0
}

// handleCustomSessionEnded handles a command whose session has ended. It can no longer take effect.
func (w *Workload) handleCustomSessionEnded(c *Client) {
	w.abandonCustom(c)
	w.closeAbandonedCustom(c)
	c.Session = 0
	c.Doing = Idle
}

// closeAbandonedCustom notes that what a client has lost can take effect no more.
func (w *Workload) closeAbandonedCustom(c *Client) {
	if c.customLost > 0 {
		w.Custom.Over(c.Number)
	}
	w.customLost -= c.customLost
	c.customLost = 0
}
