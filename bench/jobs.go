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
		ours, theirs := r[0], r[1]
		line := fmt.Sprintf("%s: %.0f a second, %.2f times %s", ours.Job, ours.Second, ours.Second/theirs.Second, theirs.System)
		if ours.PassedMax != nil {
			line += fmt.Sprintf("; a waiter was passed at most %d times, and %d times with %s",
				*ours.PassedMax, *theirs.PassedMax, theirs.System)
		}
		_, err := fmt.Fprintln(out, line)
		return err
	})
}
