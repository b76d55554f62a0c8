//go:build linux

package main

import (
	"slices"
	"strconv"
)

// A judge is a package's tests, or some of them.
type judge struct {
	name    string
	folder  string
	pattern string   // of the tests; empty: those that no other judge of the folder has
	parts   []string // subtests of the test that pattern names, to be run one by one
	race    bool     // built with the race detector, and asked only about locks
}

// judges returns those of Driftless, cheapest first.
func judges() []judge {
	var blocks []string
	for block := range 40 {
		blocks = append(blocks, strconv.Itoa(block))
	}
	packages := func(folders ...string) (list []judge) {
		for _, folder := range folders {
			list = append(list, judge{name: folder, folder: folder})
		}
		return list
	}
	return slices.Concat(
		packages("statemachine/session", "statemachine/register", "statemachine/kv", "wire", "storage/memory", "storage/wal/osfile", "embedded"),
		[]judge{{name: "simulator", folder: "tools/mutate/internal/seeds", pattern: "TestEveryRuleHolds", parts: blocks}},
		packages("server", "client", "service", "admin"),
		[]judge{
			{name: "contract", folder: "server", pattern: "TestTheContractHoldsForServersInOneProcess"},
			{name: "processes", folder: "server", pattern: "TestTheContractHoldsForServersAsProcesses"},
		},
		packages("cmd/driftless"),
	)
}

// judgesOf returns the judges that a mutation faces, in order: its package's tests come first.
func judgesOf(m *mutation, all []judge) []judge {
	own := judge{name: m.file.folder, folder: m.file.folder}
	others := slices.DeleteFunc(slices.Clone(all), func(j judge) bool { return j.name == own.name })
	if m.lock {
		return append([]judge{{name: "race", folder: own.folder, race: true}, own}, others...)
	}
	return append([]judge{own}, others...)
}
