package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// A trial is the outcome of the search for one injected bug. With --json, each trial is printed as one line.
type trial struct {
	Diff       string      `json:"diff"`
	Seeds      int         `json:"seeds"`
	CPUSeconds float64     `json:"cpu_seconds"`
	Seed       uint64      `json:"seed,omitempty"`
	Rule       result.Rule `json:"rule,omitempty"` // Rule is empty if no seed found the bug.
	What       string      `json:"what,omitempty"`
}

func (t *trial) String() string {
	if t.Rule == "" {
		return fmt.Sprintf("%s: missed by %d seeds, in %.0f s", t.Diff, t.Seeds, t.CPUSeconds)
	}
	return fmt.Sprintf("%s: found by seed %d, in %.0f s: %s: %.200q", t.Diff, t.Seed, t.CPUSeconds, t.Rule, t.What)
}

// score implements --score. Each matching diff adds a bug to the product, and score prints which of those bugs the seeds detect.
func (o *options) score(ctx context.Context, b *builder, unpatched worker, out io.Writer) error {
	diffs, err := filepath.Glob(o.Score)
	if err != nil || len(diffs) == 0 {
		return fmt.Errorf("no file matches %q: give a pattern such as 'tools/stacksim/bugs/*.diff'", o.Score)
	}
	patched := unpatched
	unpatched.program = filepath.Join(b.directory, "unpatched.exe") // The next build would overwrite the binary.
	if err := os.Rename(patched.program, unpatched.program); err != nil {
		return err
	}
	return o.scoreEach(ctx, len(diffs), unpatched, out, func(i int) (name string, _ worker, err error) {
		patched.program, err = b.build(ctx, diffs[i])
		return filepath.Base(diffs[i]), patched, err
	})
}

// scoreSwitches works like score, for bugs that are all in one binary and are selected by the variable STACKSIM_BUG.
func (o *options) scoreSwitches(ctx context.Context, bugFree worker, out io.Writer) error {
	return o.scoreEach(ctx, o.Switches, bugFree, out, func(i int) (string, worker, error) {
		buggy := bugFree
		buggy.bug = i + 1
		return fmt.Sprint("bug ", buggy.bug), buggy, nil
	})
}

// scoreEach runs the seeds against each of count bugs, and prints which bugs they detect. The function withBug returns the name of
// the bug with a given index, and a worker that contains that bug.
func (o *options) scoreEach(
	ctx context.Context, count int, bugFree worker, out io.Writer, withBug func(int) (name string, _ worker, _ error),
) error {
	found := 0
	for i := range count {
		name, buggy, err := withBug(i)
		if err != nil {
			return err
		}
		t, err := o.search(ctx, buggy.run, bugFree.run)
		if err != nil {
			return err
		}
		t.Diff = name
		if t.Rule != "" {
			found++
		}
		if !o.JSON {
			fmt.Fprintln(out, t)
		} else if err := json.NewEncoder(out).Encode(t); err != nil {
			return err
		}
	}
	if !o.JSON {
		fmt.Fprintf(out, "%d of %d found\n", found, count)
	}
	return nil
}

// search looks for the first seed that fails with a diff and passes without it.
func (o *options) search(ctx context.Context, patched, unpatched runner) (*trial, error) {
	compare := func(ctx context.Context, p plan.Plan) (*run, error) {
		r, err := patched(ctx, p)
		if err != nil || r.Violation == nil {
			return r, err
		}
		control, err := unpatched(ctx, p)
		if err == nil && control.Violation != nil {
			r.Violation = nil
		}
		return r, err
	}
	t, untilFound := &trial{}, *o
	untilFound.Stop = true
	return t, untilFound.sweep(ctx, compare, func(r *run) {
		if t.Rule != "" {
			return
		}
		t.Seeds++
		t.CPUSeconds += r.cpu.Seconds()
		if v := r.Violation; v != nil && (o.Budget == 0 || t.CPUSeconds <= o.Budget.Seconds()) {
			t.Seed, t.Rule, t.What = r.plan.Seed, v.Rule, v.What
		}
	})
}
