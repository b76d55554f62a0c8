// Command trial tests the Raft core that it was built with. It first replays the failure that is saved in a lab's
// directory, and then runs the simulator with many seeds. If a run fails, it saves a recording of that run (a tape) and
// an HTML report in the directory.
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/driftless-raft/driftless/internal/progress"
	"github.com/driftless-raft/driftless/internal/sim/explain"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/sim"
)

const shrinkTime = 3 * time.Second

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: trial DIRECTORY SEEDS")
		os.Exit(2)
	}
	seeds, err := strconv.ParseUint(os.Args[2], 10, 64)
	var failure *sim.Failure
	if err == nil {
		failure, err = judge(os.Args[1], seeds)
	}
	switch {
	case err != nil:
		fmt.Fprintf(os.Stderr, "trial: %v\n", err)
		os.Exit(3)
	case failure != nil:
		fmt.Printf("The invariant %s is violated:\n  %s\n", failure.Rule, failure.What)
		os.Exit(1)
	}
	fmt.Printf("Every invariant holds in %d seeds.\n", seeds)
}

// judge replays the saved failure, and runs the seeds if the replay passes. It returns the first failure, or nil if
// every run passes.
func judge(directory string, seeds uint64) (*sim.Failure, error) {
	known := filepath.Join(directory, "failure.tape")
	tape, failure, err := repeat(known)
	if failure == nil && err == nil {
		if tape != nil {
			fmt.Fprintln(os.Stderr, "The run that failed before now passes.")
		}
		tape, failure, err = search(seeds)
	}
	if failure == nil || err != nil {
		return nil, err
	}
	fmt.Fprintln(os.Stderr, "An invariant is violated. Finding out which steps led to the violation …")
	if err := write(known, tape.Write); err != nil {
		return nil, err
	}
	report := explain.Report{Tool: tape.Tool, Shrink: shrinkTime, Riddle: true, Replay: "go run ./tools/lab " + filepath.Base(directory)}
	report.Title = "Driftless: lab " + filepath.Base(directory)
	if err := report.Tape(context.Background(), tape); err != nil {
		return nil, err
	}
	return failure, write(filepath.Join(directory, "report.html"), report.Write)
}

// repeat replays the recording (tape) of an earlier failure. It returns a nil tape if the file does not exist, and a
// nil failure if the run now passes.
func repeat(name string) (*trace.Tape, *sim.Failure, error) {
	recorded, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	tape, err := trace.ReadTape(bytes.NewReader(recorded))
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", name, err)
	}
	replayed, err := sim.Replay(tape, sim.ReplayOptions{})
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", name, err)
	}
	return tape, replayed.Failure, nil
}

// search runs seeds until a run fails, shrinks that run, and returns its recording (tape). The tape is nil if all seeds
// pass.
func search(seeds uint64) (*trace.Tape, *sim.Failure, error) {
	fmt.Fprintf(os.Stderr, "Running up to %d seeds …\n", seeds)
	bar := progress.New(os.Stderr, seeds, "seeds")
	var failed *sim.Result
	expand := func(seed uint64) sim.Options { return sim.OptionsFromSeed(seed, 0) }
	sim.Sweep(context.Background(), 1, seeds, expand, func(r *sim.Result) bool {
		bar.Advance(r.Seed)
		if r.Failure != nil {
			found := *r
			failed = &found
		}
		return failed == nil
	})
	bar.Finish()
	if failed == nil {
		return nil, nil, nil
	}
	shrunk, err := sim.Shrink(context.Background(), failed, shrinkTime)
	if err != nil {
		return nil, nil, err
	}
	tape := shrunk.Tape()
	tape.Tool = "tools/lab"
	return tape, &shrunk.Failure, nil
}

// write creates a file, and lets the function content fill it.
func write(name string, content func(io.Writer) error) error {
	file, err := os.Create(name)
	if err != nil {
		return err
	}
	return errors.Join(content(file), file.Close())
}
