// Command librarycalls calls the exported API of the packages server, service and client, and prints a line for the
// outcome of each call. tools/compat builds it with a release's library and with today's, and compares the lines.
//
//	librarycalls DIRECTORY SUBNET
//
// The servers keep their data below DIRECTORY, and listen in SUBNET, which is the first three octets of a loopback
// address. The exit code is 1 if a scenario could not be set up.
//
// Each since*.go file has calls that need at least the release in the file's name, and a build tag such as before0.8.0
// excludes that file. The other files use only the API of 0.6.0.
//
// Every run must print the same lines, however busy the machine is. A scenario must therefore not print error messages,
// times or log indexes, and must avoid calls whose outcome depends on a race, for example between an election and a
// deadline.
package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
)

// scenarios maps each scenario's name to its function. Each file registers its own scenarios, because build tags may
// exclude some files.
var scenarios = map[string]func(*scenario){}

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: librarycalls DIRECTORY SUBNET")
		os.Exit(2)
	}
	if err := runAll(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// runAll runs the scenarios at the same time, because they mostly wait for elections.
func runAll(directory, subnet string) error {
	var all []*scenario
	var tasks sync.WaitGroup
	for i, name := range slices.Sorted(maps.Keys(scenarios)) {
		s := &scenario{name: name, folder: filepath.Join(directory, name), host: fmt.Sprint(subnet, ".", i+1)}
		all = append(all, s)
		tasks.Go(func() { s.run(scenarios[name]) })
	}
	tasks.Wait()
	var failures error
	for _, s := range all {
		fmt.Print(s.lines.String())
		failures = errors.Join(failures, s.failure)
	}
	return failures
}
