package main

import (
	"errors"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/driftless-raft/driftless/bench/servers"
)

const tailUsage = "usage: bench tail [--json] [--alone] [--keys n] [--for duration] [--rate writes] [--dir folder]"

// runTail compares latencies under a load that does not wait.
func runTail(args []string, out io.Writer) error {
	o := servers.TailOptions{}
	flags, asJSON := serverFlags("tail", &o.Folder)
	flags.BoolVar(&o.Alone, "alone", false, "leave etcd out")
	flags.IntVar(&o.Keys, "keys", 1_000_000, "how many keys are stored before")
	flags.DurationVar(&o.Length, "for", 10*time.Minute, "how long each system is under load")
	flags.Float64Var(&o.Rate, "rate", 0, "`writes` a second; by default half of what the slower system can do")
	if err := flags.Parse(args); err != nil || flags.NArg() > 0 {
		return errors.New(tailUsage)
	}
	switch {
	case o.Keys < 1 || o.Keys > keysMost:
		return fmt.Errorf("--keys is %d, and must be from 1 to %d", o.Keys, keysMost)
	case o.Length < time.Second:
		return fmt.Errorf("--for is %v, and must be at least a second", o.Length)
	case !(o.Rate >= 0 && o.Rate <= 1e6):
		return fmt.Errorf("--rate is %v, and must be up to a million writes a second", o.Rate)
	}
	if *asJSON {
		return servers.TailLatencies(&o, jsonLines[servers.Tail](out))
	}
	return servers.TailLatencies(&o, func(tails []servers.Tail) error { return tailTable(out, &o, tails) })
}

func tailTable(out io.Writer, o *servers.TailOptions, tails []servers.Tail) error {
	fmt.Fprintf(out, `%.0f writes of 100 B a second, on three servers each with %d keys. Latency counts from when a write was due.
In %v, a follower of each is restarted and a leader killed, which counts for the whole only; both elect
after 1 s without a leader. Our servers take snapshots of all keys by themselves, after half a million writes;
etcd keeps its keys on disk and needs none. So only the whole compares the two.

`, tails[0].Rate, o.Keys, o.Length)
	table := tabwriter.NewWriter(out, 10, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(table, "part\twrites\tunanswered\tp50 ms\tp99 ms\tp99.9 ms\tworst ms\t")
	for i := range tails {
		t := &tails[i]
		fmt.Fprintf(table, "%s\t%d\t%d\t%.2f\t%.2f\t%.2f\t%.2f\t  %s\n", t.Part, t.Writes, t.Unanswered, t.P50, t.P99, t.P999, t.Worst, t.System)
	}
	return table.Flush()
}
