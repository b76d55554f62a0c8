package hosting

import (
	"fmt"
	"iter"
	"reflect"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A user's wrapper hides the optional methods of the machine in it:
//
//	type logged struct{ statemachine.Streaming } // The database's Commit is no method of logged.
//
// A server would then never commit that database. So the server inspects the fields of the user's value, and compares
// the abilities of each state machine in them with the abilities that it sees from outside. New applications use
// [statemachine.Declared], and need no search. The search remains for existing applications, and should not grow.

// An ability is something that a wrapper may hide.
type ability struct {
	phrase string // phrase completes the sentence "The inner machine …".
	// isHidden compares the program as a server sees it with a machine inside it.
	isHidden func(seen, inner *Program) bool
	// losesWrites reports whether acknowledged commands depend on the ability. If it is nil they don't, and the ability
	// is worth a warning only if the wrapper stands for the inner machine.
	losesWrites func(seen, inner *Program) bool
}

func always(_, _ *Program) bool { return true }

var abilities = []ability{
	{
		phrase:      "has a Database",
		isHidden:    func(seen, inner *Program) bool { return seen.Database == nil && inner.Database != nil },
		losesWrites: always,
	},
	{
		phrase:      "has CommitEachCommand",
		isHidden:    func(seen, inner *Program) bool { return !seen.CommitsEach && inner.CommitsEach },
		losesWrites: always,
	},
	{
		phrase:      "has Versions",
		isHidden:    func(seen, inner *Program) bool { return seen.Versions == nil && inner.Versions != nil },
		losesWrites: func(_, inner *Program) bool { return inner.Version() > 1 },
	},
	{
		phrase:   "has a Digest",
		isHidden: func(seen, inner *Program) bool { return !seen.ownDigest && inner.ownDigest },
	},
	{
		phrase:   "streams its snapshots",
		isHidden: func(seen, inner *Program) bool { return seen.Streaming == nil && inner.Streaming != nil },
	},
	{
		phrase:   "has sessions, which belong in the database",
		isHidden: func(seen, inner *Program) bool { return seen.Database != nil && inner.table != nil },
		losesWrites: func(seen, _ *Program) bool {
			_, commitsItself := seen.own.(statemachine.Durable) // The wrapper may then store the sessions itself.
			return !commitsItself
		},
	},
}

// A wrapping is a state machine that was found in a field of another state machine, its wrapper.
type wrapping struct {
	wrapper any
	inner   *Program
	// isEmbedded says that the field and all that lead to it are embedded. Only then does the user's value surely stand
	// for the inner machine. Otherwise it may use that machine as a part, and commit it itself.
	isEmbedded bool
}

// hidden returns the abilities that the program lacks, and that a machine within it has.
func (p *Program) hidden() (misses []NearMiss) {
	for _, w := range wrappingsIn(wrapping{inner: p, isEmbedded: true}, wrappersMax) {
		for _, a := range abilities {
			matters := w.isEmbedded || a.losesWrites != nil
			if !matters || !a.isHidden(p, w.inner) {
				continue
			}
			misses = append(misses, NearMiss{
				LosesWrites: w.isEmbedded && a.losesWrites != nil && a.losesWrites(p, w.inner),
				Text: fmt.Sprintf("%T hides that %T %s: list its optional interfaces in a statemachine.Declared, and "+
					"keep your wrapper within that, statemachine.Adapt and session.Machine", w.wrapper, w.inner.own, a.phrase),
			})
		}
	}
	return misses
}

// wrappersMax limits the depth of the search, which would not end for state machines that refer to each other.
const wrappersMax = 4

// wrappingsIn returns the state machines that are nested in outer.inner, down to the given depth.
func wrappingsIn(outer wrapping, depth int) (found []wrapping) {
	wrapper := outer.inner.own
	if wrapper == nil || depth == 0 {
		return nil
	}
	for field, machine := range machinesIn(wrapper) {
		w := wrapping{wrapper: wrapper, inner: programOf(machine), isEmbedded: outer.isEmbedded && field.Anonymous}
		found = append(found, w)
		found = append(found, wrappingsIn(w, depth-1)...)
	}
	return found
}

// machinesIn yields the fields of a struct that hold a machine.
func machinesIn(wrapper any) iter.Seq2[reflect.StructField, any] {
	applies := reflect.TypeFor[interface {
		Apply(index raft.Index, command []byte) []byte
	}]()
	return func(yield func(reflect.StructField, any) bool) {
		v := withAllMethods(wrapper).Elem()
		if v.Kind() != reflect.Struct {
			return
		}
		for field, value := range v.Fields() {
			// Reflection refuses to hand out an unexported field, but not a new pointer to its address.
			machine := reflect.NewAt(field.Type, value.Addr().UnsafePointer())
			if !machine.Type().Implements(applies) { // The field may be a pointer or an interface itself.
				machine = machine.Elem()
			}
			if machine.Type().Implements(applies) && !machine.IsZero() && !yield(field, machine.Interface()) {
				return
			}
		}
	}
}
