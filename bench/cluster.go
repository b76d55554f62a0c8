package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"text/tabwriter"
	"time"

	"github.com/driftless-raft/driftless/bench/servers"
)

const clusterUsage = "usage: bench cluster [--json] [--quick] [--in-process | --access] [--only pattern] [--systems pattern] [--rounds n] [--slice duration] [--dir folder] [--profiles folder] [--plot file.svg]"

// runCluster compares clusters of processes.
func runCluster(args []string, out io.Writer) error {
	o := servers.Options{}
	flags, asJSON := serverFlags("cluster", &o.Folder)
	plot := flags.String("plot", "", "draw the ratios into this SVG `file`")
	only := flags.String("only", "", "run only loads that match this regular `expression`")
	systems := flags.String("systems", "^(etcd|hashicorp/raft|dragonboat|libraft|.* rules)$",
		"compare ours with systems that match this regular `expression`")
	flags.BoolVar(&o.Quick, "quick", false, "few loads and short turns: to see that it works")
	flags.BoolVar(&o.InProcess, "in-process", false, "compare libraries, ours and libraft, with the callers in the leader's process: writes only")
	flags.BoolVar(&o.Access, "access", false, "compare ours with TLS and no access rules, with 1,000 and with 10,000")
	flags.IntVar(&o.Rounds, "rounds", 5, "how often the systems take turns")
	flags.DurationVar(&o.Slice, "slice", time.Second, "how long a turn is")
	flags.StringVar(&o.Profiles, "profiles", "", "the `folder` for a processor profile of each node")
	if err := flags.Parse(args); err != nil {
		return errors.New(clusterUsage)
	}
	if o.Quick {
		o.Rounds, o.Slice = 2, 300*time.Millisecond
	}
	if flags.NArg() > 0 || o.Rounds < 1 || o.Slice <= 0 || o.Access && o.InProcess {
		return errors.New(clusterUsage)
	}
	var err error
	if o.Only, err = regexp.Compile(*only); err != nil {
		return fmt.Errorf("--only is not a regular expression: %w", err)
	}
	if o.Systems, err = regexp.Compile(*systems); err != nil {
		return fmt.Errorf("--systems is not a regular expression: %w", err)
	}
	var all []servers.Result
	floor, report := clusterTable(out, o.Settings())
	if *asJSON {
		floor = func(f *servers.Floor) error { return json.NewEncoder(out).Encode(f) }
		report = jsonLines[servers.Result](out)
	}
	err = servers.Run(&o, floor, func(r []servers.Result) error {
		all = append(all, r...)
		return report(r)
	})
	if err == nil && *plot != "" {
		err = servers.Plot(all, *plot)
	}
	return err
}

// clusterTable prints a line as soon as it is known.
func clusterTable(out io.Writer, settings []string) (func(*servers.Floor) error, func([]servers.Result) error) {
	table := tabwriter.NewWriter(out, 10, 0, 2, ' ', tabwriter.AlignRight)
	floor := func(f *servers.Floor) error {
		for _, line := range settings {
			fmt.Fprintln(out, line)
		}
		fmt.Fprintf(out, "\nthe floor of one write: %.0f µs for a majority of three syncs at once and twice %.0f µs for an echo, %.0f µs in all\n\n",
			f.Syncs, f.Echo, f.Write())
		fmt.Fprintln(table, "requests/s\tp50 µs\tp99 µs\tp99.9 µs\tserver µs\tratio\tworst\tp99\tserver\t")
		return table.Flush()
	}
	report := func(results []servers.Result) error {
		fmt.Fprintln(out, results[0].Load)
		for i := range results {
			r := &results[i]
			fmt.Fprintf(table, "%.0f\t%.0f\t%.0f\t%.0f\t%.1f\t%.2f\t%.2f\t%.2f\t%.2f\t  %s\n",
				r.Second, r.P50, r.P99, r.P999, r.CPU, r.Ratio, r.RatioLow, r.RatioP99, r.RatioCPU, r.System)
		}
		return table.Flush()
	}
	return floor, report
}
