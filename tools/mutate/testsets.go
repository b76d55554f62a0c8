//go:build linux

package main

import (
	"slices"
	"strconv"
)

// A testSet is a package's tests, or some of them.
type testSet struct {
	name    string
	folder  string
	pattern string   // of the tests; empty: those that no other set of the folder has
	parts   []string // subtests of the test that pattern names, to be run one by one
	race    bool     // built with the race detector, and asked only about locks
}

// testSets returns those of Driftless, cheapest first.
func testSets() []testSet {
	var blocks []string
	for block := range 40 {
		blocks = append(blocks, strconv.Itoa(block))
	}
	packages := func(folders ...string) (list []testSet) {
		for _, folder := range folders {
			list = append(list, testSet{name: folder, folder: folder})
		}
		return list
	}
	return slices.Concat(
		packages("statemachine/session", "statemachine/register", "statemachine/kv", "wire", "storage/memory", "storage/wal/osfile", "embedded"),
		[]testSet{{name: "simulator", folder: "tools/mutate/internal/seeds", pattern: "TestEveryRuleHolds", parts: blocks}},
		packages("server", "client", "service", "admin"),
		packages(serviceParts...),
		[]testSet{
			{name: "contract", folder: "server", pattern: "TestTheContractHoldsForServersInOneProcess"},
			{name: "processes", folder: "server", pattern: "TestTheContractHoldsForServersAsProcesses"},
		},
		packages("cmd/driftless"),
	)
}

// testSetsOf returns the test sets for a mutation, in order: its package's tests come first.
func testSetsOf(m *mutation, all []testSet) []testSet {
	own := testSet{name: m.file.folder, folder: m.file.folder}
	others := slices.DeleteFunc(slices.Clone(all), func(set testSet) bool { return set.name == own.name })
	if m.lock {
		return append([]testSet{{name: "race", folder: own.folder, race: true}, own}, others...)
	}
	return append([]testSet{own}, others...)
}

// serviceParts are the packages of a service that have tests of their own.
var serviceParts = []string{
	"service/internal/apierror", "service/internal/bulk", "service/internal/failures",
	"service/internal/forwarding", "service/internal/guard", "service/internal/hosted",
	"service/internal/httpapi", "service/internal/keyrestore", "service/internal/members",
	"service/internal/operations", "service/internal/port", "service/internal/requests",
	"service/internal/store",
}
