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

// runDegraded compares clusters with slow disks, slow links, or too much load.
func runDegraded(args []string, out io.Writer) (err error) {
	o := servers.Options{}
	flags, asJSON := serverFlags("degraded", &o.Folder)
	only := flags.String("only", "", "run only degradations that match this regular `expression`")
	flags.IntVar(&o.Rounds, "rounds", 3, "how often the systems take turns")
	flags.DurationVar(&o.Slice, "slice", 3*time.Second, "how long a turn is, beside the time of five syncs")
	if flags.Parse(args) != nil || flags.NArg() > 0 || o.Rounds < 1 || o.Slice <= 0 {
		return errors.New(degradedUsage)
	}
	if o.Only, err = regexp.Compile(*only); err != nil {
		return fmt.Errorf("--only is not a regular expression: %w", err)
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
