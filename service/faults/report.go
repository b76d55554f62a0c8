//go:build linux

package main

import (
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

// A report is the result, as --json prints it.
type report struct {
	verdict.Outcome

	Servers    int            `json:"servers"`
	TimeoutMs  int64          `json:"election_timeout_ms"` // T
	Core       string         `json:"core"`
	Seconds    float64        `json:"seconds"`
	Operations int            `json:"operations"`      // with an answer to a client
	Unknown    int            `json:"unknown"`         // changes whose outcome the client did not learn
	Replayed   uint64         `json:"inputs_replayed"` // from the servers' journals
	Troubles   map[string]int `json:"troubles,omitempty"`
	Answers    outageCalls    `json:"answers"`         // of servers while the cluster was unavailable
	Reread     int            `json:"watches_renewed"` // watches that ended with an error, after which the watcher read the store again
	Spoiled    int            `json:"spoiled"`         // entries that were corrupted on a disk
	Kills      *failoverTimes `json:"kills,omitempty"`
}

// WriteText writes the report for people.
func (r *report) WriteText(out io.Writer) {
	switch r.Verdict {
	case verdict.Passed:
		fmt.Fprintf(out, "%d servers passed: no acknowledged change was lost or applied twice, and all results are linearizable.\n\n", r.Servers)
	case verdict.Failed:
		fmt.Fprintf(out, "%d servers FAILED: %s\n\n", r.Servers, r.Finding)
	default:
		fmt.Fprintf(out, "%d servers, interrupted.\n\n", r.Servers)
	}
	for _, name := range slices.Sorted(maps.Keys(r.Troubles)) {
		fmt.Fprintf(out, "  %3d times %s\n", r.Troubles[name], name)
	}
	if k := r.Kills; k != nil {
		fmt.Fprintf(out, "  after each of %d kills of the leader, in election timeouts T of %d ms:\n", k.Count, r.TimeoutMs)
		fmt.Fprintf(out, "    writes resumed after     %.2f (median)  %.2f (p95)  %.2f (worst)\n", k.Resumed.Median, k.Resumed.P95, k.Resumed.Worst)
		fmt.Fprintf(out, "    a new leader after       %.2f           %.2f              %.2f\n", k.Elected.Median, k.Elected.P95, k.Elected.Worst)
		fmt.Fprintf(out, "    %d took more than one term\n", k.Split)
	}
	if a := &r.Answers; a.Count > 0 {
		fmt.Fprintf(out, "  %d calls while the cluster was unavailable were answered within %.1f s: %v\n", a.Count, a.Longest, a.Reasons)
	}
	if r.Spoiled > 0 {
		fmt.Fprintf(out, "  %d entries were corrupted on a disk\n", r.Spoiled)
	}
	fmt.Fprintf(out, "  %d watches ended with an error, and were resumed after a read\n", r.Reread)
	fmt.Fprintf(out, "  %d operations of clients, %d changes with unknown outcome, %d inputs replayed; %.0f s\n", r.Operations, r.Unknown, r.Replayed, r.Seconds)
	fmt.Fprintf(out, "  seed %d, core %s\n", r.Seed, r.Core)
	if r.Evidence != "" {
		fmt.Fprintf(out, "\nLogs, journals and data directories are in %s\n", r.Evidence)
	}
}
