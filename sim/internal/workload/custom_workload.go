package workload

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/runhash"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// A Custom workload replaces the registers and their clients with a test's own state machine and clients. Package
// simtest implements this interface.
//
// The run calls all methods from a single goroutine.
type Custom interface {
	// Begin is called before any other method.
	Begin(*Run)
	// Machine returns a new state machine for a server that starts. The state machine must be in its initial state, and
	// wrapped in a session table. Servers are numbered from 1.
	Machine(server int) statemachine.Machine
	// Next returns a client's next command, or its next query if question is true. The client retries until the run
	// calls Answered or Lost. Clients are numbered from 0.
	Next(client int) (body []byte, question bool)
	// Answered delivers the response. fresh is false for a read that may be stale.
	Answered(client int, response []byte, fresh bool)
	// Lost is called when a client abandons its command, or when the command's session has ended. The command may
	// already have taken effect, or may take effect until Over is called.
	Lost(client int)
	// Over is called when a client's abandoned commands can no longer take effect.
	Over(client int)
	// End is called at the end of the run, unless an invariant was violated.
	End()
}

// A Run gives a custom workload access to the simulation's random decisions and time, and lets it report a failure.
type Run struct{ Workload *Workload }

// Draw returns a number below bound, which must not be zero, from the run's decisions. Let zero stand for the simplest
// choice, because shrinking replaces choices with zero.
func (r *Run) Draw(bound uint64) uint64 { return r.Workload.Decisions.Draw(bound) }

// Now returns the simulated time since the start of the run, in nanoseconds.
func (r *Run) Now() uint64 { return r.Workload.Now }

// Fail ends the run because the named invariant was violated. Only the first failure of a run is reported.
func (r *Run) Fail(rule, what string) { r.Workload.Fail(rule, "%s", what) }

// customLostEvery is the number of responses that must follow an abandoned command before a client may give up on
// another command. In addition, no client gives up while an abandoned command may still take effect, because each
// unknown outcome can double the work of the linearizability search.
const customLostEvery = 16

// sessionLength is the average number of operations after which a custom client opens a new session, as if it had been
// restarted. Opening sessions gives the cluster entries to commit even if the clients only send queries.
const sessionLength = 32

// customClientsAct lets the clients of a custom workload act: either one client reads, or some clients propose a batch
// of commands at s.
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
		if len(w.proposers) > 0 && (c.Doing == Reading || bytes > int(w.Options.MaxMessageBytes)) {
			w.Turn = before // This client goes first next time.
			break
		}
		c.retryAt = w.Now + w.requestTimeout()
		if c.Doing == Reading {
			w.readCustom(s, c)
			return
		}
		w.proposers = append(w.proposers, c)
	}
	if len(w.proposers) > 0 && s.Responsive() {
		w.proposeCustom(s)
	}
}

// continueCustom prepares a custom client's next request, which is either a retry of its current operation or a new
// operation.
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
		c.Doing = Opening
		c.command = append(c.command[:0], make([]byte, session.OpenBytes)...)
		session.PutOpen(c.command)
		return
	}
	body, question := w.Custom.Next(c.Number)
	w.Hash = runhash.MixBytes(w.Hash, body)
	if question {
		c.Doing = Reading
		c.command = append(c.command[:0], body...)
		return
	}
	c.Doing = Commanding
	c.Sequence++
	c.command = append(append(c.command[:0], make([]byte, session.HeaderBytes)...), body...)
	session.PutCommand(c.command, c.Session, c.Sequence, len(body))
}

// proposeCustom proposes the commands of the clients in proposers as one batch.
func (w *Workload) proposeCustom(s *cluster.Server) {
	for i, c := range w.proposers {
		if w.Decisions.Chance(w.Options.LateRequests) && !w.Healed {
			w.delayRequest(c, c.command)
		}
		w.Batch[i] = raft.Entry{Data: c.command}
	}
	w.submit(s)
}

// readCustom sends a client's query either to s or to a random server.
func (w *Workload) readCustom(s *cluster.Server, c *Client) {
	mode := [...]raft.ReadMode{raft.Linearizable, raft.Linearizable, raft.Lease, raft.Stale}[w.Decisions.Draw(4)]
	if w.Decisions.Draw(2) == 1 {
		s = w.AnyServer()
	}
	if s.Responsive() {
		w.Read(s, mode, c)
	}
}

// customReader returns a client that waits for the result of a query, or nil. The caller can send the same query to
// another server, because a query has no effect.
func (w *Workload) customReader() *Client {
	for range w.Clients {
		if c := w.next(&w.readTurn); c.Doing == Reading {
			return c
		}
	}
	return nil
}

// serveCustom answers a read from the server's custom state machine, if the client is still waiting.
func (w *Workload) serveCustom(s *cluster.Server, q *Query) {
	if q.waits() {
		w.customAnswered(q.client, s.Custom.Machine.Query(q.client.command), w.IsLinearizable(q.Point.Mode))
	}
}

// customAnswered completes a custom client's operation, and passes the response to the custom workload.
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

// handleCustomSessionEnded handles a custom client's command that was rejected because its session has ended. The
// custom workload is told that the outcome is unknown, and that the command can no longer take effect.
func (w *Workload) handleCustomSessionEnded(c *Client) {
	w.abandonCustom(c)
	w.closeAbandonedCustom(c)
	c.Session = 0
	c.Doing = Idle
}

// closeAbandonedCustom records that a custom client's abandoned commands can no longer take effect.
func (w *Workload) closeAbandonedCustom(c *Client) {
	if c.customLost > 0 {
		w.Custom.Over(c.Number)
	}
	w.customLost -= c.customLost
	c.customLost = 0
}
