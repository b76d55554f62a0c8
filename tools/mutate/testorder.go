//go:build linux

package main

import (
	"slices"
	"strings"
	"sync"
)

// catchersMax is how many tests a [catchHistory] remembers for each mutated function.
const catchersMax = 3

// A catchHistory remembers which tests have caught which mutations. Such a test is likely to catch the same mutation
// again after the code has changed, or another mutation in the same function, so it runs first.
type catchHistory struct {
	mutex      sync.Mutex
	ofMutation map[string]string   // maps a mutation's name to the test that caught it
	ofFunction map[string][]string // maps a function to the tests that caught its mutations, most recent first
}

func functionOf(mutation string) string {
	function, _, _ := strings.Cut(mutation, ": ")
	return function
}

func (c *catchHistory) add(v verdict) {
	if v.TestSet == "" {
		return
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.ofMutation == nil {
		c.ofMutation = map[string]string{}
		c.ofFunction = map[string][]string{}
	}
	function := functionOf(v.Mutation)
	others := slices.DeleteFunc(c.ofFunction[function], func(name string) bool { return name == v.Test })
	c.ofMutation[v.Mutation] = v.Test
	c.ofFunction[function] = append([]string{v.Test}, others[:min(len(others), catchersMax-1)]...)
}

// likely returns the names of the tests to run first for a mutation.
func (c *catchHistory) likely(mutation string) []string {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if name, known := c.ofMutation[mutation]; known {
		return strings.Split(name, "|")
	}
	return slices.Clone(c.ofFunction[functionOf(mutation)])
}
