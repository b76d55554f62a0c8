package main

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"time"

	"github.com/driftless-raft/driftless/bench/servers"
)

const degradedUsage = "usage: bench degraded [--json] [--only pattern] [--rounds n] [--slice duration] [--dir folder]"

// parseTurns reads the flags of a command in which systems take turns.
func parseTurns(args []string, usage string) (o servers.Options, asJSON *bool, err error) {
	flags, asJSON := serverFlags("bench", &o.Folder)
	only := flags.String("only", "", "run only what matches this regular `expression`")
	flags.IntVar(&o.Rounds, "rounds", 3, "how often the systems take turns")
	flags.DurationVar(&o.Slice, "slice", 3*time.Second, "how long a turn is, beside the time of five slow syncs")
	if flags.Parse(args) != nil || flags.NArg() > 0 || o.Rounds < 1 || o.Slice <= 0 {
		return o, nil, errors.New(usage)
	}
	if o.Only, err = regexp.Compile(*only); err != nil {
		return o, nil, fmt.Errorf("--only is not a regular expression: %w", err)
	}
	return o, asJSON, nil
}

// runDegraded compares clusters with slow disks, slow links, or too much load.
func runDegraded(args []string, out io.Writer) error {
	o, asJSON, err := parseTurns(args, degradedUsage)
	if err != nil {
		return err
	}
	if *asJSON {
		return servers.RunDegraded(&o, jsonLines[servers.DegradedResult](out))
	}
	fmt.Fprintln(out, "  writes/s    p99 ms    gap ms elections")
	return servers.RunDegraded(&o, func(results []servers.DegradedResult) error {
		_, err := fmt.Fprintln(out, results[0].Degradation)
		for _, r := range results {
			fmt.Fprintf(out, "%10.0f%10.0f%10.0f%10d  %s\n", r.Second, r.P99, r.Gap, r.Elections, r.System)
		}
		return err
	})
}
