package linearizability

import "fmt"

// A KeyKind is the kind of an operation on one key of a key-value store.
type KeyKind uint8

// The operations on a key.
const (
	// Get reads the key's value and revision.
	Get KeyKind = iota
	// Put sets the key's value unconditionally.
	Put
	// Delete removes the key.
	Delete
	// Swap sets the key's value only if the key has the expected revision (compare-and-swap).
	Swap
)

// A KeyInput is a request for an operation on one key.
type KeyInput struct {
	// Kind selects the operation.
	Kind KeyKind
	// Value is the new value for [Put] and [Swap].
	Value string
	// Expected is the revision that [Swap] requires the key to have. Zero requires that the key does not exist.
	Expected uint64
}

// A KeyOutput is the response to a [KeyInput].
type KeyOutput struct {
	// Failed means that [Get] or [Delete] did not find the key, or that [Swap] found another revision than it expected.
	Failed bool
	// Value is the value that [Get] found.
	Value string
	// Revision is the revision of the change if the operation changed the key. For a Get or a failed Swap, it is the
	// revision that the key had, or 0 if the key did not exist.
	Revision uint64
}

// KeyOperation is an operation on one key, as its client saw it.
type KeyOperation = Operation[KeyInput, KeyOutput]

// A KeyState is the state of one key in the specification [Key]. The zero value is a key that does not exist. Revisions
// are counted across the whole store, so the history of one key can show only that they increase.
type KeyState struct {
	present bool
	value   string
	// revision is the key's exact revision, unless above is true. Then the last change had an unknown output, and the
	// key's revision is only known to be greater.
	revision uint64
	above    bool
}

// mayHaveRevision reports whether the key may have the given revision. Revision 0 means that the key does not exist.
func (s *KeyState) mayHaveRevision(revision uint64) bool {
	switch {
	case !s.present:
		return revision == 0
	case s.above:
		return revision > s.revision
	}
	return revision == s.revision
}

// withRevision returns the state after a response has revealed the key's exact revision.
func (s KeyState) withRevision(revision uint64) KeyState {
	if s.present {
		s.revision = revision
		s.above = false
	}
	return s
}

// Key is the specification of one key in Driftless's key-value store, for use with [Check]. Initially, the key does not
// exist.
var Key = Specification[KeyState, KeyInput, KeyOutput]{
	Step:   stepKey,
	Effect: effectOnKey,
	Known: func(in KeyInput, out KeyOutput) (KeyState, bool) {
		switch {
		case in.Kind == Get && !out.Failed:
			return KeyState{present: true, value: out.Value, revision: out.Revision}, true
		case (in.Kind == Put || in.Kind == Swap) && !out.Failed:
			return KeyState{present: true, value: in.Value, revision: out.Revision}, true
		case in.Kind == Delete && !out.Failed:
			return KeyState{revision: out.Revision}, true
		}
		return KeyState{}, false
	},
	Describe: describeKey,
}

func stepKey(s KeyState, in KeyInput, out KeyOutput) (KeyState, bool) {
	if out.Failed {
		switch in.Kind {
		case Get, Delete:
			return s, !s.present
		case Swap:
			return s.withRevision(out.Revision), s.mayHaveRevision(out.Revision) && out.Revision != in.Expected
		case Put:
		}
		return s, false
	}
	switch in.Kind {
	case Get:
		return s.withRevision(out.Revision), s.present && s.mayHaveRevision(out.Revision) && s.value == out.Value
	case Delete:
		return KeyState{revision: out.Revision}, s.present && out.Revision > s.revision
	case Swap:
		if !s.mayHaveRevision(in.Expected) || out.Revision <= in.Expected {
			return s, false
		}
	case Put:
	}
	return KeyState{present: true, value: in.Value, revision: out.Revision}, out.Revision > s.revision
}

func effectOnKey(s KeyState, in KeyInput) KeyState {
	switch {
	case in.Kind == Put:
		return KeyState{present: true, value: in.Value, revision: s.revision, above: true}
	case in.Kind == Swap && s.mayHaveRevision(in.Expected):
		return KeyState{present: true, value: in.Value, revision: max(s.revision, in.Expected), above: true}
	case in.Kind == Delete && s.present:
		return KeyState{revision: s.revision}
	}
	return s
}

func describeKey(in KeyInput, out KeyOutput, unknown bool) string {
	text := [...]string{Get: "got", Put: "put", Delete: "deleted", Swap: "swapped in"}[in.Kind]
	switch in.Kind {
	case Put:
		text = fmt.Sprintf("%s %q", text, in.Value)
	case Swap:
		text = fmt.Sprintf("%s %q for revision %d", text, in.Value, in.Expected)
	case Get, Delete:
	}
	switch {
	case unknown:
		return text + " without an answer"
	case out.Failed && in.Kind == Swap:
		return fmt.Sprintf("%s and found revision %d", text, out.Revision)
	case out.Failed:
		return text + " and found nothing"
	case in.Kind == Get:
		return fmt.Sprintf("%s %q of revision %d", text, out.Value, out.Revision)
	}
	return fmt.Sprintf("%s as revision %d", text, out.Revision)
}
