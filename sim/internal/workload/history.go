package workload

import (
	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/internal/sim/witness"
	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/machine"
	"github.com/driftless-raft/driftless/sim/internal/rules"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// These limits keep the search for a linearization cheap. The search can split a register's history at an operation
// that overlaps no other operation and whose outcome is known. The operations between two such points are a stretch.
const (
	// openMax is the largest number of concurrent operations on one register.
	openMax = 5
	// stretchMax is the number of operations in a stretch at which clients stop overlapping their operations on that
	// register, so that the stretch ends.
	stretchMax = linearizability.OperationsMax * 2 / 3
	// unknownMax is the number of consecutive operations with unknown outcomes on a register after which clients begin
	// no more additions to that register. An addition with an unknown outcome can double the number of values that the
	// register may hold, whereas a write with an unknown outcome adds only one possible value.
	unknownMax = 2
)

// A history records the clients' operations on each register, for the linearizability check. Its arrays are indexed by
// register.
type history struct {
	stamps     int64 // the last timestamp that was handed out
	lost       int   // the number of abandoned operations that may still take effect
	operations [register.Registers][]linearizability.RegisterOperation
	opened     [register.Registers]int    // the number of operations in progress
	stretch    [register.Registers]int    // the number of operations in the current stretch
	alone      [register.Registers]bool   // the operation in progress overlaps no other, and is to end the stretch
	unknown    [register.Registers]int    // the number of unknown outcomes since the last known outcome
	last       [register.Registers]uint64 // the value that a client last saw
}

func (h *history) reset() {
	for i := range h.operations {
		h.operations[i] = h.operations[i][:0]
		h.opened[i] = 0
		h.stretch[i] = 0
		h.alone[i] = false
		h.unknown[i] = 0
		h.last[i] = 0
	}
	h.stamps = 0
	h.lost = 0
}

// stamp returns a logical timestamp that is greater than all earlier timestamps.
func (h *history) stamp() int64 {
	h.stamps++
	return h.stamps
}

// choose returns the first register on which another operation may begin, given openMax and stretchMax. It begins its
// search at from, and wraps around. The second result is false if there is no such register.
func (h *history) choose(from uint8) (uint8, bool) {
	for i := range uint8(register.Registers) {
		at := (from + i) % register.Registers
		if h.opened[at] < openMax && (h.stretch[at] < stretchMax || h.opened[at] == 0) {
			return at, true
		}
	}
	return 0, false
}

// open records that an operation on a register begins.
func (h *history) open(at uint8) {
	h.alone[at] = h.stretch[at] >= stretchMax
	h.opened[at]++
}

// close records that an operation on a register is no longer in progress. It adds nothing to the history.
func (h *history) close(at uint8) { h.opened[at]-- }

// Complete records the output of a client's operation.
func (h *history) Complete(c *Client, out linearizability.RegisterOutput) {
	h.stretch[c.register]++
	if h.alone[c.register] {
		h.stretch[c.register] = 0
	}
	h.unknown[c.register] = 0
	h.last[c.register] = out.Value
	h.add(c, linearizability.RegisterOperation{Returned: h.stamp(), Output: out})
	h.close(c.register)
}

// abandon records an operation with an unknown outcome, and returns the operation's index in its register's history.
// The operation counts as in progress until closeAbandoned is called.
func (h *history) abandon(c *Client) int {
	h.stretch[c.register]++
	h.unknown[c.register]++
	h.add(c, linearizability.RegisterOperation{Returned: linearizability.Open, Unknown: true})
	return len(h.operations[c.register]) - 1
}

// closeAbandoned records that an abandoned operation can no longer take effect.
func (h *history) closeAbandoned(target uint8, at int) {
	h.operations[target][at].Returned = h.stamp()
	h.close(target)
}

func (h *history) add(c *Client, o linearizability.RegisterOperation) {
	o.Client = c.Number
	o.Invoked = c.invoked
	o.Input = c.Input
	h.operations[c.register] = append(h.operations[c.register], o)
}

// failIfBroken takes the results of a check by [witness.Witness], and fails the run if they report a violation.
func (w *Workload) failIfBroken(rule witness.Rule, sentence string) {
	if rule != witness.Holds {
		w.Fail(string(rule), "%s", sentence)
	}
}

// Executed is called when the first server applies an entry. If the entry's command has reached the registers, Executed
// reports the command to the [witness.Witness], which thereby learns the order in which commands take effect.
func (w *Workload) Executed(s *cluster.Server, e *raft.Entry) {
	id, sequence, command, ok := session.ParseCommand(machine.CommandOf(e.Data))
	if e.Kind != raft.Command || !ok {
		return // The entry is not a command within a session.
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

// inputOf converts a command to the form that package linearizability uses.
func inputOf(c *register.Command) linearizability.RegisterInput {
	kinds := [...]linearizability.RegisterKind{
		register.Write: linearizability.Write, register.Add: linearizability.Add,
		register.CompareAndSwap: linearizability.CompareAndSwap,
	}
	return linearizability.RegisterInput{Kind: kinds[c.Kind], Value: c.Value, Expected: c.Expected}
}

// CheckHistories checks that each register's history is linearizable, by searching for a sequential order that explains
// all responses.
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

// detectDuplicate is called for a duplicate that the session table has suppressed. It counts
// coverage.DuplicateAfterChange if the duplicate is a client's latest command, and a leader first accepted that command
// in another term.
func (w *Workload) detectDuplicate(e *raft.Entry, session, sequence uint64) {
	for i := range w.Clients {
		if c := &w.Clients[i]; c.Session == session && c.Sequence == sequence && c.proposed != 0 && c.proposed != e.Term {
			w.CountRare(coverage.DuplicateAfterChange)
		}
	}
}
