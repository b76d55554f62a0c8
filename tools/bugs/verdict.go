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
	AsExpected bool     `json:"as_expected"` // caught, by an oracle that was expected to
	Seeds      uint64   `json:"seeds"`       // of the simulator, until it was caught
	CPUSeconds float64  `json:"cpu_seconds"` // of the harness, likewise
	Seed       uint64   `json:"seed,omitempty"`
	What       string   `json:"what,omitempty"`

	ShrunkSteps int `json:"shrunk_steps"` // that show the failure; 0: no short list does

	OutcomeCaught     bool    `json:"outcome_caught"`
	OutcomeOracle     string  `json:"outcome_oracle"`
	OutcomeSeeds      uint64  `json:"outcome_seeds"`
	OutcomeCPUSeconds float64 `json:"outcome_cpu_seconds"`
	OutcomeWhat       string  `json:"outcome_what,omitempty"`

	Error string `json:"error,omitempty"`
}

// try builds a bug and has the harness look for it, twice: with all oracles, and by
// outcomes alone.
func (w *mutantBuilder) try(b *bug, outcomes bool) *result {
	r := &result{bug: b, Name: b.name, Kind: string(b.kind), Expected: b.expected}
	if r.Expected == nil {
		r.Expected = []string{}
	}
	mutant, err := w.build(b)
	switch {
	case err != nil:
	case !mutant.simulated:
		err = r.tryTests(w, mutant)
	default:
		if err = r.tryAll(w, mutant); err == nil && outcomes {
			err = r.tryOutcomes(w, mutant)
		}
	}
	if err != nil {
		r.err = fmt.Errorf("%s: %w", b.file, err)
		r.Error = err.Error()
	}
	return r
}

// tryAll has all oracles look for the bug.
func (r *result) tryAll(w *mutantBuilder, mutant *build) error {
	wanted, unknown := oraclesOf(r.bug.expected)
	for _, name := range unknown {
		r.warnings = append(r.warnings, fmt.Sprintf("%q is not an oracle or a set of oracles", name))
	}
	h, warnings := w.search(mutant.program, false, "-shrink", "2s", "-wanted", strings.Join(wanted, ","))
	r.warnings = append(r.warnings, warnings...)
	if h.err != nil {
		return h.err
	}
	r.Seeds, r.CPUSeconds, r.ShrunkSteps = h.last.Seeds, h.last.CPUSeconds, h.last.Steps
	for i := range h.findings {
		f := &h.findings[i]
		if expected := len(r.bug.expected) == 0 || slices.Contains(wanted, f.Rule); expected || !r.Caught {
			r.Caught, r.AsExpected = true, expected
			r.Oracle, r.Seeds, r.CPUSeconds, r.Seed, r.What = f.Oracle, f.Seeds, f.CPUSeconds, f.Seed, f.What
		}
		if r.AsExpected {
			return nil
		}
	}
	if r.Caught {
		return nil
	}
	return r.tryTests(w, mutant)
}

// tryTests has the tests look for a bug where the simulator can't.
func (r *result) tryTests(w *mutantBuilder, mutant *build) error {
	tested := slices.Clone(mutant.packages)
	for _, pkg := range mutant.packages { // A package's tests also cover its own internal parts.
		if whole, _, isPart := strings.Cut(pkg, "/internal/"); isPart && !slices.Contains(tested, whole) {
			tested = append(tested, whole)
		}
	}
	for _, pkg := range tested {
		if w.known[pkg] {
			continue
		}
		f, failed, err := w.runTests(mutant, pkg, r.bug.test)
		if err != nil {
			return err
		}
		if failed {
			r.Caught, r.AsExpected = true, len(r.bug.expected) == 0 || slices.Contains(r.bug.expected, "test")
			r.Oracle, r.What, r.CPUSeconds = f.Oracle, f.What, r.CPUSeconds+f.CPUSeconds
			return nil
		}
	}
	return nil
}

// tryOutcomes looks for the bug by client-visible outcomes alone.
func (r *result) tryOutcomes(w *mutantBuilder, mutant *build) error {
	h, _ := w.search(mutant.program, true)
	if h.err != nil {
		return h.err
	}
	r.OutcomeSeeds, r.OutcomeCPUSeconds = h.last.Seeds, h.last.CPUSeconds
	for i := range h.findings {
		f := &h.findings[i]
		if f.Rule != "crash" {
			r.OutcomeCaught, r.OutcomeOracle, r.OutcomeWhat = true, f.Oracle, f.What
			r.OutcomeSeeds, r.OutcomeCPUSeconds = f.Seeds, f.CPUSeconds
			return nil
		}
	}
	return nil
}

// otherOracles are the findings besides the simulator's rules: an endless loop, a crash,
// a failed scenario, and a failed test of a package that the simulator does not use.
var otherOracles = map[string]sim.Class{
	"hang": sim.Liveness, "crash": sim.Invariant, "contract": sim.Invariant, "test": sim.Invariant,
}

// oraclesOf expands names of oracles and sets, and also returns the unknown names.
func oraclesOf(names []string) (oracles, unknown []string) {
	all := maps.Clone(sim.Rules)
	maps.Copy(all, otherOracles)
	for _, name := range names {
		found := false
		for rule, class := range all {
			if selects(name, rule, class) {
				oracles, found = append(oracles, rule), true
			}
		}
		if !found {
			unknown = append(unknown, name)
		}
	}
	slices.Sort(oracles)
	oracles = slices.Compact(oracles)
	if len(names) > 0 && len(oracles) == 0 {
		oracles = unknown // that nothing will satisfy
	}
	return oracles, unknown
}

// selects reports whether the name of an oracle or a set includes a rule.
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
