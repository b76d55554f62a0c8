// Package verdict provides the flags, exit codes, reports and evidence folder
// of the commands that inject faults into real clusters.
package verdict

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"syscall"

	"github.com/alecthomas/kong"
)

// The exit codes of such a command.
const (
	ExitPassed      = 0
	ExitFailed      = 1
	ExitUsage       = 2
	ExitBroken      = 3   // no verdict: the environment failed, or a tool is missing
	ExitInterrupted = 130 // by Ctrl-C
)

// The verdicts.
const (
	Passed      = "passed"
	Failed      = "failed"
	Interrupted = "interrupted"
)

// Flags are the common flags, embedded in each command's options.
type Flags struct {
	Seed *uint64 `placeholder:"N" help:"Seed for the choice of faults. Timing still depends on the machine."`
	Keep bool    `help:"Keep the evidence even if the test passes."`
	JSON bool    `help:"Print one JSON object."`
}

func (f *Flags) shared() *Flags { return f }

// An Outcome begins the report of every such command, which embeds it.
type Outcome struct {
	Verdict  string `json:"verdict"`
	Finding  string `json:"finding,omitempty"`
	Evidence string `json:"evidence,omitempty"` // the folder with what was kept
	Seed     uint64 `json:"seed"`
}

func (o *Outcome) outcome() *Outcome { return o }

// A FindingError is a failure of the system under test, rather than of the
// environment.
type FindingError string

// Error implements error.
func (f FindingError) Error() string { return string(f) }

// Options is a command's parsed command line.
type Options interface {
	shared() *Flags

	// Try runs the test, writes its evidence to folder and returns the report.
	// A [FindingError] fails the test; any other error means no verdict.
	Try(ctx context.Context, folder string, terminal *os.File) (Report, error)
}

// A Report is a test's result, printed as JSON or by WriteText.
type Report interface {
	outcome() *Outcome

	WriteText(out io.Writer)
}

// Run parses and runs a command line and returns the exit code.
func Run(name, purpose string, o Options, arguments []string, out io.Writer, terminal *os.File) int {
	helped := false
	parser := kong.Must(o, kong.Name(name), kong.Description(purpose), kong.Writers(out, terminal), kong.Exit(func(int) { helped = true }))
	_, err := parser.Parse(arguments)
	if helped {
		return ExitPassed
	}
	if err != nil {
		fmt.Fprintf(terminal, "%s: %v\nRun it with --help to see what there is.\n", name, err)
		return ExitUsage
	}
	flags := o.shared()
	if flags.Seed == nil {
		seed := rand.Uint64N(1_000_000)
		flags.Seed = &seed
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	r, err := judge(ctx, name, o, terminal)
	if err == nil {
		err = write(r, out, flags.JSON)
	}
	if err != nil {
		fmt.Fprintf(terminal, "%s: %v\n", name, err)
		return ExitBroken
	}
	return map[string]int{Passed: ExitPassed, Failed: ExitFailed, Interrupted: ExitInterrupted}[r.outcome().Verdict]
}

// judge runs the test and sets the verdict. It keeps the evidence after a
// failure or with --keep.
func judge(ctx context.Context, name string, o Options, terminal *os.File) (Report, error) {
	folder, err := os.MkdirTemp("", name) // The path must be short, because the folder holds Unix sockets.
	if err != nil {
		return nil, err
	}
	r, err := o.Try(ctx, folder, terminal)
	var finding FindingError
	if err != nil && ctx.Err() == nil && !errors.As(err, &finding) {
		return nil, errors.Join(err, os.RemoveAll(folder))
	}
	v := r.outcome()
	v.Verdict, v.Seed = Passed, *o.shared().Seed
	switch {
	case ctx.Err() != nil:
		v.Verdict = Interrupted
	case err != nil:
		v.Verdict, v.Finding = Failed, err.Error()
	}
	if v.Verdict == Failed || o.shared().Keep {
		v.Evidence = folder
		return r, nil
	}
	return r, os.RemoveAll(folder)
}

// write prints a report as JSON or text.
func write(r Report, to io.Writer, asJSON bool) error {
	out := bufio.NewWriter(to)
	if asJSON {
		if err := json.NewEncoder(out).Encode(r); err != nil {
			return err
		}
	} else {
		r.WriteText(out)
	}
	if err := out.Flush(); err != nil && !errors.Is(err, syscall.EPIPE) {
		return fmt.Errorf("the result could not be written: %w", err)
	}
	return nil
}
