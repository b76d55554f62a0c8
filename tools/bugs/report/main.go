// Command report explains the first seed that fails, for bugs --explain. It contains only
// the simulator, so that it builds in seconds.
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/driftless-raft/driftless/internal/progress"
	"github.com/driftless-raft/driftless/sim"
	"github.com/driftless-raft/driftless/sim/explain"
	"github.com/driftless-raft/driftless/trace"
)

const (
	seeds      = 10_000
	shrinkTime = 3 * time.Second
)

func main() {
	known, err := strconv.ParseUint(os.Args[3], 10, 64)
	if err == nil {
		err = run(os.Args[1], os.Args[2], known, os.Args[4] == "true")
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "report: %v\n", err)
		os.Exit(1)
	}
}

// searchOutcomes explains the first seed in which a client is harmed. Invariants would end the run before that.
func searchOutcomes(r *explain.Report, first, last uint64) error {
	expand := func(seed uint64) sim.Options {
		options := sim.OptionsFromSeed(seed, 0)
		options.Outcomes = true
		return options
	}
	var failed *trace.Tape
	sim.Sweep(context.Background(), first, last, expand, func(result *sim.Result) bool {
		if result.Failure != nil {
			failed = new(result.Tape())
		}
		return failed == nil
	})
	if failed == nil {
		return nil
	}
	return r.Tape(context.Background(), failed)
}

// run writes the report about a bug into a file. The known seed is tried first, if there is one.
func run(bug, name string, known uint64, byOutcome bool) error {
	begun := explain.Report{Tool: "tools/bugs", Shrink: shrinkTime, Replay: "go run ./tools/bugs --explain " + bug}
	search := func(r *explain.Report, first, last uint64) error {
		r.Seeds(context.Background(), first, last)
		return nil
	}
	if byOutcome {
		search, begun.Replay = searchOutcomes, begun.Replay+" --by-outcome"
	}
	r := begun
	if known != 0 {
		_ = search(&r, known, known) // The search among all seeds meets the same error.
	}
	if r.Rule == "" {
		r = begun
		fmt.Fprintf(os.Stderr, "Looking for a seed that shows it, up to %d …\n", seeds)
		bar := progress.New(os.Stderr, seeds, "seeds")
		r.Advance = bar.Advance
		err := search(&r, 1, seeds)
		bar.Finish()
		if err != nil {
			return err
		}
	}
	if r.Rule == "" {
		return fmt.Errorf("no rule is broken in %d seeds", seeds)
	}
	r.Title = fmt.Sprintf("Driftless: %s breaks %s", bug, r.Rule)
	file, err := os.Create(name)
	if err != nil {
		return err
	}
	if err := r.Write(file); err != nil {
		return err
	}
	fmt.Printf("Seed %d breaks %s:\n  %s\n\nThe report is in %s\n", r.Seed, r.Rule, r.What, name)
	return file.Close()
}
