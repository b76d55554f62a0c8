//go:build linux

package main

import (
	"fmt"
	"slices"
	"strconv"
)

// A testSet is a package's tests, or some of them.
type testSet struct {
	name    string
	folder  string
	pattern string   // the test to run; if empty, all tests in the folder except those of [optionalTestSets]
	parts   []string // subtests of the test that pattern names, to be run one by one
	race    bool     // whether the tests are built with the race detector, for a mutation that omits a lock
}

// optionalTestSets returns the test sets that take so long that they run only if --test-sets names them.
func optionalTestSets() []testSet {
	var blocks []string
	for block := range 40 {
		blocks = append(blocks, strconv.Itoa(block))
	}
	return []testSet{
		{name: "simulator", folder: "tools/mutate/internal/seeds", pattern: "TestEveryRuleHolds", parts: blocks},
		{name: "contract", folder: "server", pattern: "TestTheContractHoldsForServersInOneProcess"},
		{name: "processes", folder: "server", pattern: "TestTheContractHoldsForServersAsProcesses"},
	}
}

// testSetNamed returns the optional test set with the given name. Any other name is taken as the folder of a package,
// and stands for that package's tests.
func testSetNamed(name string) testSet {
	for _, set := range optionalTestSets() {
		if set.name == name {
			return set
		}
	}
	return testSet{name: name, folder: name}
}

// checkTestSets rejects an unknown name in --test-sets at the start. Otherwise the mistake would show only after a
// mutation had survived its own package's tests.
func (l *layout) checkTestSets(names []string) error {
	for _, name := range names {
		if name != "none" && !l.packages[testSetNamed(name).folder].hasTests {
			return fmt.Errorf("there is no test set %q: name the folder of a package with tests, or a set of tools/mutate/testsets.go", name)
		}
	}
	return nil
}

// testSetsOf returns the test sets for a mutation, in order: its package's tests come first.
func (r *runner) testSetsOf(m *mutation) (sets []testSet) {
	own := m.file.folder
	others := r.TestSets
	if len(others) == 0 {
		others = r.layout.usersOf(own)
	}
	others = slices.DeleteFunc(slices.Clone(others), func(name string) bool { return name == own || name == "none" })
	if r.layout.packages[own].hasTests {
		sets = append(sets, testSet{name: own, folder: own})
	}
	for _, name := range others {
		sets = append(sets, testSetNamed(name))
	}
	if m.lock && r.Race && len(sets) > 0 {
		sets = slices.Insert(sets, 0, testSet{name: "race", folder: sets[0].folder, race: true})
	}
	return sets
}
