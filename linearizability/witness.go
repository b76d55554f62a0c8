package linearizability

import "fmt"

// Witness checks clients' responses against the order in which commands were applied. The zero
// value is ready; Reset restores it and keeps its memory.
//
// A method that finds something wrong returns the rule that is broken and a sentence
// about it, else Holds.
type Witness struct {
	executions map[command]execution
	registers  []history
	observed   uint64 // the highest index whose effect any client has seen
}

// Rule is what a witness can find broken.
type Rule string

// The rules.
const (
	Holds Rule = "" // none is
	// ExactlyOnce: a command took effect twice, or never although it was answered.
	ExactlyOnce Rule = "exactly-once"
	// Effect: a command had the wrong effect, or a response that differs from its effect.
	Effect Rule = "effect"
	// RealTime: an operation missed an effect that a client had seen before it began.
	RealTime Rule = "real-time"
	// Value: a read saw what was not there.
	Value Rule = "value"
)

// A command is known by its session and its number in it.
type command struct{ session, sequence uint64 }

type execution struct {
	index  uint64
	output RegisterOutput
}

// A history is what a register held after each index that changed it.
type history []struct{ index, value uint64 }

// Reset begins with registers that hold 0.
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

// Told returns the highest index whose effect any client has seen. Every later operation must see
// it.
func (w *Witness) Told() uint64 { return w.observed }

// Executed records the first application of an entry's command on any server. Indexes must
// increase. A command must run once, with the right output.
func (w *Witness) Executed(index, session, sequence uint64, register int, in RegisterInput, out RegisterOutput) (Rule, string) {
	c := command{session, sequence}
	if before, twice := w.executions[c]; twice {
		return ExactlyOnce, fmt.Sprintf("command %d of session %d was carried out at %d and again at %d", sequence, session, before.index, index)
	}
	w.executions[c] = execution{index, out}
	h := &w.registers[register]
	want := in.After((*h)[len(*h)-1].value)
	if out != want {
		return Effect, fmt.Sprintf("at %d register %d %s, but held %d before",
			index, register, Register.Describe(in, out, false), (*h)[len(*h)-1].value)
	}
	*h = append(*h, struct{ index, value uint64 }{index, out.Value})
	return Holds, ""
}

// Answered checks the response to a command. floor is the value of Told when the client first
// sent it; the command must come later in the log.
func (w *Witness) Answered(floor, session, sequence uint64, out RegisterOutput) (Rule, string) {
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

// Saw checks a read of the state after index. floor is the value of Told when the read began, or
// 0 for a stale read.
func (w *Witness) Saw(floor, index uint64, register int, value uint64, stale bool) (Rule, string) {
	if index < floor {
		return RealTime, fmt.Sprintf("a read of register %d saw the state after %d, but %d had been told to a client before it was asked", register, index, floor)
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
