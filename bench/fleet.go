package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/bench/servers"
)

const fleetUsage = "usage: bench fleet [--json] [--watchers n] [--holders n] [--systems pattern] " +
	"[--loads watchers,holders] [--events pause,crash,restart,outage] " +
	"[--idle duration] [--pause duration] [--outage duration] [--restart-wait duration] " +
	"[--settle duration] [--patience duration] [--dir folder]"

// runFleet compares what many clients cost, and how they recover from trouble at the servers.
func runFleet(args []string, out io.Writer) (err error) {
	var o servers.FleetOptions
	flags, asJSON := serverFlags("fleet", &o.Folder)
	systems := flags.String("systems", "", "run only those of driftless and etcd that match this regular `expression`")
	loads := flags.String("loads", "watchers,holders", "a `list` of watchers, holders")
	events := flags.String("events", "pause,crash,restart,outage", "the `list` of events, in their order; it may be empty")
	flags.IntVar(&o.Watchers, "watchers", 1000, "how many clients watch a prefix")
	flags.IntVar(&o.Holders, "holders", 600, "how many clients hold a lock with a TTL of 10 s")
	flags.DurationVar(&o.Idle, "idle", 10*time.Second, "for how long the idle cost is measured")
	flags.DurationVar(&o.Pause, "pause", 3*time.Second, "for how long all servers are paused")
	flags.DurationVar(&o.Outage, "outage", 30*time.Second, "for how long there is no quorum")
	flags.DurationVar(&o.RestartWait, "restart-wait", 6*time.Second, "for how long a restarted server runs before the next one stops")
	flags.DurationVar(&o.Settle, "settle", 5*time.Second, "the quiet time after the start and after each recovery")
	flags.DurationVar(&o.Patience, "patience", time.Minute, "how long a recovery may take")
	if flags.Parse(args) != nil || flags.NArg() > 0 {
		return errors.New(fleetUsage)
	}
	if min(o.Watchers, o.Holders) < 1 || min(o.Idle, o.Pause, o.Outage, o.Patience) <= 0 || min(o.Settle, o.RestartWait) < 0 {
		return errors.New(fleetUsage)
	}
	if o.Systems, err = regexp.Compile(*systems); err != nil {
		return fmt.Errorf("--systems is not a regular expression: %w", err)
	}
	o.Loads = strings.Split(*loads, ",")
	if *events != "" {
		o.Events = strings.Split(*events, ",")
	}
	// A paused server would not notice that this process is gone, so an interrupted run has to clean up.
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	if *asJSON {
		encoder := json.NewEncoder(out)
		return servers.RunFleet(ctx, &o, func(r *servers.FleetResult) error { return encoder.Encode(r) })
	}
	return servers.RunFleet(ctx, &o, func(r *servers.FleetResult) error { return printFleet(out, r) })
}

func printFleet(out io.Writer, r *servers.FleetResult) error {
	_, err := fmt.Fprintf(out, "%d %s of %s\n  idle: the servers take %.1f%% of a core and %.0f MB, the clients %.1f%%\n",
		r.Clients, r.Load, r.System, r.ServerCPU, float64(r.ServerMemory)/1e6, r.ClientCPU)
	if len(r.Events) > 0 {
		fmt.Fprintln(out, "     event serving s current s     stale connected   refused    failed      lost")
	}
	seconds := func(s *float64) string {
		if s == nil {
			return "never"
		}
		return fmt.Sprintf("%.2f", *s)
	}
	for _, e := range r.Events {
		fmt.Fprintf(out, "%10s%10s%10s%10d%10d%10d%10d%10d\n",
			e.Event, seconds(e.Serving), seconds(e.Current), e.Stale, e.Connected, e.Refused, e.Failed, e.Lost)
	}
	return err
}
