package rules

import "strings"

// Same reports whether two failures are equal. It ignores What, which for a panic includes the
// call stack.
func (f *Failure) Same(other *Failure) bool {
	if f == nil || other == nil {
		return f == other
	}
	return f.Rule == other.Rule && f.At == other.At
}

// Verdict describes a failure by the name of its invariant, for use in a sentence. f may be nil.
func (f *Failure) Verdict() string {
	if f == nil {
		return "no failure"
	}
	return "the failure of " + f.Rule
}

// A Failure describes the invariant that a run has violated.
type Failure struct {
	Rule string // the name of the invariant
	What string // what happened, in a sentence
	At   uint64 // the virtual time of the violation, in nanoseconds since the start
}

// Kind returns a key under which equal bugs can be grouped: the name of the invariant or, for a failed assertion, the
// assertion's text without its location.
func (f *Failure) Kind() string {
	if f.Rule != "assertion" {
		return f.Rule
	}
	which, _, _ := strings.Cut(f.What, " (")
	return which
}
