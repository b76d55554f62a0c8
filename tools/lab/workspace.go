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
	// seeds is how many runs a fix must pass.
	seeds = 2000
	// judgeTimeout is how long they may take: a loop without end is a bug, too.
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

// create copies the core and puts the lab's bug into the copy. It returns false if that was
// done before.
func (w *workspace) create(l *lab) (fresh bool, err error) {
	if _, err := os.Stat(w.directory); err == nil {
		return false, nil
	}
	// Half a lab would be taken for a whole one the next time.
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

// report is where the report about the last failure is, from the root of the repository.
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

// answer is what the corpus says about the lab's bug.
func (w *workspace) answer(l *lab) string {
	text, err := os.ReadFile(w.diff(l))
	if err != nil {
		return err.Error()
	}
	_, about, _ := strings.Cut(string(text), "\nbug: ")
	about, diff, _ := strings.Cut(about, "\n\n")
	return about + "\n\n" + diff
}

// sections are those of the rules that a lab may be about, by the headings of the tour.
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

// judge runs the simulator on the copy of the core: first the last failure, then the
// given number of seeds. It returns a message, and whether every rule holds.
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
	c, stop := context.WithTimeout(context.Background(), judgeTimeout)
	defer stop()
	trial := exec.CommandContext(c, program, w.directory, strconv.Itoa(seeds))
	trial.Stderr = os.Stderr // how far it is
	output, err := trial.Output()
	switch ended, ok := errors.AsType[*exec.ExitError](err); {
	case c.Err() != nil:
		return fmt.Sprintf("%sIt did not finish in %v: is there a loop that never ends?\n", output, judgeTimeout), false, nil
	case ok && ended.ExitCode() == exitBroken:
		return fmt.Sprintf("%s\n%s shows how.\n", output, w.report()), false, nil
	case err != nil:
		return "", false, fmt.Errorf("the simulator: %w", err)
	}
	return string(output), true, nil
}

// overlay replaces the core with the copy itself, so that the compiler's errors name the student's files.
func (w *workspace) overlay() (seeded.Overlay, error) {
	replace := seeded.Overlay{}
	originals, err := sourceFiles(filepath.Join(w.Root, "raft"))
	if err != nil {
		return nil, err
	}
	for _, file := range originals {
		replace[file] = "" // gone, unless the copy has it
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
