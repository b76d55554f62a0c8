package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash"
	"hash/fnv"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// A summary holds the totals of all runs. With --json, the summary is the last line of the output.
type summary struct {
	Seeds            int                `json:"seeds"`
	Failed           int                `json:"failed"`
	Reruns           int                `json:"reruns"` // Reruns counts the seeds that were run twice.
	Hash             string             `json:"hash"`   // Hash combines the hashes of all runs, in the order of their seeds.
	SimulatedSeconds float64            `json:"simulated_seconds"`
	CPUSeconds       float64            `json:"cpu_seconds"` // CPUSeconds excludes the build, second runs and shrinking.
	Faults           result.Counts      `json:"faults"`
	Events           result.Counts      `json:"events"`
	Exemptions       result.Counts      `json:"exemptions"`
	Evaluations      result.Counts      `json:"evaluations"`
	Unevaluated      []result.Rule      `json:"sleeping,omitempty"` // Unevaluated lists the invariants that no seed checked.
	Unreached        []string           `json:"unreached,omitempty"`
	Diagnoses        result.Counts      `json:"diagnoses,omitempty"`
	Coverage         map[string]float64 `json:"coverage,omitempty"` // Coverage is in percent, by package.
	*failure                            // failure is the first failed seed, in its shrunk form, or nil.
}

// A failure describes a seed that violated an invariant. With --json, each failure is printed as one line.
type failure struct {
	Seed      uint64      `json:"seed"`
	Rule      result.Rule `json:"rule"`
	What      string      `json:"what"`
	AtSeconds float64     `json:"at_seconds"`
	Plan      []string    `json:"plan"` // Plan describes each planned fault.
	Replay    string      `json:"replay"`
}

// A report accumulates the results of runs, and prints the failures and the summary.
type report struct {
	summary
	options *options
	out     io.Writer
	hash    hash.Hash64
	probes  probes
	first   *run // first is the first run that failed, or nil.
}

func newReport(o *options, out io.Writer) *report {
	empty := summary{
		Faults: result.Counts{}, Events: result.Counts{}, Exemptions: result.Counts{}, Evaluations: result.Counts{},
		Diagnoses: result.Counts{},
	}
	return &report{summary: empty, probes: probes{}, options: o, out: out, hash: fnv.New64a()}
}

func (r *report) add(finished *run) {
	r.Seeds++
	r.SimulatedSeconds += finished.Simulated.Seconds()
	r.CPUSeconds += finished.cpu.Seconds()
	r.Events.Add(finished.Events)
	r.probes.add(finished.Coverage)
	r.Exemptions.Add(finished.Exemptions)
	r.Evaluations.Add(finished.Evaluations)
	// Every run checks the invariants no-panic and no-spin, but the worker's result does not count those checks, so add them here.
	r.Evaluations.Add(result.Counts{string(result.NoPanic): 1, string(result.NoSpin): 1})
	fmt.Fprintln(r.hash, finished.Hash)
	for _, injected := range finished.Injections {
		r.Faults[injected.Kind]++
	}
	for _, d := range finished.Diagnoses {
		r.addDiagnosis(finished, &d)
	}
	if finished.repeated {
		r.Reruns++
		r.Evaluations[string(result.Deterministic)]++
	}
	if r.options.Logs {
		fmt.Fprintf(os.Stderr, "Seed %d: %s\n%s", finished.plan.Seed, settingsOf(finished.plan), finished.log)
	}
	if finished.Violation == nil {
		return
	}
	r.Failed++
	r.first = cmp.Or(r.first, finished)
	if f := r.failureOf(finished); r.options.JSON {
		r.printJSON(f)
	} else {
		fmt.Fprintln(r.out, f.sentence())
	}
}

func (r *report) addDiagnosis(finished *run, d *result.Diagnosis) {
	r.Diagnoses.Add(result.Counts{d.Case + ": " + d.Grade(): 1, result.WrongCauses: len(d.Wrong), result.Denials: len(d.Denied)})
	if d.Case != result.MissingRecordings {
		r.Diagnoses[result.MissedCauses] += len(d.Missed)
	}
	tell := func(verb string, what []string) {
		if len(what) > 0 {
			fmt.Fprintf(os.Stderr, "Seed %d (%s) %s %q: %v gave %q\n", finished.plan.Seed, d.Case, verb, what, finished.Injections, d.Reported)
		}
	}
	tell("wrongly names", d.Wrong)
	tell("denies", d.Denied)
	if d.Case == result.NoticedFault {
		tell("misses", d.Missed)
	}
}

func settingsOf(p plan.Plan) string {
	entry := string(p.Entry)
	if p.Entry == plan.Balancer {
		entry += fmt.Sprintf(" (the members' addresses lead %s)", p.OwnAddresses)
	}
	return fmt.Sprintf("%+v, by %s, %+v %+v %v", p.Cluster, entry, p.Load, p.Timing, p.Limits)
}

func (r *report) failureOf(finished *run) *failure {
	v := finished.Violation
	f := &failure{finished.plan.Seed, v.Rule, v.What, v.At.Seconds(), []string{}, r.options.replay(finished.plan, v.Rule)}
	for _, planned := range finished.plan.Faults {
		hit := ""
		for _, injected := range finished.Injections {
			if injected.Number == planned.Number {
				hit = fmt.Sprintf(": %s, from %.3f s", strings.Join(injected.Hosts, " "), injected.Began.Seconds())
			}
		}
		f.Plan = append(f.Plan, planned.String()+hit)
	}
	return f
}

func (f *failure) sentence() string {
	return fmt.Sprintf("Seed %d breaks the rule %s at %.3f s: %s", f.Seed, f.Rule, f.AtSeconds, f.What)
}

// finish explains the first failure, and prints the summary.
func (r *report) finish() {
	r.Hash = fmt.Sprintf("%016x", r.hash.Sum64())
	r.Unevaluated = r.unevaluatedRules()
	if r.options.Cover {
		r.Coverage = r.probes.percentages()
	}
	if r.options.Unreached {
		r.Unreached = r.probes.unreached()
	}
	if r.first != nil {
		r.failure = r.failureOf(r.first)
	}
	if r.options.JSON {
		r.printJSON(r.summary)
		return
	}
	for _, line := range r.Unreached {
		fmt.Fprintln(r.out, line)
	}
	printTable(r.out, "Events", r.Events)
	printTable(r.out, "Exemptions", r.Exemptions)
	printTable(r.out, "Evaluations of rules", r.Evaluations)
	for _, rule := range r.Unevaluated {
		fmt.Fprintf(r.out, "No seed has evaluated the rule %s.\n", rule)
	}
	printTable(r.out, "Diagnoses", r.Diagnoses)
	printTable(r.out, "Outcomes of guards reached, in percent", r.Coverage)
	if r.first != nil {
		r.explain()
	}
	fmt.Fprintf(r.out, "\n%d seeds, %d run twice, %d failed, hash %s\n", r.Seeds, r.Reruns, r.Failed, r.Hash)
	fmt.Fprintf(r.out, "%.0f simulated seconds in %.1f processor seconds, %.0f in each\n",
		r.SimulatedSeconds, r.CPUSeconds, r.SimulatedSeconds/r.CPUSeconds)
}

// wholeSweep is the number of seeds that must be enough to check every invariant at least once.
const wholeSweep = 100

// unevaluatedRules returns the invariants that no seed checked. It returns nil if fewer than wholeSweep seeds ran, or if flags
// restrict what the seeds do, because some invariants are then expected to go unchecked.
func (r *report) unevaluatedRules() []result.Rule {
	o := r.options
	if r.Seeds < wholeSweep || o.Diagnose || o.Advice || len(o.With)+len(o.Faults)+len(o.Without) > 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(result.Rules), func(rule result.Rule) bool {
		return r.Evaluations[string(rule)] > 0 || rule == result.Deterministic && r.Reruns == 0
	})
}

func (r *report) explain() {
	if !r.options.Logs {
		fmt.Fprintf(r.out, "\nThe log before the failure:\n%s", excerpt(r.first.log, r.first.Violation.At))
	}
	fmt.Fprintf(r.out, "\n%s\nSettings: %s\n", r.sentence(), settingsOf(r.first.plan))
	fmt.Fprintf(r.out, "With %d of its %d faults:\n", len(r.Plan), len(r.options.draw(r.Seed).Faults))
	for _, line := range r.Plan {
		fmt.Fprintln(r.out, " ", line)
	}
	fmt.Fprintln(r.out, "Repeat it:", r.Replay)
}

func (r *report) printJSON(value any) {
	_ = json.NewEncoder(r.out).Encode(value) // As with the text output, errors in writing to standard output are ignored.
}

func printTable[Number any](out io.Writer, title string, rows map[string]Number) {
	if len(rows) > 0 {
		fmt.Fprintf(out, "%s:\n", title)
	}
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		fmt.Fprintf(out, "%9v  %s\n", rows[name], name)
	}
}

// isGoodDiagnosis reports whether the results of --diagnose meet the thresholds in README.md, "How a diagnosis is scored".
func isGoodDiagnosis(c result.Counts) bool {
	noticed := func(grade string) int { return c[result.NoticedFault+": "+grade] }
	return c[result.WrongCauses] == 0 && c[result.Denials] == 0 &&
		100*noticed(result.Right) >= 95*(noticed(result.Right)+noticed(result.Incomplete))
}
