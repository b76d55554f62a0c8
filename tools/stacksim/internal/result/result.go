// Package result is what a run reports: the rule that it broke, if any, and what it did. It lists all rules and all
// exemptions. An exemption is a limit that the manual documents, and is counted whenever it is used.
package result

import (
	"fmt"
	"time"
)

// A Rule is a promise of the product. docs/internals/stacksim.md explains each.
type Rule string

// The rules.
const (
	Linearizable   Rule = "linearizable"
	StaleBound     Rule = "stale-bound"
	AppliedOnce    Rule = "applied-once"
	RefusedNever   Rule = "refused-never"
	WatchComplete  Rule = "watch-complete"
	WatchTimely    Rule = "watch-timely"
	ReplicasEqual  Rule = "replicas-equal"
	OneCluster     Rule = "one-cluster"
	BadDataRefused Rule = "bad-data-refused"
	ReportsTrue    Rule = "reports-true"
	KeepsRunning   Rule = "keeps-running"
	Recovers       Rule = "recovers"
	SlowServes     Rule = "slow-serves"
	SlowStable     Rule = "slow-stable"
	SlowCatchesUp  Rule = "slow-catches-up"
	RevisionsRise  Rule = "revisions-rise"
	AllOrNothing   Rule = "all-or-nothing"
	NeverEarly     Rule = "never-early"
	Expires        Rule = "expires"
	OneHolder      Rule = "one-holder"
	Fenced         Rule = "fenced"
	NoLeak         Rule = "no-leak"
	NoPanic        Rule = "no-panic"
	NoSpin         Rule = "no-spin"
	Deterministic  Rule = "deterministic"
)

// The exemptions, each with the page that documents it.
const (
	WatchForgotten = "a watch ended with FORGOTTEN or TOO_SLOW (docs/program/watches.md)"
	BoundStretched = "a slewed clock stretched the bound of a stale read (docs/reference/limits.md)"
	ExpiryHastened = "a clock that ran faster than allowed let a key expire early (docs/reference/limits.md)"
	StoppedByDisk  = "a failing or full disk stopped a server (docs/reference/limits.md)"
	LostWithDisks  = "a new cluster began without the last writes of the lost one (docs/recover/restore.md)"
)

// A Violation is a broken rule.
type Violation struct {
	Rule Rule
	At   time.Duration // since the run began
	What string
}

// Violated returns a violation.
func Violated(rule Rule, at time.Duration, format string, values ...any) *Violation {
	return &Violation{rule, at, fmt.Sprintf(format, values...)}
}

// An Injection is a fault as it happened.
type Injection struct {
	Number       int // in the plan
	Kind         string
	Hosts        []string
	Began, Ended time.Duration // Ended is 0 if the run ended first
}

// Counts say by name how often things happened.
type Counts map[string]int

// Add adds other counts.
func (c Counts) Add(other Counts) {
	for name, count := range other {
		c[name] += count
	}
}

// A Result is the outcome of one run.
type Result struct {
	Violation *Violation // nil: the run has passed
	// Hash covers every byte on the network, every operation of a disk and every line of the logs, each with its time.
	Hash       uint64
	Simulated  time.Duration // until the servers were stopped
	Injections []Injection
	Events     Counts
	Exemptions Counts
	Diagnosis  *Diagnosis // nil unless the plan asks for one
}

// A Diagnosis says how well the recordings of a run were explained.
type Diagnosis struct {
	Case, Grade string
	Said        []string
}

// The cases that must reach a score, and the grades.
const (
	NoFault      = "no fault"
	NoticedFault = "one fault, noticed"

	Right      = "right"
	Incomplete = "incomplete"
	Wrong      = "wrong"
)
