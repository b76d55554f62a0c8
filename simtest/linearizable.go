package simtest

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/driftless-raft/driftless/linearizability"
)

// Linearizable returns a function for [Subject.History] that checks linearizability. The function searches for a
// sequence of the operations that respects their real-time order, and in which model gives the responses that the
// clients saw. It returns an error if there is no such sequence.
//
// The state may consist of independent objects, such as keys or accounts, whose histories are searched separately. The
// argument model is the sequential specification of one object. The function parse returns the name of the object that
// an operation acts on, and the operation's input and output for the model. If the whole state is one object, return ""
// as the name. To leave an operation out of the search, return false. For a command that got no response,
// [Operation.Response] is nil. Stale reads are always left out.
//
// The search uses the Porcupine checker, and is slow if many operations overlap on one object. A search that exceeds
// its limit counts as a failure. In that case, use fewer clients or more objects.
func Linearizable[S comparable, I, O any](
	model *linearizability.Specification[S, I, O], parse func(o *Operation) (object string, input I, output O, ok bool),
) func([]Operation) error {
	return func(history []Operation) error {
		objects := map[string][]linearizability.Operation[I, O]{}
		for i := range history {
			o := &history[i]
			if o.Stale {
				continue
			}
			object, input, output, ok := parse(o)
			if !ok {
				continue
			}
			objects[object] = append(objects[object], linearizability.Operation[I, O]{
				Client: o.Client, Invoked: o.Invoked, Returned: o.Returned, Input: input, Output: output, Unknown: o.Unknown,
			})
		}
		for _, object := range slices.Sorted(maps.Keys(objects)) {
			report := linearizability.Check(model, objects[object])
			switch report.Verdict {
			case linearizability.Violated:
				return fmt.Errorf("object %q: %s", object, report.Sentence)
			case linearizability.Undecided:
				return errUndecided
			case linearizability.Linearizable:
			}
		}
		return nil
	}
}

var errUndecided = errors.New("the linearizability search was given up: use fewer clients or more objects")
