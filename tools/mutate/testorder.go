//go:build linux

package main

import (
	"slices"
	"strings"
	"sync"
)

// catchersMax is how many tests are remembered for a function.
const catchersMax = 3

// catchHistory remembers which tests have caught mutations. A test that has caught one is likely
// to catch it again after a change, or another in the same function, so it runs first.
type catchHistory struct {
	mutex      sync.Mutex
	ofMutation map[string]string
	ofFunction map[string][]string // the latest first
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
		c.ofMutation, c.ofFunction = map[string]string{}, map[string][]string{}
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
