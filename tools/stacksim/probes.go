package main

import (
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// probes holds the branch coverage by file: how often each condition in the instrumented code was false and true.
type probes map[string][]result.BranchCounts

func (p probes) add(run probes) {
	for file, guards := range run {
		if p[file] == nil {
			p[file] = make([]result.BranchCounts, len(guards))
		}
		for i, g := range guards {
			p[file][i] = result.BranchCounts{g[0], p[file][i][1] + g[1], p[file][i][2] + g[2]}
		}
	}
}

// percentages returns the branch coverage of each package, and the total under "all", rounded down to a tenth of a percent.
func (p probes) percentages() map[string]float64 {
	all, reached := map[string]int{}, map[string]int{}
	for file, guards := range p {
		for _, name := range []string{path.Dir(file), "all"} {
			for _, g := range guards {
				all[name] += 2
				reached[name] += min(g[1], 1) + min(g[2], 1)
			}
		}
	}
	percent := map[string]float64{}
	for name, outcomes := range all {
		percent[name] = float64(1000*reached[name]/outcomes) / 10
	}
	return percent
}

// unreached lists the conditions that were never true, never false, or never reached.
func (p probes) unreached() (lines []string) {
	for _, file := range slices.Sorted(maps.Keys(p)) {
		for _, g := range p[file] {
			if never := []string{"reached", "true", "false", ""}[min(g[1], 1)+2*min(g[2], 1)]; never != "" {
				lines = append(lines, fmt.Sprintf("%s:%d: never %s", file, g[0], never))
			}
		}
	}
	return lines
}

// profile returns a profile for go tool cover. The count of a condition's line is the count of the condition's rarer outcome.
func (p probes) profile() []byte {
	text := []byte("mode: count\n")
	for _, file := range slices.Sorted(maps.Keys(p)) {
		for _, g := range p[file] {
			text = fmt.Appendf(text, "./%s:%d.1,%d.1 1 %d\n", file, g[0], g[0]+1, min(g[1], g[2]))
		}
	}
	return text
}
