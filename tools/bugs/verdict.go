package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/sim"
)

// A result records whether and how the harness caught a bug.
type result struct {
	bug      *bug
	err      error
	warnings []string

	Name       string   `json:"name"`
	Kind       string   `json:"kind,omitempty"`
	Caught     bool     `json:"caught"`
	Oracle     string   `json:"oracle"`
	Expected   []string `json:"expected"`
	AsExpected bool     `json:"as_expected"` // whether an expected oracle caught the bug
	Seeds      uint64   `json:"seeds"`       // how many seeds ran until the bug was caught or the search ended
	CPUSeconds float64  `json:"cpu_seconds"` // how much CPU time the search used
	Seed       uint64   `json:"seed,omitempty"`
	What       string   `json:"what,omitempty"`

	ShrunkSteps int `json:"shrunk_steps"` // the number of actions in the shrunk failing run, or 0 if there is no such run

	// These fields describe the second search, which checks only what clients can observe.
	OutcomeCaught     bool    `json:"outcome_caught"`
	OutcomeOracle     string  `json:"outcome_oracle"`
	OutcomeSeeds      uint64  `json:"outcome_seeds"`
	OutcomeCPUSeconds float64 `json:"outcome_cpu_seconds"`
	OutcomeWhat       string  `json:"outcome_what,omitempty"`

	Error string `json:"error,omitempty"`
}

// try builds the harness with a bug, and searches for the bug with all oracles. If outcomes is true, it searches again
// with only the checks of what clients can observe. A bug in code outside the harness is left to its package's tests.
func (m *mutantBuilder) try(b *bug, outcomes bool) *result {
	r := &result{bug: b, Name: b.name, Kind: string(b.kind), Expected: b.expected}
	if r.Expected == nil {
		r.Expected = []string{}
	}
	mutant, err := m.build(b)
	switch {
	case err != nil:
	case !mutant.simulated:
		err = r.tryTests(m, mutant)
	default:
		if err = r.tryAll(m, mutant); err == nil && outcomes {
			err = r.tryOutcomes(m, mutant)
		}
	}
	if err != nil {
		r.err = fmt.Errorf("%s: %w", b.file, err)
		r.Error = err.Error()
	}
	return r
}

// tryAll searches for the bug with all oracles of the harness. If no oracle detects the bug, tryAll calls
// [result.tryTests].
func (r *result) tryAll(m *mutantBuilder, mutant *build) error {
	wanted, unknown := oraclesOf(r.bug.expected)
	for _, name := range unknown {
		r.warnings = append(r.warnings, fmt.Sprintf("%q is not an oracle or a set of oracles", name))
	}
	trial, warnings := m.search(mutant.program, false, "-shrink", "2s", "-wanted", strings.Join(wanted, ","))
	r.warnings = append(r.warnings, warnings...)
	if trial.err != nil {
		return trial.err
	}
	r.Seeds = trial.last.Seeds
	r.CPUSeconds = trial.last.CPUSeconds
	r.ShrunkSteps = trial.last.Steps
	for i := range trial.findings {
		f := &trial.findings[i]
		if expected := len(r.bug.expected) == 0 || slices.Contains(wanted, f.Rule); expected || !r.Caught {
			r.Caught = true
			r.AsExpected = expected
			r.Oracle = f.Oracle
			r.Seeds = f.Seeds
			r.CPUSeconds = f.CPUSeconds
			r.Seed = f.Seed
			r.What = f.What
		}
		if r.AsExpected {
			return nil
		}
	}
	if r.Caught {
		return nil
	}
	return r.tryTests(m, mutant)
}

// tryTests runs the tests of those changed packages that the harness does not import, until a test detects the bug.
func (r *result) tryTests(m *mutantBuilder, mutant *build) error {
	tested := slices.Clone(mutant.packages)
	// An internal package, such as a/internal/b, is also covered by the tests of its parent package a.
	for _, pkg := range mutant.packages {
		if whole, _, isPart := strings.Cut(pkg, "/internal/"); isPart && !slices.Contains(tested, whole) {
			tested = append(tested, whole)
		}
	}
	for _, pkg := range tested {
		if m.inHarness[pkg] {
			continue
		}
		f, failed, err := m.runTests(mutant, pkg, r.bug.test)
		if err != nil {
			return err
		}
		if failed {
			r.Caught = true
			r.AsExpected = len(r.bug.expected) == 0 || slices.Contains(r.bug.expected, "test")
			r.Oracle = f.Oracle
			r.What = f.What
			r.CPUSeconds = r.CPUSeconds + f.CPUSeconds
			return nil
		}
	}
	return nil
}

// tryOutcomes looks for the bug by client-visible outcomes alone.
func (r *result) tryOutcomes(m *mutantBuilder, mutant *build) error {
	trial, _ := m.search(mutant.program, true)
	if trial.err != nil {
		return trial.err
	}
	r.OutcomeSeeds = trial.last.Seeds
	r.OutcomeCPUSeconds = trial.last.CPUSeconds
	for i := range trial.findings {
		f := &trial.findings[i]
		if f.Rule != "crash" {
			r.OutcomeCaught = true
			r.OutcomeOracle = f.Oracle
			r.OutcomeWhat = f.What
			r.OutcomeSeeds = f.Seeds
			r.OutcomeCPUSeconds = f.CPUSeconds
			return nil
		}
	}
	return nil
}

// otherOracles are the ways to detect a bug besides the simulator's invariants: an endless loop, a crash, a failed
// scenario, and a failed test of a package that the simulator does not use.
var otherOracles = map[string]sim.Class{
	"hang": sim.Liveness, "crash": sim.Invariant, "contract": sim.Invariant, "test": sim.Invariant,
}

// oraclesOf returns the oracles that the given names select, where a name such as "safety" stands for a set of oracles.
// It also returns the names that select nothing.
func oraclesOf(names []string) (oracles, unknown []string) {
	all := maps.Clone(sim.Rules)
	maps.Copy(all, otherOracles)
	for _, name := range names {
		found := false
		for rule, class := range all {
			if selects(name, rule, class) {
				oracles = append(oracles, rule)
				found = true
			}
		}
		if !found {
			unknown = append(unknown, name)
		}
	}
	slices.Sort(oracles)
	oracles = slices.Compact(oracles)
	if len(names) > 0 && len(oracles) == 0 {
		oracles = unknown // No finding has these names, whereas an empty list would accept every finding.
	}
	return oracles, unknown
}

// selects reports whether a name from a bug's header, which may stand for a set of oracles, covers the given invariant.
func selects(name, rule string, class sim.Class) bool {
	name = strings.TrimPrefix(strings.TrimPrefix(name, "sim:"), "explore:")
	switch name {
	case rule, "any", "all", "*":
		return true
	case "safety":
		return class != sim.Liveness
	case "liveness":
		return class == sim.Liveness
	case "invariant", "invariants", "online-invariants":
		return class == sim.Invariant
	case "outcome", "outcomes":
		return class != sim.Invariant
	case "witness":
		return slices.Contains([]string{"exactly-once", "effect", "real-time", "value"}, rule)
	case "porcupine":
		return rule == "linearizability"
	case "panic", "assert":
		return rule == "assertion" || rule == "crash"
	}
	return strings.HasPrefix(name, "contract") && rule == "contract"
}
