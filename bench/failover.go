package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"strings"
	"syscall"

	"github.com/driftless-raft/driftless/bench/servers"
)

const failoverUsage = "usage: bench failover [--json] [--servers 3|5] [--kinds crash,freeze,stop] " +
	"[--systems pattern] [--rounds n] [--peer-rounds n] [--older program] [--dir folder]"

// runFailover compares how soon writes succeed again after the leader is lost.
func runFailover(args []string, out io.Writer) (err error) {
	var o servers.FailoverOptions
	flags, asJSON := serverFlags("failover", &o.Folder)
	kinds := flags.String("kinds", "crash,freeze,stop", "a `list` of crash (SIGKILL), freeze (SIGSTOP), stop (SIGTERM)")
	systems := flags.String("systems", "", "compare ours only with peers that match this regular `expression`")
	flags.IntVar(&o.Servers, "servers", 3, "the size of each cluster: 3 or 5")
	flags.IntVar(&o.Rounds, "rounds", 20, "how often Driftless loses its leader in each way")
	flags.IntVar(&o.PeerRounds, "peer-rounds", 20, "how often etcd and hashicorp/raft do, but at most --rounds")
	flags.StringVar(&o.Older, "older", "", "also measure the servers of this `program`: bench, built at another commit")
	if flags.Parse(args) != nil || flags.NArg() > 0 {
		return errors.New(failoverUsage)
	}
	if o.Rounds < 1 || o.PeerRounds < 0 || o.Servers != 3 && o.Servers != 5 {
		return errors.New(failoverUsage)
	}
	if o.Systems, err = regexp.Compile(*systems); err != nil {
		return fmt.Errorf("--systems is not a regular expression: %w", err)
	}
	o.Kinds = strings.Split(*kinds, ",")
	// A frozen server would not notice that this process is gone, so an interrupted run has to clean up.
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	if *asJSON {
		return servers.RunFailover(ctx, &o, jsonLines[servers.FailoverResult](out))
	}
	return servers.RunFailover(ctx, &o, func(results []servers.FailoverResult) error {
		ours := results[0]
		fmt.Fprintf(out, "%s of the leader of %d servers\n", ours.Kind, ours.Servers)
		_, err := fmt.Fprintln(out, "    rounds median ms    p95 ms  worst ms  median/ours")
		for _, r := range results {
			fmt.Fprintf(out, "%10d%10.1f%10.1f%10.1f%13.2f  %s\n",
				r.Rounds, r.Median, r.P95, r.Worst, r.Median/ours.Median, r.System)
		}
		return err
	})
}
