package local

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
	"github.com/driftless-raft/driftless/internal/harness/soak"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

// SoakCommand is `driftless soak`.
type SoakCommand struct {
	For      time.Duration `default:"15m" placeholder:"TIME" help:"How long to run (default: ${default}). A step in progress is allowed to finish."`
	Every    time.Duration `default:"10s" placeholder:"TIME" help:"Pause before each step (default: ${default})."`
	Rate     int           `default:"10" placeholder:"N" help:"Approximate rate limit per second, for writes and reads separately: 1 to 10,000 (default: ${default})."`
	Servers  int           `default:"3" placeholder:"N" help:"Number of servers, 3 to 7 (default: ${default})."`
	From     string        `type:"existingfile" placeholder:"FILE" help:"Older driftless binary to start the cluster with, to test an upgrade."`
	Only     []string      `placeholder:"STEP" help:"Run only these steps, after the upgrade if there is one."`
	Complete bool          `help:"Keep running after --for until each step has run and, without --only, leaks can be checked. Fail instead of skipping a step that this machine can't run."`
	Seed     *uint64       `placeholder:"N" help:"Seed for choosing steps and servers (default: random). Timing still depends on the machine."`
	Keep     bool          `help:"Keep the servers' configuration files, logs, profiles and data even if no check fails."`
	JSON     bool          `help:"Print one JSON object at the end, and report each step on standard error."`
}

// Help returns the long description for `driftless soak --help`.
func (SoakCommand) Help() string {
	return `The test runs a cluster with TLS in a temporary directory, and verifies writes, reads and watches.
No other cluster, disk, network or clock is touched. Ctrl-C stops the test and prints a report.

The steps are ` + strings.Join(soak.StepNames(), ", ") + `.

Exit codes: 0 passed, 1 a check failed, 2 bad usage, 4 this machine could not run a step,
130 interrupted before any check failed.`
}

// Validate is called by kong.
func (c *SoakCommand) Validate() error {
	switch {
	case c.For <= 0:
		return fmt.Errorf("--for is %v, and must be positive", c.For)
	case c.Every < 0 || c.Every >= c.For:
		return fmt.Errorf("--every is %v, and must be from 0 to less than --for (%v)", c.Every, c.For)
	case c.Rate < 1 || c.Rate > 10_000:
		return fmt.Errorf("--rate is %d, and must be from 1 to 10,000", c.Rate)
	case c.Servers < 3 || c.Servers > 7:
		return fmt.Errorf("--servers is %d, and must be from 3 to 7", c.Servers)
	}
	for _, name := range c.Only {
		if !slices.Contains(soak.StepNames(), name) {
			return fmt.Errorf("there is no step %q: choose from %s", name, strings.Join(soak.StepNames(), ", "))
		}
	}
	return nil
}

// Run runs a soak, and prints its report.
func (c *SoakCommand) Run(s cli.Streams) error {
	program, err := os.Executable()
	if err != nil {
		return s.Fail(cli.ExitRefused, err)
	}
	options := &soak.Options{
		Program: program, From: c.From, Environment: withoutSettings(os.Environ()),
		NoDisks: proccluster.EnterNamespaces(program), Servers: c.Servers,
		For: c.For, Every: c.Every, Rate: c.Rate, Seed: rand.Uint64N(1_000_000),
		Only: c.Only, Complete: c.Complete, Keep: c.Keep, Calendar: s.Out,
	}
	if c.Seed != nil {
		options.Seed = *c.Seed
	}
	if c.JSON {
		options.Calendar = s.Err
	}
	signal.Ignore(syscall.SIGPIPE) // The run must clean up even if the program that reads its output has exited.
	ctx, stop := s.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	report := soak.Run(ctx, options)
	if err := s.Print(c.JSON, report); err != nil {
		return err
	}
	return map[string]error{verdict.Failed: cli.ExitError(cli.ExitFailed), soak.Broken: cli.ExitError(cli.ExitRefused), verdict.Interrupted: cli.ExitError(cli.ExitInterrupted)}[report.Verdict]
}
