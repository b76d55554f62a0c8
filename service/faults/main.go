//go:build linux

// Command faults runs a local cluster of real servers, each in its own process. It injects faults while clients send
// requests, and checks the results.
//
//	go run ./service/faults --kills 200
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
	"github.com/driftless-raft/driftless/internal/progress"
	"github.com/driftless-raft/driftless/raft"
)

// options is the command line.
type options struct {
	verdict.Flags

	Servers  int           `default:"3" placeholder:"N" help:"How many servers, 3 to 7 (${default})."`
	Troubles int           `default:"20" placeholder:"N" help:"How many faults to inject (${default})."`
	Kills    int           `default:"0" placeholder:"N" help:"After that, kill the leader N times, and measure how long it takes until writes resume."`
	Callers  int           `default:"8" placeholder:"N" help:"How many clients work concurrently (${default})."`
	Timeout  time.Duration `default:"500ms" placeholder:"T" help:"The election timeout (${default})."`
	Only     []string      `placeholder:"NAME" help:"Inject only these types of faults."`
	Without  []string      `placeholder:"NAME" help:"Leave out these types of faults."`
	Program  string        `type:"existingfile" placeholder:"FILE" help:"The driftless program for the operator, instead of a new build."`
}

// Help is what --help says beside the flags.
func (options) Help() string {
	return `The results of the clients are checked for linearizability, changes are counted, watches are compared
with the store, and the recordings of the servers are replayed. The evidence is their logs, journals
and stores. docs/internals/real-faults.md explains the faults, and report.go the fields of --json.

The types of faults are ` + strings.Join(faultNames(), ", ") + `.

Exit codes: 0 passed, 1 failed, 2 bad usage, 3 no verdict because this machine has
failed, 130 interrupted.`
}

// Validate is called by kong.
func (o *options) Validate() error {
	switch {
	case o.Servers < 3 || o.Servers > 7:
		return fmt.Errorf("--servers is %d, but must be 3 to 7", o.Servers)
	case o.Troubles < 0 || o.Kills < 0:
		return errors.New("--troubles and --kills can't be negative")
	case o.Callers < 1 || o.Callers > 1000:
		return fmt.Errorf("--callers is %d, but must be 1 to 1000", o.Callers)
	case o.Timeout < 50*time.Millisecond || o.Timeout > 10*time.Second:
		return fmt.Errorf("--timeout is %v, but must be 50ms to 10s", o.Timeout)
	}
	for _, name := range slices.Concat(o.Only, o.Without) {
		if !slices.Contains(faultNames(), name) {
			return fmt.Errorf("unknown fault %q: choose from %s", name, strings.Join(faultNames(), ", "))
		}
	}
	if o.Troubles > 0 && len(o.chosen()) == 0 {
		return errors.New("--only and --without leave no type of fault")
	}
	return nil
}

func main() {
	runAsServer()
	if program, err := os.Executable(); err == nil && os.Geteuid() == 0 {
		_ = proccluster.EnterMountNamespace(program) // otherwise the mounts are this machine's
	}
	os.Exit(run(os.Args[1:], os.Stdout, os.Stderr))
}

// run runs a command line and returns the exit code.
func run(arguments []string, out io.Writer, terminal *os.File) int {
	return verdict.Run("faults", "Run a cluster of real servers, inject faults, and check the results.", new(options), arguments, out, terminal)
}

// Try runs the experiment in a folder, and returns its report.
func (o *options) Try(ctx context.Context, folder string, terminal *os.File) (verdict.Report, error) {
	r := &report{Servers: o.Servers, TimeoutMs: o.Timeout.Milliseconds(), Core: raft.Fingerprint, Troubles: map[string]int{}, Answers: outageCalls{Reasons: map[string]int{}}}
	begun := time.Now()
	err := o.run(ctx, r, folder, terminal)
	r.Seconds = time.Since(begun).Seconds()
	return r, err
}

// run creates a cluster, starts clients, injects faults, and fills in the report.
func (o *options) run(ctx context.Context, r *report, folder string, terminal *os.File) (err error) {
	c, err := newCluster(folder, o.Servers, o.Timeout)
	if err != nil {
		return err
	}
	defer func() {
		err = errors.Join(err, c.close())
		if err == nil {
			r.Replayed, err = c.replay()
		}
	}()
	kinds := o.chosen()
	if o.Troubles > 0 {
		err = c.useSmallLogs(slices.ContainsFunc(kinds, (*fault).needsSmallDisk))
	}
	if err != nil {
		return err
	}
	e, err := o.begin(ctx, r, c)
	if err != nil {
		return err
	}
	defer e.stopClients()
	if err := o.injectFaults(ctx, e, kinds, terminal); err != nil {
		return err
	}
	return e.finish(ctx)
}

// injectFaults injects the chosen faults, and then kills leaders.
func (o *options) injectFaults(ctx context.Context, e *experiment, kinds []*fault, terminal *os.File) (err error) {
	if o.Troubles > 0 {
		bar := progress.New(terminal, uint64(o.Troubles), "troubles")
		defer bar.Finish()
		if err = e.injectAll(ctx, o.Troubles, kinds, bar.Advance); err != nil {
			return err
		}
		bar.Finish()
	}
	if o.Kills > 0 {
		bar := progress.New(terminal, uint64(o.Kills), "kills")
		defer bar.Finish()
		e.report.Kills, err = e.killLeaders(ctx, o.Kills, e.generation.group, e.random, bar.Advance)
	}
	return err
}
