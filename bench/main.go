// Command bench runs the same work on Driftless and on other Raft
// implementations, in turns in one process, and prints both times.
//
//	go run . core            a table
//	go run . core --json     a JSON object a line
//	go run . failover        how soon writes resume after the leader is lost
//	go run . fleet           what many clients cost, and how they recover
//
// The work of core is done in memory. A commit is over when every node has
// applied the command; both sides keep the bytes, and compact every 4096 entries.
// Ours and go.etcd.io/raft/v3 run in one thread, which also collects the garbage,
// and in virtual time, with the same heartbeat (100 ms) and election timeout
// (1 s), PreVote and CheckQuorum.
// Messages are passed in memory, never serialized: theirs by pointer, ours
// copied, as the contract of raft.Transport asks. The store is storage/memory's
// Blocks on our side and MemoryStorage on theirs. github.com/hashicorp/raft needs
// goroutines and real time; its commit is over when the leader has applied.
//
// Each round of failover starts an idle cluster of Driftless, etcd or
// hashicorp/raft with an election timeout of 500 ms, sends its leader SIGKILL,
// SIGSTOP or SIGTERM, and measures until a write succeeds again. Our client is
// called once for a write. The client of etcd knows all servers, and gets a new
// attempt every 5 ms. hashicorp/raft has no client, so each of its servers gets
// one as often; on SIGTERM its leader calls LeadershipTransfer. To measure the
// servers of another commit beside these, build bench there and name that
// program with --older. They are called by the client of this commit.
//
// # Fleet
//
// The command fleet starts three servers of Driftless or etcd, with an election
// timeout of 500 ms and mutual TLS for clients. Each client has its own
// connections and all three addresses, and all clients run in this process.
// There are two loads: 1,000 watchers that mirror one prefix, and 600 holders of
// a lock each, with a TTL of 10 s. A holder that loses its lock releases it and
// takes it again. The command needs Linux.
//
// It first measures the idle cost: the CPU of all servers in percent of one core,
// and their resident memory. Then the same clients live through these events:
//
//	pause      all servers are stopped with SIGSTOP for 3 s
//	crash      the leader is killed, and is started again once the clients are current
//	restart    each server is stopped gracefully and started again, the leader last
//	outage     the leader and a follower are killed, and are started again after 30 s
//
// A probe with a connection to each server then tries a write every 20 ms. Each
// event gets a row with these columns:
//
//	serving    seconds from the end of the event to the probe's first write
//	current    seconds from that write until all clients are current
//	stale      clients that were not current within --patience
//	connected  dials that got a TCP connection, which a paused server also grants
//	refused    dials that met a closed port
//	failed     dials that ended in another way, as when the client gave up
//	lost       locks that were lost, or watches that ended with an error
//
// A watcher is current once it has seen a write that follows the probe's. A
// holder is current once it has renewed its lock or taken it again after the
// event. Our client renews every 2 s and etcd's every 3.5 s or so, which means
// that even undisturbed holders can take that long. Our holder gives its lock up
// 6 s after the last renewal and etcd's after 10 s, so the outage costs both
// systems all locks. Dials and losses are counted until --settle after the
// recovery. If clients stay stale, the next event gets a new cluster and new
// clients.
//
// To measure another release, copy the Go files of this folder and of servers
// into a checkout of that release, and run the command there.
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
