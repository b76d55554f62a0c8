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
	"github.com/driftless-raft/driftless/sim/explain"
)

const (
	seeds      = 10_000
	shrinkTime = 3 * time.Second
)

func main() {
	known, err := strconv.ParseUint(os.Args[3], 10, 64)
	if err == nil {
		err = run(os.Args[1], os.Args[2], known)
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "report: %v\n", err)
		os.Exit(1)
	}
}

// run writes the report about a bug into a file. The known seed is tried first, if there is one.
func run(bug, name string, known uint64) error {
	begun := explain.Report{Tool: "tools/bugs", Shrink: shrinkTime, Replay: "go run ./tools/bugs --explain " + bug}
	r := begun
	if known != 0 {
		r.Seeds(context.Background(), known, known)
	}
	if r.Rule == "" {
		r = begun
		fmt.Fprintf(os.Stderr, "Looking for a seed that shows it, up to %d …\n", seeds)
		bar := progress.New(os.Stderr, seeds, "seeds")
		r.Advance = bar.Advance
		r.Seeds(context.Background(), 1, seeds)
		bar.Finish()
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
