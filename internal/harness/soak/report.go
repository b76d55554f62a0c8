package soak

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

// calendarMax bounds the memory of a long run.
const calendarMax = 1000

// A Report is the result of a run.
type Report struct {
	Verdict  string `json:"verdict"`            // passed, failed, interrupted; or broken: this machine could not do a step
	Finding  string `json:"finding,omitempty"`  // what went wrong
	Evidence string `json:"evidence,omitempty"` // the directory with the servers' settings, logs and data
	Seed     uint64 `json:"seed"`               // selects the steps
	Seconds  int    `json:"seconds"`            // how long it ran
	ClientImpact
	Replayed uint64 `json:"replayed"` // inputs replayed from the servers' recordings; an input counts again after each step

	Steps    map[string]int    `json:"steps"`    // how often each step was completed
	Skipped  map[string]string `json:"skipped"`  // why steps or checks were left out
	Growth   []Growth          `json:"growth"`   // resource usage of the longest-running server process
	Calendar []Entry           `json:"calendar"` // the last 1,000 steps

	Failovers *Failovers `json:"failovers,omitempty"` // measurements of the last 1,000 runs of the step failover
}

// Failovers are the statistics of what happened after leaders were killed.
type Failovers struct {
	Count   int       `json:"count"`   // how many leaders were killed
	Resumed Quantiles `json:"resumed"` // the time until a write that began after the kill was acknowledged
	Elected Quantiles `json:"elected"` // the time until another server logged that it leads
	Split   int       `json:"split"`   // how many elections took more than one term
}

// Quantiles say how long something took.
type Quantiles struct {
	MedianMs int64 `json:"median_ms"` // the median
	P95Ms    int64 `json:"p95_ms"`    // the 95th percentile
	WorstMs  int64 `json:"worst_ms"`  // the maximum
}

// String returns the quantiles for people.
func (q Quantiles) String() string {
	return fmt.Sprintf("%d ms (median), %d ms (p95), %d ms (worst)", q.MedianMs, q.P95Ms, q.WorstMs)
}

// ClientImpact is what clients have noticed during some time.
type ClientImpact struct {
	Writes         uint64         `json:"writes"`           // acknowledged writes
	Reads          uint64         `json:"reads"`            // checked reads
	Events         uint64         `json:"events"`           // checked events of watches
	LongestWriteMs int64          `json:"longest_write_ms"` // the longest wait for a write, with all its attempts
	LongestReadMs  int64          `json:"longest_read_ms"`  // the same for a read
	LongestWatchMs int64          `json:"longest_watch_ms"` // the longest wait for watchers to catch up, during and after a step
	Errors         map[string]int `json:"errors,omitempty"` // failed attempts by reason, and commands that had to be repeated
}

// An Entry is a step in the calendar.
type Entry struct {
	Second int    `json:"second"` // when the step began
	Step   string `json:"step"`   // its name
	Detail string `json:"detail"` // what was done
	ClientImpact
}

// A Growth is the use of one resource by one server process.
type Growth struct {
	Resource string  `json:"resource"` // what was measured
	Server   int     `json:"server"`   // the server's ID
	Seconds  int     `json:"seconds"`  // how long the process was observed
	Lows     []int64 `json:"lows"`     // the lowest value in each quarter of that time
}

func (n *ClientImpact) add(more ClientImpact) {
	n.Writes, n.Reads, n.Events = n.Writes+more.Writes, n.Reads+more.Reads, n.Events+more.Events
	n.LongestWriteMs, n.LongestReadMs = max(n.LongestWriteMs, more.LongestWriteMs), max(n.LongestReadMs, more.LongestReadMs)
	n.LongestWatchMs = max(n.LongestWatchMs, more.LongestWatchMs)
	for reason, count := range more.Errors {
		if n.Errors == nil {
			n.Errors = map[string]int{}
		}
		n.Errors[reason] += count
	}
}

// record adds a step to the calendar.
func (r *Report) record(e *Entry) {
	r.add(e.ClientImpact)
	r.Calendar = append(r.Calendar[max(0, len(r.Calendar)+1-calendarMax):], *e)
}

const calendarFormat = "%9s  %-21s %8s %8s %8s  %s\n"

func writeHeading(out io.Writer, o *Options) {
	length := o.For.String()
	if o.Complete {
		length = "at least " + length
	}
	fmt.Fprintf(out, "%d servers run for %s with seed %d. The columns write, read and watch have the longest wait of a client.\n\n", o.Servers, length, o.Seed)
	fmt.Fprintf(out, calendarFormat, "time", "step", "write", "read", "watch", "what was done")
}

func (e *Entry) writeText(out io.Writer) {
	detail := e.Detail
	if len(e.Errors) > 0 {
		detail += "; errors: " + counts(e.Errors)
	}
	at := fmt.Sprintf("%d:%02d:%02d", e.Second/3600, e.Second/60%60, e.Second%60)
	fmt.Fprintf(out, calendarFormat, at, e.Step, fmt.Sprint(e.LongestWriteMs, " ms"), fmt.Sprint(e.LongestReadMs, " ms"), fmt.Sprint(e.LongestWatchMs, " ms"), detail)
}

func counts(of map[string]int) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(of)) {
		parts = append(parts, fmt.Sprintf("%s (%d)", name, of[name]))
	}
	if parts == nil {
		return "none"
	}
	return strings.Join(parts, ", ")
}

// WriteText writes what follows the calendar.
func (r *Report) WriteText(out io.Writer) {
	fmt.Fprintf(out, "\nSteps: %s.\n", counts(r.Steps))
	fmt.Fprintf(out, "Checked %d writes, %d reads and %d watch events. Longest waits: %d ms, %d ms and %d ms.\nErrors: %s.\n",
		r.Writes, r.Reads, r.Events, r.LongestWriteMs, r.LongestReadMs, r.LongestWatchMs, counts(r.Errors))
	fmt.Fprintf(out, "Replayed %d recorded inputs.\n", r.Replayed)
	if f := r.Failovers; f != nil {
		fmt.Fprintf(out, "\nLeaders killed by the step failover: %d. Elections that took more than one term: %d.\n", f.Count, f.Split)
		fmt.Fprintf(out, "Writes resumed after %v.\nAnother server led after %v.\n", f.Resumed, f.Elected)
	}
	if len(r.Growth) > 0 {
		fmt.Fprintf(out, "\nServer %d ran for %v without a restart. Its lowest use in each quarter of that time:\n", r.Growth[0].Server, seconds(r.Growth[0].Seconds))
		table := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
		for _, g := range r.Growth {
			fmt.Fprintf(table, "%s\t%d\t%d\t%d\t%d\t\n", g.Resource, g.Lows[0], g.Lows[1], g.Lows[2], g.Lows[3])
		}
		_ = table.Flush() // out keeps the error
	}
	fmt.Fprintln(out)
	skipped := map[string][]string{}
	for name, reason := range r.Skipped {
		skipped[reason] = append(skipped[reason], name)
	}
	for _, reason := range slices.Sorted(maps.Keys(skipped)) {
		slices.Sort(skipped[reason])
		fmt.Fprintf(out, "Skipped %s: %s.\n", strings.Join(skipped[reason], ", "), reason)
	}
	if r.Evidence != "" {
		fmt.Fprintf(out, "The servers' settings, logs and data are in %s.\n", r.Evidence)
	}
	summary := r.Finding
	if r.Verdict == verdict.Passed || r.Verdict == verdict.Interrupted {
		summary = "no check has failed"
	}
	fmt.Fprintf(out, "%s after %v with seed %d: %s\n", r.Verdict, seconds(r.Seconds), r.Seed, summary)
}

func seconds(count int) time.Duration { return time.Duration(count) * time.Second }
