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
	"github.com/driftless-raft/driftless/internal/browser"
	"github.com/driftless-raft/driftless/internal/progress"
	"github.com/driftless-raft/driftless/sim/explain"
)

// ExplainCommand is `driftless explain`.
type ExplainCommand struct {
	Files      []string      `arg:"" optional:"" name:"file" placeholder:"FILE" help:"Recording of a simulated run (tape or trace), or of servers: journals, data directories, or archives from the admin port."`
	Seed       *seedRange    `placeholder:"N" help:"Run this seed instead, or the first failing seed of a range A-B."`
	Output     string        `short:"o" placeholder:"FILE" help:"File for the report (named after the recording or seed)."`
	Open       bool          `help:"Open the page in a browser."`
	ShrinkTime time.Duration `default:"3s" placeholder:"TIME" help:"Maximum time for shrinking a failure to the steps it needs (${default})."`
	AnyCore    bool          `help:"No longer needed: recordings of every core are accepted."`
	JSON       bool          `help:"Print one JSON object instead of a summary."`
}

// Help returns the long description for `driftless explain --help`.
func (ExplainCommand) Help() string {
	return `The report is a web page that works without a server or network. It shows what broke and why,
all messages, the state and log of every server at any moment, and the steps that were needed.

Exit codes: 0 no rule was broken, 1 a rule was broken or the result differs from the
recording, 2 bad usage or an unreadable file, 3 the report could not be written,
130 interrupted.`
}

// Validate is called by kong.
func (c *ExplainCommand) Validate() error {
	if (c.Seed != nil) == (len(c.Files) > 0) {
		return errors.New("name either a recording or --seed N")
	}
	return nil
}

// An ExplainResult is the output of `explain`.
type ExplainResult struct {
	Report  string   `json:"report"`            // the report's file
	Seed    *uint64  `json:"seed,omitempty"`    // the seed that was run
	Rule    string   `json:"rule,omitempty"`    // the broken rule
	What    string   `json:"what,omitempty"`    // how the failure showed
	Steps   int      `json:"steps,omitempty"`   // steps of the shrunk failure
	Missing []string `json:"missing,omitempty"` // what the report lacks, and why
	// For journals: the number of replayed inputs.
	Replayed uint64 `json:"replayed,omitempty"`
}

// Run writes the report.
func (c *ExplainCommand) Run(s cli.Streams) error {
	e := explanation{command: c, report: explain.Report{Tool: cli.Version(), Shrink: c.ShrinkTime}}
	r := &e.report
	if len(c.Files) == 0 {
		if interrupted := e.explainSeeds(s.Err); interrupted && r.Rule == "" {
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
	if err := cli.WriteFile(summary.Report, r.Write); err != nil {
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

// WriteText writes the result for people.
func (e *ExplainResult) WriteText(out io.Writer) {
	switch {
	case e.Rule != "":
		fmt.Fprintf(out, "It breaks %s:\n  %s\n\n", e.Rule, e.What)
	case e.Replayed > 0:
		fmt.Fprintf(out, "All %d inputs were replayed, with the same results.\n\n", e.Replayed)
	default:
		fmt.Fprintf(out, "No rule is broken.\n\n")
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
	name    string // of the seed or recording

	replayed uint64 // inputs of journals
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
