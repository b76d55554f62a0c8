//go:build unix

package main

import (
	"fmt"
	"io"

	"github.com/driftless-raft/driftless/internal/harness/verdict"
	"github.com/driftless-raft/driftless/raft"
)

// A report is the result, as it is printed for programs. Times are in seconds.
type report struct {
	verdict.Outcome

	Nodes      int             `json:"nodes"`
	Core       string          `json:"core"`
	Seconds    float64         `json:"seconds"`
	Faults     faults          `json:"faults"`
	Frames     frames          `json:"frames"`
	Terms      terms           `json:"elections"`
	Operations operationCounts `json:"operations"`

	Idle      *idleWakeups `json:"idle_wakeups_per_minute,omitempty"`
	Failovers *failovers   `json:"failovers,omitempty"`
}

// faults counts the injected faults.
type faults struct {
	PowerCuts  int `json:"power_cuts"`
	Torn       int `json:"within_flash_writes"` // of the power cuts
	Wiped      int `json:"flashes_erased"`
	Partitions int `json:"partitions"`
}

type frames struct {
	Forwarded uint64 `json:"forwarded"`
	Lost      uint64 `json:"lost"`
}

type terms struct {
	Count   int     `json:"count"`
	Split   int     `json:"split"` // those that took more than one term
	Longest float64 `json:"longest_without_leader_seconds"`
}

// operationCounts counts the clients' operations.
type operationCounts struct {
	Count   int `json:"count"`
	Reads   int `json:"reads"`
	Unknown int `json:"unknown"`
	Applied int `json:"entries_applied"`
	Unseen  int `json:"entries_unseen"` // no board was asked about them in time
}

// describe copies the run's counters into the report.
func (r *report) describe(f *fleet, w *workload) {
	r.Core = raft.Fingerprint
	r.Faults = faults{w.faults.cuts, w.faults.torn, w.faults.wiped, w.faults.partitions}
	r.Frames.Forwarded, r.Frames.Lost = f.cable.Frames()
	f.elections.mu.Lock()
	r.Terms = terms{f.elections.count, f.elections.split, f.elections.longest.Seconds()}
	f.elections.mu.Unlock()
	r.Operations = operationCounts{Count: len(w.history.operations), Applied: int(w.appliedLog.last), Unseen: w.appliedLog.unreadEntries()}
	for _, o := range w.history.operations {
		if o.session == 0 {
			r.Operations.Reads++
		}
		if o.Unknown {
			r.Operations.Unknown++
		}
	}
}

// WriteText writes the report for people.
func (r *report) WriteText(out io.Writer) {
	switch {
	case r.Verdict == verdict.Passed && r.Operations.Count == 0:
		fmt.Fprintf(out, "%d boards passed; no clients were at work.\n\n", r.Nodes)
	case r.Verdict == verdict.Passed:
		fmt.Fprintf(out, "%d boards passed: nothing acknowledged was lost, nothing done twice, and all have applied the same.\n\n", r.Nodes)
	case r.Verdict == verdict.Failed:
		fmt.Fprintf(out, "%d boards FAILED: %s\n\n", r.Nodes, r.Finding)
	default:
		fmt.Fprintf(out, "%d boards, interrupted.\n\n", r.Nodes)
	}
	fmt.Fprintf(out, "  %d power cuts, %d of them within a write to the flash; %d flashes erased; %d partitions\n",
		r.Faults.PowerCuts, r.Faults.Torn, r.Faults.Wiped, r.Faults.Partitions)
	fmt.Fprintf(out, "  %d elections, %d of them in more than one term; at most %.1f s without a leader\n",
		r.Terms.Count, r.Terms.Split, r.Terms.Longest)
	fmt.Fprintf(out, "  %d operations of clients, %d of them reads; %d entries applied\n", r.Operations.Count, r.Operations.Reads, r.Operations.Applied)
	if r.Operations.Unseen > 0 {
		fmt.Fprintf(out, "  %d entries were not read in time, so only the clients' history was checked\n", r.Operations.Unseen)
	}
	fmt.Fprintf(out, "  %d frames forwarded, %d lost; %.0f s\n", r.Frames.Forwarded, r.Frames.Lost, r.Seconds)
	if i := r.Idle; i != nil {
		fmt.Fprintf(out, "  when idle, a leader woke up %d times a minute (%d frames, %d deadlines), a follower %d (%d, %d)\n",
			i.Leader.All, i.Leader.Frames, i.Leader.Deadlines, i.Followers.All, i.Followers.Frames, i.Followers.Deadlines)
	}
	if f := r.Failovers; f != nil {
		fmt.Fprintf(out, "  after each of %d losses of a leader the next one came within %.2f T (median), %.2f T (p95), %.2f T (worst); %d took more than one term\n",
			f.Count, f.Median, f.P95, f.Worst, f.Split)
	}
	fmt.Fprintf(out, "  seed %d, core %s\n", r.Seed, r.Core)
	if r.Evidence != "" {
		fmt.Fprintf(out, "\nSerial logs, history and flash images are in %s\n", r.Evidence)
	}
}
