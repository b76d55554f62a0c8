package linearizability

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/anishathalye/porcupine"
)

const (
	// StepsMax is the maximum number of steps in one search, where a step tries one operation on one state. A history
	// with at most five concurrent operations takes a few steps per operation.
	StepsMax = 200_000
	// OperationsMax is the maximum number of operations in one search. A search covers the part of a history between
	// two points at which the state is known: see [Specification.Known].
	OperationsMax = 3_000

	// Open is the value of [Operation.Returned] for an operation that never returned.
	Open = math.MaxInt64
)

// An Operation is one request to one object, such as a register or a key, as the client observed it. I is the type of
// the request, and O is the type of the response.
type Operation[I, O any] struct {
	// Client identifies the client in reports.
	Client int
	// Invoked is the time at which the client sent the request. Times may be real or logical, but must be unique within
	// the history.
	Invoked int64
	// Returned is the time at which the operation ended, on the same scale, or [Open] if it never returned.
	Returned int64
	// Input is the request.
	Input I
	// Output is the response. It has no meaning if Unknown is set.
	Output O
	// Unknown means that the client knows neither the output nor whether the operation took effect.
	Unknown bool
}

// A Specification describes how an object behaves when its operations run one at a time. S is the type of the object's
// state, I of a request, and O of a response. The functions must not modify a state, but return a new value. [Register]
// and [Key] are ready-made specifications.
type Specification[S comparable, I, O any] struct {
	// Initial is the state before the first operation.
	Initial S
	// Step returns the state after an operation with the given output. It returns false if the operation can't have
	// that output in the given state. Step is required.
	Step func(state S, input I, output O) (S, bool)
	// Effect returns the state after an operation whose output is unknown, assuming that the operation took effect.
	// Effect is required if any operation has [Operation.Unknown] set.
	Effect func(state S, input I) S
	// Known returns the state after an operation, and true, if the input and output alone determine that state. Known
	// is optional. It lets [Check] split a long history into separate searches, at operations that overlap no other
	// operation.
	Known func(input I, output O) (S, bool)
	// Describe formats an operation for [Report.Sentence], as a phrase such as "wrote 5 and was told 5". If Describe is
	// nil, the input and output are formatted with %v.
	Describe func(input I, output O, unknown bool) string
}

// Verdict is the outcome of a check.
type Verdict uint8

// The verdicts.
const (
	// Linearizable means that some order of the operations explains the history.
	Linearizable Verdict = iota
	// Violated means that no order of the operations explains the history, so it is not linearizable.
	Violated
	// Undecided means that a search gave up, because it exceeded [StepsMax] or [OperationsMax], or because operations
	// with unknown outputs left too many possible states. The history may or may not be linearizable.
	Undecided
)

// Report is the result of a check.
type Report struct {
	// Verdict says whether the history is linearizable.
	Verdict Verdict
	// Searches is the number of parts of the history that were searched separately.
	Searches int
	// Steps is the total number of steps in all searches.
	Steps int
	// Sentence describes the first operation that can't be explained. It is empty unless Verdict is [Violated].
	Sentence string
}

// Check reports whether the history of one object is linearizable with respect to the specification s. The operations
// may be listed in any order. Check does not modify the history.
func Check[S comparable, I, O any](s *Specification[S, I, O], history []Operation[I, O]) Report {
	history = slices.Clone(history)
	slices.SortFunc(history, func(a, b Operation[I, O]) int { return cmp.Compare(a.Invoked, b.Invoked) })
	var report Report
	state := s.Initial
	for len(history) > 0 && report.Verdict != Violated {
		length, next := s.nextSegment(history)
		verdict, steps := s.search(state, history[:length])
		report.Searches++
		report.Steps += steps
		report.Verdict = max(report.Verdict, verdict)
		if verdict == Violated {
			report.Verdict = Violated
			report.Sentence = s.blame(state, history[:length])
		}
		state = next
		history = history[length:]
	}
	return report
}

// nextSegment returns the length of the first segment of a history sorted by invocation, and the
// state after it. A segment ends with an operation that overlaps no other and whose output
// determines the state, so the rest can be searched separately.
func (s *Specification[S, I, O]) nextSegment(history []Operation[I, O]) (int, S) {
	returned := int64(math.MinInt64) // the latest return time of all earlier operations
	for i := range history {
		o := &history[i]
		alone := returned < o.Invoked && (i+1 == len(history) || o.Returned < history[i+1].Invoked)
		if alone && !o.Unknown && i+1 >= segmentMin && s.Known != nil {
			if state, known := s.Known(o.Input, o.Output); known {
				return i + 1, state
			}
		}
		returned = max(returned, o.Returned)
	}
	return len(history), s.Initial
}

// segmentMin keeps segments long enough to amortize the setup of a search.
const segmentMin = 64

// search looks for a linearization of a history that starts from the given state. It also returns the number of steps
// taken.
func (s *Specification[S, I, O]) search(state S, history []Operation[I, O]) (Verdict, int) {
	if len(history) > OperationsMax {
		return Undecided, 0
	}
	steps := 0
	operations := make([]porcupine.Operation, len(history))
	needsSets := false
	for i := range history {
		o := &history[i]
		operations[i] = porcupine.Operation{ClientId: o.Client, Input: o, Call: o.Invoked, Return: o.Returned, Output: o}
		needsSets = needsSets || (o.Unknown && o.Returned != Open)
	}
	model := s.model(state, &steps)
	if needsSets {
		model = s.setModel(state, &steps)
	}
	holds := porcupine.CheckOperations(model, operations)
	switch {
	case holds:
		return Linearizable, steps
	case steps > StepsMax:
		return Undecided, steps
	}
	return Violated, steps
}

// model returns the Porcupine model for histories in which no operation with an unknown output ever returns. The model
// can assume that such an operation takes effect, because the search may place it after all others, where its effect is
// not seen.
func (s *Specification[S, I, O]) model(initial S, steps *int) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return initial },
		Step: func(state, input, _ any) (bool, any) {
			*steps++
			if *steps > StepsMax {
				return false, state
			}
			before, _ := state.(S)
			o, _ := input.(*Operation[I, O])
			if o.Unknown {
				return true, s.Effect(before, o.Input)
			}
			after, possible := s.Step(before, o.Input, o.Output)
			return possible, after
		},
	}
}

// setModel returns the Porcupine model for histories in which an operation with an unknown output has ended. Such an
// operation may or may not have taken effect, so each state of the model is a set of possible states.
func (s *Specification[S, I, O]) setModel(initial S, steps *int) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return []S{initial} },
		Step: func(state, input, _ any) (bool, any) {
			before, _ := state.([]S)
			*steps += len(before)
			if len(before) > statesMax {
				*steps = StepsMax + 1
			}
			if *steps > StepsMax {
				return false, state
			}
			o, _ := input.(*Operation[I, O])
			after := s.stepSet(before, o)
			return len(after) > 0, after
		},
		Equal: func(a, b any) bool {
			left, _ := a.([]S)
			right, _ := b.([]S)
			return len(left) == len(right) && !slices.ContainsFunc(left, func(state S) bool { return !slices.Contains(right, state) })
		},
	}
}

// statesMax is the maximum size of a set of possible states. Each operation with an unknown output may double the set,
// and an operation whose output determines the state reduces the set to one state.
const statesMax = 256

// stepSet returns the states that are possible after an operation, given the states that were possible before it.
func (s *Specification[S, I, O]) stepSet(before []S, o *Operation[I, O]) []S {
	var set []S
	add := func(state S) {
		if !slices.Contains(set, state) {
			set = append(set, state)
		}
	}
	for _, state := range before {
		if !o.Unknown {
			if after, possible := s.Step(state, o.Input, o.Output); possible {
				add(after)
			}
			continue
		}
		// An operation that has ended may have had no effect. An open operation needs no such case, because the search
		// can place it after all others.
		if o.Returned != Open {
			add(state)
		}
		add(s.Effect(state, o.Input))
	}
	return set
}

// blame describes the first operation whose return makes the history non-linearizable. It does a binary search over
// prefixes of the history, in which operations that have not yet returned have an unknown output.
func (s *Specification[S, I, O]) blame(state S, history []Operation[I, O]) string {
	byReturn := slices.Clone(history)
	slices.SortFunc(byReturn, func(a, b Operation[I, O]) int { return cmp.Compare(a.Returned, b.Returned) })
	at, _ := slices.BinarySearchFunc(byReturn, true, func(o Operation[I, O], _ bool) int {
		var prefix []Operation[I, O]
		for i := range history {
			if p := history[i]; p.Invoked < o.Returned {
				if p.Returned > o.Returned {
					p.Returned = Open
					p.Unknown = true
				}
				prefix = append(prefix, p)
			}
		}
		if verdict, _ := s.search(state, prefix); verdict == Violated {
			return 0
		}
		return -1
	})
	if at == len(byReturn) {
		return "no order of the operations explains what clients saw"
	}
	o := &byReturn[at]
	did := fmt.Sprintf("asked for %v and was told %v", o.Input, o.Output)
	if s.Describe != nil {
		did = s.Describe(o.Input, o.Output, o.Unknown)
	}
	return fmt.Sprintf("no order of the operations explains that client %d %s (invoked at %d, returned at %d)",
		o.Client, did, o.Invoked, o.Returned)
}
