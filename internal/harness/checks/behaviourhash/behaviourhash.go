// Package behaviourhash runs the core on fixed inputs and hashes the results.
//
// A change to package raft that keeps all results is a refactoring. The inputs are seeded
// clusters with faults, starts from inconsistent disks, all states of some small
// clusters, and the scripts of package script. internal/harness/checks/laws compares the results with
// the recorded ones.
package behaviourhash

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/driftless-raft/driftless/internal/harness/script"
	"github.com/driftless-raft/driftless/internal/sim/explore"
)

// A Part is the result for one group of inputs.
type Part struct{ Name, Result string }

// Run runs all inputs and returns their results, always in the same order.
func Run(ctx context.Context) []Part {
	var parts []Part
	var runs []func() string
	add := func(name string, run func() string) {
		parts, runs = append(parts, Part{Name: name}), append(runs, run)
	}
	add("starts", hashStarts)
	for i := range plans {
		add("cluster with "+plans[i].name, plans[i].run)
	}
	for _, e := range explorations {
		add("all states with "+e.name, func() string { return e.run(ctx) })
	}
	for _, file := range script.Files {
		add("script "+strings.TrimSuffix(file.Name, ".txt"), func() string { return hashScript(file.Text) })
	}
	var all sync.WaitGroup
	for i := range runs {
		all.Go(func() { parts[i].Result = runs[i]() })
	}
	all.Wait()
	return parts
}

// run simulates the plan's clusters. A failed assertion ends all of them.
func (p *plan) run() (result string) {
	defer func() {
		if broken := recover(); broken != nil {
			result = fmt.Sprint("an assertion fails: ", broken)
		}
	}()
	r := newHasher()
	for seed := range p.runs {
		newSimulation(r, p, seed).run()
	}
	return r.result()
}

// An exploration visits all states of a small cluster.
type exploration struct {
	name    string
	options explore.Options
}

var explorations = []exploration{
	{"a heartbeat", explore.Options{Nodes: 3, Elections: 1, Proposals: 1, Heartbeats: 1, Symmetry: true}},
	{"a crash and a slow disk", explore.Options{Nodes: 3, Elections: 1, Proposals: 1, Crashes: 1, Slow: 1, Symmetry: true}},
	{"a message twice", explore.Options{Nodes: 3, Elections: 1, Proposals: 1, Duplicates: 1, Symmetry: true}},
	{"a change of members", explore.Options{Nodes: 3, Elections: 1, Changes: 1}},
	{"two elections", explore.Options{Nodes: 3, Elections: 2, Symmetry: true}},
	{"a snapshot", explore.Options{Nodes: 3, Elections: 1, Proposals: 1, Drops: 1, Snapshots: 1, Symmetry: true}},
}

// run counts the states.
func (e *exploration) run(ctx context.Context) string {
	// Other inputs would give the same core another fingerprint. The explorer's tests fix the counts with the setting.
	options := e.options
	options.NoStallTimeout = true
	r, err := explore.Run(ctx, &options, nil)
	switch {
	case err != nil:
		return err.Error()
	case r.Violation != nil:
		return r.Violation.Rule + " is broken"
	}
	return fmt.Sprintf("%d states, %d steps, %d deep", r.Distinct, r.Generated, r.Depth)
}

// hashScript hashes a script's output, without its comments.
func hashScript(text string) string {
	var printed strings.Builder
	new(script.Player).Play(text, func(piece string) { printed.WriteString(piece) })
	r := newHasher()
	for line := range strings.Lines(printed.String()) {
		if line[0] != '#' && line != "\n" {
			r.buffer = append(r.buffer, line...)
		}
	}
	return r.result()
}
