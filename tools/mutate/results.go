//go:build linux

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"
)

// readVerdicts reads the verdicts of earlier runs, and returns them by the name of the mutation. A missing file has no
// verdicts.
func readVerdicts(file string) (map[string]verdict, error) {
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	verdicts := map[string]verdict{}
	for line := range strings.Lines(string(text)) {
		var v verdict
		if json.Unmarshal([]byte(line), &v) == nil { // A run that was killed may have left an incomplete line, which is skipped.
			verdicts[v.Mutation] = v
		}
	}
	return verdicts, nil
}

func appendVerdict(file string, v verdict) error {
	out, err := os.OpenFile(file, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(json.NewEncoder(out).Encode(v), out.Close())
}

// report prints the share of mutations that the tests caught, and the lines to add to or remove from the list of known
// survivors, which are the mutations that no test catches. It returns the number of survivors that are not listed.
//
// It stops at the first mutation without a verdict. A caught mutation usually finishes sooner than a survivor, so
// counting the later verdicts of an interrupted run would make the share look too high.
func report(out io.Writer, drawn []*mutation, verdicts map[string]verdict, remarks map[string]string) int {
	var caught, harmless, open int
	var unlisted []string
	bySet := map[string]int{}
	for _, m := range drawn {
		v, tried := verdicts[m.name]
		if !tried {
			break
		}
		switch remark := remarks[m.name]; {
		case v.TestSet != "":
			caught++
			bySet[v.TestSet]++
			if remark != "" {
				fmt.Fprintf(out, "# Remove from the list, since %s %.80s catches it: %s\n", v.TestSet, v.Test, m.name)
			}
		case remark == "":
			unlisted = append(unlisted, fmt.Sprintf("%s\topen: line %d; %d tests passed, %d were beyond the budget", m.name, m.line, v.Passed, v.Skipped))
		case strings.HasPrefix(remark, "open"):
			open++
		default:
			harmless++
		}
	}
	slices.Sort(unlisted)
	for _, line := range unlisted {
		fmt.Fprintln(out, line)
	}
	for _, name := range slices.Sorted(maps.Keys(bySet)) {
		fmt.Fprintf(out, "%6d caught by %s\n", bySet[name], name)
	}
	counted := caught + open + len(unlisted)
	fmt.Fprintf(out, "Of %d mutations tried, %d are caught, %d change nothing, %d are open and %d are new survivors.\n", counted+harmless, caught, harmless, open, len(unlisted))
	if counted > 0 {
		fmt.Fprintf(out, "That is %.1f %% of those that may change behaviour.\n", 100*float64(caught)/float64(counted))
	}
	return len(unlisted)
}

// reportTime prints how long the run took. The CPU time includes the builds and the tests.
func reportTime(out io.Writer, began time.Time) {
	var used time.Duration
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var usage syscall.Rusage
		if syscall.Getrusage(who, &usage) == nil {
			used += time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
		}
	}
	fmt.Fprintf(out, "The run took %v, and %v of CPU time.\n", time.Since(began).Round(time.Second), used.Round(time.Second))
}
