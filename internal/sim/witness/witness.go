// Package witness checks clients' responses against the order in which the cluster applied the commands.
//
// Because it knows that order, it compares each response only once, at a cost of a few nanoseconds, and detects a
// violation sooner than [linearizability.Check]. It is also stricter, because it rejects a history that can be explained
// only by an order other than the log's.
package witness

import (
	"fmt"

	"github.com/driftless-raft/driftless/linearizability"
)

// A Witness checks the responses that clients receive against the order in which a cluster applied its commands. The
// cluster's state must be a set of registers that behave like [linearizability.Register]. Each command is identified by its session and
// its sequence number within that session.
//
// Call [Witness.Reset] first. Then report events as they happen: [Witness.Executed] when a command is applied,
// [Witness.Answered] when a client receives the response to a command, and [Witness.Saw] when a client receives the
// result of a read. Each of these methods returns the [Rule] that the event violates and a sentence about the
// violation, or else [Holds] and "".
//
// A Witness is not safe for concurrent use.
type Witness struct {
	executions map[command]execution
	registers  []history
	observed   uint64 // the highest index whose effect any client has seen
}

// A Rule names an invariant that a [Witness] checks.
type Rule string

// These are the results of a [Witness]'s checks.
const (
	// Holds means that no invariant is violated.
	Holds Rule = ""
	// ExactlyOnce is violated if a command took effect twice, or was acknowledged but never took effect.
	ExactlyOnce Rule = "exactly-once"
	// Effect is violated if a command had the wrong effect, or if its response differs from its effect.
	Effect Rule = "effect"
	// RealTime is violated if an operation missed an effect that a client had seen before the operation began.
	RealTime Rule = "real-time"
	// Value is violated if a read returned a value that the register did not hold at the read's log index.
	Value Rule = "value"
)

// A command is identified by its session and its sequence number.
type command struct{ session, sequence uint64 }

type execution struct {
	index  uint64
	output linearizability.RegisterOutput
}

// A history lists a register's value after each command that was applied to it, in the order of the log.
type history []struct{ index, value uint64 }

// Reset prepares the witness for a new history with the given number of registers, which are numbered from 0 and
// initially hold 0. It reuses the witness's memory.
func (w *Witness) Reset(registers int) {
	if w.executions == nil {
		w.executions = map[command]execution{}
	}
	clear(w.executions)
	for len(w.registers) < registers {
		w.registers = append(w.registers, nil)
	}
	for i := range w.registers {
		w.registers[i] = append(w.registers[i][:0], struct{ index, value uint64 }{})
	}
	w.observed = 0
}

// Told returns the highest log index whose effect any client has seen. Every operation that begins later must see that
// effect. Call Told when a client begins an operation, and pass the result as floor when the operation ends.
func (w *Witness) Told() uint64 { return w.observed }

// Executed records that the command in the log entry at index was applied to a register, with the output out. Call it
// only for the first server that applies the entry, in the order of the indexes, and not for a retry that the session
// has deduplicated. It checks that the command has not taken effect before, and that its output is correct.
func (w *Witness) Executed(
	index, session, sequence uint64, register int, in linearizability.RegisterInput, out linearizability.RegisterOutput,
) (Rule, string) {
	c := command{session, sequence}
	if before, twice := w.executions[c]; twice {
		return ExactlyOnce, fmt.Sprintf("command %d of session %d was carried out at %d and again at %d",
			sequence, session, before.index, index)
	}
	w.executions[c] = execution{index, out}
	h := &w.registers[register]
	want := in.After((*h)[len(*h)-1].value)
	if out != want {
		return Effect, fmt.Sprintf("at %d register %d %s, but held %d before",
			index, register, linearizability.Register.Describe(in, out, false), (*h)[len(*h)-1].value)
	}
	*h = append(*h, struct{ index, value uint64 }{index, out.Value})
	return Holds, ""
}

// Answered checks the response out that a client received to a command. The argument floor is the result of
// [Witness.Told] from when the client first sent the command. The command must have been applied at a later index, and
// with the same output.
func (w *Witness) Answered(floor, session, sequence uint64, out linearizability.RegisterOutput) (Rule, string) {
	e, executed := w.executions[command{session, sequence}]
	switch {
	case !executed:
		return ExactlyOnce, fmt.Sprintf("a client's write was acknowledged, but is lost (no server has applied command %d of session %d)",
			sequence, session)
	case e.index <= floor:
		return RealTime, fmt.Sprintf("command %d of session %d took effect at %d, but %d had been told to a client before it was sent",
			sequence, session, e.index, floor)
	case e.output != out:
		return Effect, fmt.Sprintf("command %d of session %d was answered %+v, but came to %+v", sequence, session, out, e.output)
	}
	w.observed = max(w.observed, e.index)
	return Holds, ""
}

// Saw checks a read that found value in a register, at a server that had applied the log up to index. The argument
// floor is the result of [Witness.Told] from when the read began. For a stale read, pass 0 as floor and set stale, so
// that later operations are not required to see what the read saw.
func (w *Witness) Saw(floor, index uint64, register int, value uint64, stale bool) (Rule, string) {
	if index < floor {
		return RealTime, fmt.Sprintf("a read of register %d saw the state after %d, but %d had been told to a client before it was asked",
			register, index, floor)
	}
	h := w.registers[register]
	at := len(h) - 1
	for h[at].index > index {
		at--
	}
	if h[at].value != value {
		return Value, fmt.Sprintf("a read of register %d saw %d after %d, where it held %d", register, value, index, h[at].value)
	}
	if !stale {
		w.observed = max(w.observed, index)
	}
	return Holds, ""
}
