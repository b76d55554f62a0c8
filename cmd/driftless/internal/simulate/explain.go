package simulate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/ops/incidents"
	"github.com/driftless-raft/driftless/internal/platform/browser"
	"github.com/driftless-raft/driftless/internal/progress"
	"github.com/driftless-raft/driftless/internal/sim/explain"
)

// ExplainCommand is `driftless explain`.
type ExplainCommand struct {
	Files      []string      `arg:"" optional:"" name:"file" placeholder:"FILE" help:"Recordings to explain: a simulation's tape or trace file, or servers' journals, data directories or admin port archives."`
	Seed       *seedRange    `placeholder:"N" help:"Simulate and explain this seed, or the first failing seed in a range A-B."`
	Cluster    bool          `help:"Download the recordings from the context's servers instead of reading files."`
	Since      moment        `placeholder:"WHEN" help:"Ignore incidents before this time: an age such as 12h or 3d, or a time such as 03:10 or '2026-12-28 03:10'."`
	Until      moment        `placeholder:"WHEN" help:"Ignore incidents after this time."`
	Save       string        `placeholder:"FILE" help:"Also save the recordings as one archive, without keys or values. With -, write only the archive to standard output."`
	Context    string        `env:"DRIFTLESS_CONTEXT" placeholder:"NAME" help:"Context to use (default: the current context). See 'driftless context list'."`
	Proxy      string        `env:"DRIFTLESS_PROXY" placeholder:"URL" help:"HTTP proxy to connect through, or 'none' (default: HTTPS_PROXY, unless NO_PROXY lists the server)."`
	Timeout    time.Duration `default:"10s" placeholder:"TIME" help:"Time to wait for each server (default: ${default})."`
	Output     string        `short:"o" placeholder:"FILE" help:"File for the report (default: named after the recording or seed)."`
	Open       bool          `help:"Open the report in a browser."`
	ShrinkTime time.Duration `default:"3s" placeholder:"TIME" help:"Maximum time to spend shrinking a failure to its essential steps (default: ${default})."`
	AnyCore    bool          `help:"Has no effect: recordings from any version of the Raft core are accepted."`
	JSON       bool          `help:"Print one JSON object instead of a summary."`
}

// Help returns the long description for `driftless explain --help`.
func (ExplainCommand) Help() string {
	return `For real servers, the command lists each incident with its time, duration, effect on clients, cause and
remedy. For a simulation, it shows which invariant was violated. The report is a self-contained web page
that works offline, and shows the messages and each server's state at any moment.

Exit codes: 0 no invariant was violated, 1 an invariant was violated or the result differs from the
recording, 2 bad usage or an unreadable file, 3 the report could not be written,
4 no server returned a recording, 130 interrupted. Incidents don't affect the exit code.`
}

// Validate is called by kong.
func (c *ExplainCommand) Validate() error {
	switch {
	case (c.Seed != nil || c.Cluster) == (len(c.Files) > 0) || c.Seed != nil && c.Cluster:
		return errors.New("name either a recording, --cluster or --seed N")
	case !c.Until.IsZero() && !c.Until.After(c.Since.Time):
		return errors.New("--until must be later than --since")
	}
	return nil
}

// An ExplainResult is the output of `explain`.
type ExplainResult struct {
	Report  string   `json:"report"`            // the report's file
	Seed    *uint64  `json:"seed,omitempty"`    // the seed that was run
	Rule    string   `json:"rule,omitempty"`    // the violated invariant
	What    string   `json:"what,omitempty"`    // how the failure showed
	Steps   int      `json:"steps,omitempty"`   // steps of the shrunk failure
	Missing []string `json:"missing,omitempty"` // what the report lacks, and why
	// For journals: the number of replayed inputs.
	Replayed uint64 `json:"replayed,omitempty"`
	// For servers' summaries: all incidents, the oldest first.
	Incidents []*incidents.Incident `json:"incidents,omitzero"`

	page *incidents.Page
}

// Run writes the report.
func (c *ExplainCommand) Run(s cli.Streams) error {
	if c.Save == "-" && s.WritesToTerminal() {
		return s.Fail(cli.ExitUsage, errors.New("an archive is not written to a terminal: name a file, or redirect the output"))
	}
	e := explanation{command: c, report: explain.Report{Tool: cli.Version(), Shrink: c.ShrinkTime}}
	r := &e.report
	if c.Cluster {
		if err := e.explainCluster(s); err != nil {
			return err
		}
	} else if len(c.Files) == 0 {
		if interrupted := e.explainSeeds(s.ErrFile()); interrupted && r.Rule == "" {
			fmt.Fprintln(s.Err, "driftless explain: interrupted before a failure was found: no report was written")
			return cli.ExitError(cli.ExitInterrupted)
		}
	} else if err := e.explainFiles(); err != nil {
		fmt.Fprintf(s.Err, "driftless explain: %s: %v\n", strings.Join(c.Files, " "), err)
		return cli.ExitError(cli.ExitUsage)
	}
	r.Title = "Driftless: " + e.name
	if r.Rule != "" {
		r.Title = fmt.Sprintf("Driftless: %s breaks %s", e.name, r.Rule)
	}
	summary := &ExplainResult{Report: cmp.Or(c.Output, e.name+".html"), Rule: r.Rule, What: r.What, Steps: r.Steps, Missing: r.Missing, Replayed: e.replayed}
	if c.Seed != nil {
		summary.Seed = &r.Seed
	}
	summary.Incidents, summary.page = e.incidents, e.page
	if e.page == nil && (c.Save != "" || !c.Since.IsZero() || !c.Until.IsZero()) {
		return s.Fail(cli.ExitUsage, errors.New("--since, --until and --save need recordings that include the files summary-*"))
	}
	if c.Save == "-" {
		summary.writeIncidents(s.Err)
		return e.recorders.save(s.Out)
	}
	if err := e.writeFiles(summary.Report); err != nil {
		// The incidents matter more than the web page, which can't be written in a read-only container, for example.
		summary.writeIncidents(s.Err)
		return err
	}
	if err := s.Print(c.JSON, summary); err != nil {
		return err
	}
	if c.Open {
		if err := browser.Open(summary.Report); err != nil {
			fmt.Fprintf(s.Err, "driftless explain: the browser could not be opened: %v\n", err)
		}
	}
	if r.Rule != "" {
		return cli.ExitError(cli.ExitFailed)
	}
	return nil
}

func (e *explanation) writeFiles(report string) error {
	if e.command.Save != "" {
		if err := cli.WriteFile(e.command.Save, e.recorders.save); err != nil {
			return err
		}
	}
	return cli.WriteFile(report, e.report.Write)
}

func (e *ExplainResult) writeIncidents(out io.Writer) {
	if e.page != nil {
		e.page.WriteText(out)
	}
}

// WriteText writes the result for people.
func (e *ExplainResult) WriteText(out io.Writer) {
	e.writeIncidents(out)
	switch {
	case e.Rule != "":
		fmt.Fprintf(out, "It breaks %s:\n  %s\n\n", e.Rule, e.What)
	case e.Replayed > 0:
		fmt.Fprintf(out, "All %d inputs were replayed, with the same results.\n\n", e.Replayed)
	case e.page == nil:
		fmt.Fprintf(out, "No invariant was violated.\n\n")
	}
	for _, missing := range e.Missing {
		fmt.Fprintf(out, "Not in the report: %s.\n", missing)
	}
	fmt.Fprintf(out, "The report is in %s\n", e.Report)
}

// An explanation collects the contents of a report.
type explanation struct {
	command *ExplainCommand
	report  explain.Report
	name    string // name is the name of the seed or recording.

	replayed uint64 // replayed counts the inputs that were replayed from journals.

	// These fields are nil unless the recordings include the flight recorder's summaries.
	recorders *recorders
	incidents []*incidents.Incident
	page      *incidents.Page
}

// explainSeeds runs seeds until one fails, and reports whether the user has interrupted it.
func (e *explanation) explainSeeds(terminal *os.File) bool {
	interrupted, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	bar := progress.New(terminal, e.command.Seed.count(), "seeds")
	defer bar.Finish()
	e.report.Advance = bar.Advance
	e.report.Seeds(interrupted, e.command.Seed.first, e.command.Seed.last)
	e.name = fmt.Sprintf("seed-%d", e.report.Seed)
	return interrupted.Err() != nil
}
