package main

import (
	"fmt"
	"io"

	"github.com/driftless-raft/driftless/bench/servers"
)

const jobsUsage = "usage: bench jobs [--json] [--only pattern] [--rounds n] [--slice duration] [--dir folder]"

// runJobs compares transactions, locks and a state machine on disk.
func runJobs(args []string, out io.Writer) error {
	o, asJSON, err := parseTurns(args, jobsUsage)
	if err != nil {
		return err
	}
	if *asJSON {
		return servers.RunJobs(&o, jsonLines[servers.JobResult](out))
	}
	return servers.RunJobs(&o, func(r []servers.JobResult) error {
		_, err := fmt.Fprintf(out, "%s: %.0f a second, %.2f times %s\n", r[0].Job, r[0].Second, r[0].Second/r[1].Second, r[1].System)
		return err
	})
}
