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

// Verdict names the rule that a failure breaks.
func (f *Failure) Verdict() string {
	if f == nil {
		return "no failure"
	}
	return "the failure of " + f.Rule
}

// A Failure is a rule that a run has shown to be broken.
type Failure struct {
	Rule string // its short name
	What string // what happened, in a sentence
	At   uint64 // when, in nanoseconds of true time since the start
}

// Kind identifies a kind of failure: the rule, or the text of an assertion.
func (f *Failure) Kind() string {
	if f.Rule != "assertion" {
		return f.Rule
	}
	which, _, _ := strings.Cut(f.What, " (")
	return which
}
