package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/tools/internal/patch"
	"github.com/driftless-raft/driftless/tools/internal/seeded"
)

const (
	// seeds is how many runs of the simulator a student's fix must pass.
	seeds = 2000
	// judgeTimeout limits the total time for checking a fix, because a student's change may cause an endless loop.
	judgeTimeout = 10 * time.Minute
)

// A workspace holds a copy of the core for one lab, and its last failure. The go command
// gets the copy as an overlay, so the real core stays unchanged.
type workspace struct {
	*seeded.Builder
	directory string
}

// sourceFiles lists a directory's Go files, without tests.
func sourceFiles(directory string) ([]string, error) {
	all, err := filepath.Glob(filepath.Join(directory, "*.go"))
	var files []string
	for _, file := range all {
		if !strings.HasSuffix(file, "_test.go") {
			files = append(files, file)
		}
	}
	return files, err
}

// create copies the core and puts the lab's bug into the copy. If the workspace already exists, create leaves it
// unchanged and returns false.
func (w *workspace) create(l *lab) (fresh bool, err error) {
	if _, err := os.Stat(w.directory); err == nil {
		return false, nil
	}
	// Remove the directory after an error, because the next run would mistake it for a complete workspace.
	defer func() {
		if err != nil {
			err = errors.Join(err, os.RemoveAll(w.directory))
		}
	}()
	if err := w.copyCore(); err != nil {
		return false, err
	}
	files, err := patch.ApplyFile(w.diff(l), w.directory)
	if err != nil {
		return false, fmt.Errorf("the bug can't be put in: %w", err)
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(w.directory, name), text, 0o644); err != nil {
			return false, err
		}
	}
	return true, nil
}

func (w *workspace) copyCore() error {
	files, err := sourceFiles(filepath.Join(w.Root, "raft"))
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Join(w.directory, "raft"), 0o755); err != nil {
		return err
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(w.directory, "raft", filepath.Base(file)), text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// report returns the path of the last failure's report, relative to the root of the repository if possible.
func (w *workspace) report() string {
	name := filepath.Join(w.directory, "report.html")
	if inside, err := filepath.Rel(w.Root, name); err == nil {
		return inside
	}
	return name
}

func (w *workspace) diff(l *lab) string {
	return filepath.Join(w.Root, "tools", "bugs", "corpus", l.bug+".diff")
}

// answer returns the lab's solution: the description of the bug in the corpus, followed by its diff.
func (w *workspace) answer(l *lab) string {
	text, err := os.ReadFile(w.diff(l))
	if err != nil {
		return err.Error()
	}
	_, about, _ := strings.Cut(string(text), "\nbug: ")
	about, diff, _ := strings.Cut(about, "\n\n")
	return about + "\n\n" + diff
}

// sections returns the sections of the Raft dissertation that the headings of docs/internals/tour.md cite. These
// sections are the possible answers to --rule.
func (w *workspace) sections() ([]string, error) {
	tour, err := os.ReadFile(filepath.Join(w.Root, "docs", "internals", "tour.md"))
	if err != nil {
		return nil, err
	}
	var sections []string
	for line := range strings.Lines(string(tour)) {
		if strings.HasPrefix(line, "### ") {
			for _, after := range strings.Split(line, "§")[1:] {
				section, _, _ := strings.Cut(strings.TrimSpace(after), " ")
				sections = append(sections, section)
			}
		}
	}
	return sections, nil
}

// judge runs the simulator on the copy of the core: first the last failure, then the given number of seeds. It returns
// a message for the student, and whether every invariant holds.
func (w *workspace) judge(seeds int) (verdict string, holds bool, err error) {
	work, err := os.MkdirTemp("", "lab")
	if err != nil {
		return "", false, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(work)) }()
	overlay, err := w.overlay()
	if err != nil {
		return "", false, err
	}
	program := filepath.Join(work, "trial")
	fmt.Fprintln(os.Stderr, "Building the simulator with this core …")
	err = w.GoWith(context.Background(), overlay, "build", "-ldflags=-s -w", "-o", program, "./tools/lab/trial")
	if err != nil {
		return fmt.Sprintf("It does not compile:\n%v\n", err), false, nil
	}
	ctx, stop := context.WithTimeout(context.Background(), judgeTimeout)
	defer stop()
	trial := exec.CommandContext(ctx, program, w.directory, strconv.Itoa(seeds))
	trial.Stderr = os.Stderr // The student sees the trial's progress messages.
	output, err := trial.Output()
	switch ended, ok := errors.AsType[*exec.ExitError](err); {
	case ctx.Err() != nil:
		return fmt.Sprintf("%sIt did not finish in %v: is there a loop that never ends?\n", output, judgeTimeout), false, nil
	case ok && ended.ExitCode() == exitBroken:
		return fmt.Sprintf("%s\n%s shows how.\n", output, w.report()), false, nil
	case err != nil:
		return "", false, fmt.Errorf("the simulator: %w", err)
	}
	return string(output), true, nil
}

// overlay makes the go command build the student's files in place of package raft. It points at those files themselves,
// not at temporary copies, so that compiler errors name the files that the student edits.
func (w *workspace) overlay() (seeded.Overlay, error) {
	replace := seeded.Overlay{}
	originals, err := sourceFiles(filepath.Join(w.Root, "raft"))
	if err != nil {
		return nil, err
	}
	for _, file := range originals {
		replace[file] = "" // An empty name hides the file, unless the next loop finds the student's copy of it.
	}
	copies, err := sourceFiles(filepath.Join(w.directory, "raft"))
	if err != nil {
		return nil, err
	}
	for _, file := range copies {
		replace[filepath.Join(w.Root, "raft", filepath.Base(file))] = file
	}
	return replace, nil
}
