// Command bench compares Driftless with other Raft implementations. From one process, it runs the same workload on
// each implementation in turn and prints their timings.
//
//	go run . core            benchmarks of the Raft core, as a table
//	go run . core --json     the same, as one JSON object per line
//	go run . failover        how soon writes resume after the leader is lost
//	go run . fleet           what many clients cost, and how they recover
//
// # Core
//
// The core benchmarks run in memory. A commit is complete when every node has applied the command. Both sides store
// the command's bytes, and compact the log every 4096 entries.
//
// Driftless and go.etcd.io/raft/v3 run in virtual time on one thread, which also does the garbage collection. Both
// use a heartbeat interval of 100 ms, an election timeout of 1 s, PreVote and CheckQuorum. Messages are never
// serialized: etcd's are passed by pointer, and Driftless's are copied, as raft.Transport requires. The log storage
// is Blocks from storage/memory for Driftless, and MemoryStorage for etcd.
//
// github.com/hashicorp/raft needs goroutines and real time. Its commit counts as complete when the leader has
// applied the command.
//
// # Failover
//
// Each round of the failover benchmark starts an idle cluster of Driftless, etcd or hashicorp/raft with an election
// timeout of 500 ms. It sends SIGKILL, SIGSTOP or SIGTERM to the leader, and measures the time until a write
// succeeds again.
//
// The Driftless client is called once per write. The etcd client knows all servers, and the benchmark starts a new
// attempt through it every 5 ms. hashicorp/raft has no client, so the benchmark tries each of its servers at the
// same interval. On SIGTERM, the hashicorp/raft leader calls LeadershipTransfer.
//
// To include the servers of another commit in the comparison, build bench at that commit and pass the binary with
// --older. Those servers are measured with the client of the current commit.
//
// # Fleet
//
// The fleet benchmark, which requires Linux, starts three Driftless or etcd servers with an election timeout of
// 500 ms and mutual TLS for clients. All clients run in the benchmark's process, and each has its own connections
// and all three addresses. There are two workloads: 1,000 watchers that mirror one prefix, and 600 clients that each
// hold a lock with a TTL of 10 s. A holder that loses its lock releases it and acquires it again.
//
// The benchmark first measures what idle clients cost: the CPU usage of all servers as a percentage of one core, and
// their resident memory. It then puts the same clients through these events:
//
//	pause      all servers are stopped with SIGSTOP for 3 s
//	crash      the leader is killed, and is started again once the clients are current
//	restart    each server is stopped gracefully and started again, the leader last, with the manual's wait
//	           of 6 s before the next one stops (--restart-wait)
//	outage     the leader and a follower are killed, and are started again after 30 s
//
// After each event, a probe with a connection to each server tries a write every 20 ms. The output has one row per
// event, with these columns:
//
//	serving    seconds from the end of the event to the probe's first write
//	current    seconds from that write until all clients are current
//	stale      clients that were not current within --patience
//	connected  dials that got a TCP connection, which a paused server also grants
//	refused    dials that met a closed port
//	failed     dials that ended in another way, as when the client gave up
//	lost       locks that were lost, or watches that ended with an error
//
// A watcher is current once it has seen a write made after the probe's write. A lock holder is current once it has
// renewed or reacquired its lock after the event. The Driftless client renews every 2 s and the etcd client about
// every 3.5 s, so even an undisturbed holder can take that long. A Driftless holder gives up its lock 6 s after the
// last renewal and an etcd holder after 10 s, so both systems lose all locks in the outage.
//
// Dials and losses are counted until the time given by --settle has passed since the recovery. If some clients
// remain stale, the next event starts with a new cluster and new clients.
//
// To measure another release, copy the Go files of this directory and of its subdirectory servers into a checkout of
// that release, and run the command there.
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"runtime/debug"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/driftless-raft/driftless/bench/servers"
)

const usage = "usage: bench core [--json] [--only pattern] [--rounds n] [--slice duration]"

func main() {
	if err := run(os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
}

func run(args []string, out io.Writer) error {
	if len(args) > 0 {
		switch args[0] {
		case "core":
			return runCore(args[1:], out)
		case "cluster":
			return runCluster(args[1:], out)
		case "degraded":
			return runDegraded(args[1:], out)
		case "failover":
			return runFailover(args[1:], out)
		case "fleet":
			return runFleet(args[1:], out)
		case "jobs":
			return runJobs(args[1:], out)
		case "memory":
			return runMemory(args[1:], out)
		case "tail":
			return runTail(args[1:], out)
		case "node":
			return servers.Node(args[1:])
		}
	}
	usages := []string{usage, clusterUsage, degradedUsage, failoverUsage, fleetUsage, jobsUsage, memoryUsage, tailUsage}
	return errors.New(strings.Join(usages, "\n"))
}

// runCore compares cores in this process.
func runCore(args []string, out io.Writer) error {
	flags := flag.NewFlagSet("core", flag.ContinueOnError)
	asJSON := flags.Bool("json", false, "print a JSON object a line")
	only := flags.String("only", "", "run only what matches this regular `expression`")
	rounds := flags.Int("rounds", 31, "how often the two sides take turns")
	slice := flags.Duration("slice", 20*time.Millisecond, "how long a turn is, about")
	if err := flags.Parse(args); err != nil {
		return errors.New(usage)
	}
	pattern, err := regexp.Compile(*only)
	if err != nil {
		return fmt.Errorf("--only is not a regular expression: %w", err)
	}
	if flags.NArg() > 0 || *rounds < 1 || *slice <= 0 {
		return errors.New(usage)
	}
	report, finish := tableReport(out)
	if *asJSON {
		report, finish = jsonReport(out)
	}
	for _, c := range coreComparisons() {
		if !pattern.MatchString(c.name) {
			continue
		}
		r := compare(&c, *rounds, *slice)
		r.Theirs += versionOf(r.Theirs)
		if err := report(&r); err != nil {
			return err
		}
	}
	return finish()
}

// versionOf is the version of a module in this program, after a space.
func versionOf(module string) string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	for _, dependency := range info.Deps {
		if dependency.Path == module {
			return " " + dependency.Version
		}
	}
	return ""
}

// serverFlags are those of all commands that run servers.
func serverFlags(command string, folder *string) (flags *flag.FlagSet, asJSON *bool) {
	flags = flag.NewFlagSet(command, flag.ContinueOnError)
	flags.StringVar(folder, "dir", "", "the `folder` for the servers' data, on a real disk; by default the system's for temporary files")
	return flags, flags.Bool("json", false, "print a JSON object a line")
}

// jsonLines prints each result on a line of its own.
func jsonLines[T any](out io.Writer) func([]T) error {
	encoder := json.NewEncoder(out)
	return func(results []T) error {
		for i := range results {
			if err := encoder.Encode(&results[i]); err != nil {
				return err
			}
		}
		return nil
	}
}

func jsonReport(out io.Writer) (func(*result) error, func() error) {
	encoder := json.NewEncoder(out)
	return func(r *result) error { return encoder.Encode(r) }, func() error { return nil }
}

func tableReport(out io.Writer) (func(*result) error, func() error) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(table, "\tours ns\ttheirs ns\tratio\t1/ratio\tours allocs\ttheirs allocs\t  theirs")
	report := func(r *result) error {
		_, err := fmt.Fprintf(table, "%s\t%.0f\t%.0f\t%.3f\t%.1f\t%.2f\t%.2f\t  %s\n",
			r.Name, r.OursNS, r.TheirsNS, r.Ratio, 1/r.Ratio, r.OursAllocs, r.TheirsAllocs, r.Theirs)
		return err
	}
	return report, table.Flush
}
