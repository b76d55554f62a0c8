package workload

import (
	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/machine"
	"github.com/driftless-raft/driftless/sim/internal/rules"
	"github.com/driftless-raft/driftless/statemachine/register"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// Bounds within which a search is cheap: operations open on one register at a time,
// and operations on one until it must be alone with one of known outcome.
const (
	openMax    = 5
	stretchMax = linearizability.OperationsMax * 2 / 3
	// An addition with an unknown outcome doubles what a register may hold; a
	// write only adds to it.
	blindMax = 2
)

// A history is what clients have seen of each register.
type history struct {
	stamps     int64
	lost       int // operations given up that are not over
	operations [register.Registers][]linearizability.RegisterOperation
	opened     [register.Registers]int    // operations that are not over
	stretch    [register.Registers]int    // operations since one was alone
	alone      [register.Registers]bool   // the one that is open must stay alone
	blind      [register.Registers]int    // operations of unknown outcome since one of known
	last       [register.Registers]uint64 // what a register was last seen to hold
}

func (h *history) reset() {
	for i := range h.operations {
		h.operations[i] = h.operations[i][:0]
		h.opened[i] = 0
		h.stretch[i] = 0
		h.alone[i] = false
		h.blind[i] = 0
		h.last[i] = 0
	}
	h.stamps = 0
	h.lost = 0
}

// stamp is a time that differs from all before.
func (h *history) stamp() int64 {
	h.stamps++
	return h.stamps
}

// choose is the first register from one on that may take another operation.
func (h *history) choose(from uint8) (uint8, bool) {
	for i := range uint8(register.Registers) {
		at := (from + i) % register.Registers
		if h.opened[at] < openMax && (h.stretch[at] < stretchMax || h.opened[at] == 0) {
			return at, true
		}
	}
	return 0, false
}

// open notes that an operation begins.
func (h *history) open(at uint8) {
	h.alone[at] = h.stretch[at] >= stretchMax
	h.opened[at]++
}

// close ends an operation without adding it to the history.
func (h *history) close(at uint8) { h.opened[at]-- }

// Complete records the output of a client's operation.
func (h *history) Complete(c *Client, out linearizability.RegisterOutput) {
	h.stretch[c.where]++
	if h.alone[c.where] {
		h.stretch[c.where] = 0
	}
	h.blind[c.where] = 0
	h.last[c.where] = out.Value
	h.add(c, linearizability.RegisterOperation{Returned: h.stamp(), Output: out})
	h.close(c.where)
}

// abandon records an operation with unknown outcome and returns its position. It stays open until
// closeAbandoned.
func (h *history) abandon(c *Client) int {
	h.stretch[c.where]++
	h.blind[c.where]++
	h.add(c, linearizability.RegisterOperation{Returned: linearizability.Open, Unknown: true})
	return len(h.operations[c.where]) - 1
}

// closeAbandoned records that an abandoned operation can no longer take effect.
func (h *history) closeAbandoned(where uint8, at int) {
	h.operations[where][at].Returned = h.stamp()
	h.close(where)
}

func (h *history) add(c *Client, o linearizability.RegisterOperation) {
	o.Client = c.Number
	o.Invoked = c.invoked
	o.Input = c.Input
	h.operations[c.where] = append(h.operations[c.where], o)
}

// failIfBroken fails the run if a witness has found something.
func (w *Workload) failIfBroken(rule linearizability.Rule, sentence string) {
	if rule != linearizability.Holds {
		w.Fail(string(rule), "%s", sentence)
	}
}

// Executed tells the witness of the first time that an entry was applied anywhere.
func (w *Workload) Executed(s *cluster.Server, e *raft.Entry) {
	id, sequence, command, ok := session.ParseCommand(machine.CommandOf(e.Data))
	if e.Kind != raft.Command || !ok {
		return // it opens a session
	}
	status, _, wrapped := session.ParseResponse(s.Machine.Answer(e.Index))
	switch {
	case status == session.StaleSequence:
		w.Coverage[coverage.StaleSequences]++
	case status == session.Done && !s.Machine.Registers.Ran:
		w.Coverage[coverage.RepeatedCommands]++
		w.detectDuplicate(e, id, sequence)
	}
	if !s.Machine.Registers.Ran {
		return
	}
	outcome, value := register.ParseResponse(wrapped)
	c, _ := register.ParseCommand(command)
	w.Evaluated[rules.AtExecution]++
	w.failIfBroken(w.witness.Executed(uint64(e.Index), id, sequence, int(c.Register), inputOf(&c),
		linearizability.RegisterOutput{Failed: outcome == register.Mismatch, Value: value}))
}

// inputOf is a command as the checks know it.
func inputOf(c *register.Command) linearizability.RegisterInput {
	kinds := [...]linearizability.RegisterKind{
		register.Write: linearizability.Write, register.Add: linearizability.Add,
		register.CompareAndSwap: linearizability.CompareAndSwap,
	}
	return linearizability.RegisterInput{Kind: kinds[c.Kind], Value: c.Value, Expected: c.Expected}
}

// CheckHistories searches for an order that explains what clients have seen of each register.
func (w *Workload) CheckHistories() {
	for i := range w.Clients {
		if c := &w.Clients[i]; c.Doing == Commanding && c.Attempts > 0 {
			w.History.abandon(c)
		}
	}
	for at, operations := range w.History.operations {
		report := linearizability.Check(&linearizability.Register, operations)
		w.Searches += uint64(report.Searches)
		w.Evaluated[rules.AtLinearizabilitySearch] += uint64(report.Searches)
		switch report.Verdict {
		case linearizability.Violated:
			w.Fail("linearizability", "register %d: %s", at, report.Sentence)
		case linearizability.Undecided:
			w.Undecided++
		case linearizability.Linearizable:
		}
	}
}

// detectDuplicate looks at a command that was not carried out again.
func (w *Workload) detectDuplicate(e *raft.Entry, session, sequence uint64) {
	for i := range w.Clients {
		if c := &w.Clients[i]; c.Session == session && c.Sequence == sequence && c.proposed != 0 && c.proposed != e.Term {
			w.CountRare(coverage.DuplicateAfterChange)
		}
	}
}
