//go:build unix

// Command boards runs a cluster on emulated boards, injects faults and checks
// the result.
//
//	go run ./embedded/boards --nodes 5 --power-cuts 100
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"github.com/driftless-raft/driftless/embedded/emulator"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
	"github.com/driftless-raft/driftless/internal/progress"
)

// options is the command line.
type options struct {
	verdict.Flags

	Nodes     int    `default:"5" placeholder:"N" help:"Number of boards, 3 to 7 (${default})."`
	PowerCuts int    `default:"10" placeholder:"N" help:"Number of power cuts (${default})."`
	Seconds   int    `default:"0" placeholder:"N" help:"Inject faults for at least N seconds."`
	Failovers int    `default:"0" placeholder:"N" help:"Afterwards, remove the leader N times and measure the failover time."`
	Firmware  string `type:"existingfile" placeholder:"FILE" help:"Run this build of embedded/firmware instead of a new one."`
}

// Help returns the text that --help prints in addition to the flags.
func (options) Help() string {
	return `Boards are the test bench emcraft-sf2 in QEMU with embedded/firmware, wired through a
switch that drops, duplicates and delays frames and partitions boards. Clients work through
their serial lines meanwhile. The evidence is the serial logs, the flash images and the history
of what clients did. embedded/TESTING.md explains the fields of --json.

Exit codes: 0 passed, 1 failed, 2 bad usage, 3 no verdict because a tool is missing or
something could not be written, 130 interrupted.`
}

// Validate is called by kong.
func (o *options) Validate() error {
	switch {
	case o.Nodes < 3 || o.Nodes > 7:
		return fmt.Errorf("--nodes is %d, but must be 3 to 7", o.Nodes)
	case o.PowerCuts < 0 || o.Seconds < 0 || o.Failovers < 0:
		return errors.New("--power-cuts, --seconds and --failovers can't be negative")
	}
	return nil
}

func main() { os.Exit(run(os.Args[1:], os.Stdout, os.Stderr)) }

// run runs a command line and returns the exit code.
func run(arguments []string, out io.Writer, terminal *os.File) int {
	return verdict.Run("boards", "Run a cluster on emulated boards, inject faults and check the result.", new(options), arguments, out, terminal)
}

// Try runs the test with its files in folder, and returns the report.
func (o *options) Try(ctx context.Context, folder string, terminal *os.File) (verdict.Report, error) {
	if err := emulator.Tools(); err != nil {
		return nil, err
	}
	program := o.Firmware
	if program == "" {
		program = filepath.Join(folder, "firmware.elf")
		if _, err := emulator.Build("emcraft-sf2", "embedded/firmware", program); err != nil {
			return nil, err
		}
	}
	r := &report{Nodes: o.Nodes}
	return r, o.run(ctx, r, folder, program, terminal)
}

// run bootstraps a cluster, injects faults, measures failovers and fills in
// the report.
func (o *options) run(ctx context.Context, r *report, folder, program string, terminal *os.File) (err error) {
	f, err := newFleet(folder, o.Nodes, []kind{{"emcraft-sf2", program}}, rand.New(rand.NewPCG(*o.Seed, 0)))
	if err != nil {
		return err
	}
	w := newWorkload(f, o.PowerCuts)
	defer func() {
		r.Seconds = time.Since(f.begin).Seconds()
		r.describe(f, w)
		err = errors.Join(err, w.history.save(filepath.Join(folder, "history.jsonl")), f.close())
	}()
	if err := f.bootstrap(ctx); err != nil {
		return err
	}
	if o.PowerCuts > 0 || o.Seconds > 0 {
		bar := progress.New(terminal, uint64(o.PowerCuts), "power cuts")
		defer bar.Finish()
		if err := w.run(ctx, time.Duration(o.Seconds)*time.Second, bar.Advance); err != nil {
			return err
		}
		bar.Finish()
	}
	if r.Idle, err = f.measureIdleWakeups(ctx); err != nil {
		return err
	}
	if o.Failovers > 0 {
		bar := progress.New(terminal, uint64(o.Failovers), "failovers")
		defer bar.Finish()
		r.Failovers, err = f.measureFailovers(ctx, o.Failovers, bar.Advance)
	}
	return err
}
