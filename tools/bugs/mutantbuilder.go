package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/tools/internal/seeded"
)

// trialPackage is the harness: one program that contains the simulator, the conformance suite and the explorer.
const trialPackage = "./tools/bugs/trial"

// A mutantBuilder builds programs with bugs in them.
type mutantBuilder struct {
	*seeded.Builder
	directory string          // a temporary directory for everything that is built
	budget    time.Duration   // the CPU time that each search may use
	inHarness map[string]bool // the packages that the harness imports, directly or indirectly

	// unmutated builds the harness without a bug on the first call, and returns the binary's path.
	unmutated func() (string, error)
	// baseline returns what the scenarios and the explorer find even without a bug.
	baseline func() []finding
}

func newMutantBuilder(budget time.Duration) (*mutantBuilder, error) {
	builder, err := seeded.NewBuilder(context.Background())
	if err != nil {
		return nil, err
	}
	w := &mutantBuilder{Builder: builder, budget: budget, inHarness: map[string]bool{}}
	if w.directory, err = os.MkdirTemp("", "bugs"); err != nil {
		return nil, err
	}
	list, err := w.Go(context.Background(), "list", "-deps", "-f", "{{if .Module}}{{.Dir}}{{end}}", trialPackage)
	if err != nil {
		return nil, err
	}
	for directory := range strings.Lines(list) {
		if pkg, err := filepath.Rel(w.Root, strings.TrimSpace(directory)); err == nil {
			w.inHarness[filepath.ToSlash(pkg)] = true
		}
	}
	w.unmutated = sync.OnceValues(func() (string, error) {
		program := filepath.Join(w.directory, "unbroken")
		_, err := w.Go(context.Background(), "build", "-o", program, trialPackage)
		return program, err
	})
	w.baseline = sync.OnceValue(func() []finding {
		program, err := w.unmutated()
		if err != nil {
			return nil
		}
		return w.runTrial(program, "-baseline").findings
	})
	return w, nil
}

func (w *mutantBuilder) close() {
	if err := os.RemoveAll(w.directory); err != nil {
		fmt.Fprintf(os.Stderr, "bugs: %v\n", err)
	}
}

// compile builds a package with a bug.
func (w *mutantBuilder) compile(mutant *build, output, pkg string, flags ...string) error {
	arguments := slices.Concat(flags, []string{"-ldflags=-s -w", "-o", output, pkg})
	if err := w.GoWith(context.Background(), mutant.overlay, "build", arguments...); err != nil {
		return fmt.Errorf("it does not compile:\n%w", err)
	}
	return nil
}

// A build describes the code with one bug applied to it, and the binary that is built from that code.
type build struct {
	overlay   seeded.Overlay
	program   string
	packages  []string // the packages that the bug changes, as paths in the repository
	simulated bool     // whether the harness imports any of those packages
}

// reportPackage is the program that runs the simulator and writes a report about the first seed that fails.
const reportPackage = "./tools/bugs/report"

// explain builds the simulator with a bug and writes a report on its first failure.
func (w *mutantBuilder) explain(b *bug, report string) error {
	mutant, err := w.prepare(b)
	if err != nil {
		return err
	}
	fmt.Fprintln(os.Stderr, "Building the simulator with this bug …")
	if err := w.compile(mutant, mutant.program, reportPackage); err != nil {
		return err
	}
	command := exec.Command(mutant.program, "-name", b.name, "-description", b.description, "-symptom", b.symptom,
		"-seed", strconv.FormatUint(b.seed, 10), "-o", cmp.Or(report, b.name+".html"))
	command.Stdout = os.Stdout
	command.Stderr = os.Stderr
	return command.Run()
}

// simulator builds the playground's simulator with a bug in it.
func (w *mutantBuilder) simulator(b *bug, output string) error {
	mutant, err := w.prepare(b)
	if err != nil {
		return err
	}
	if output == "" {
		output = b.name + ".wasm"
	}
	if output, err = filepath.Abs(output); err != nil {
		return err
	}
	w.Environment = []string{"GOOS=wasip1", "GOARCH=wasm"}
	return w.compile(mutant, output, "./viewer/playground", "-trimpath", "-buildmode=c-shared", "-gcflags=all=-l")
}

// build builds the harness and every changed package with a bug, so that a diff that does
// not compile is never mistaken for a harmless one.
func (w *mutantBuilder) build(b *bug) (*build, error) {
	mutant, err := w.prepare(b)
	if err != nil {
		return nil, err
	}
	mutant.simulated = slices.ContainsFunc(mutant.packages, func(pkg string) bool { return w.inHarness[pkg] })
	if mutant.simulated {
		if err := w.compile(mutant, mutant.program, trialPackage); err != nil {
			return nil, err
		}
	}
	for _, pkg := range mutant.packages {
		if err := w.compile(mutant, os.DevNull, "./"+pkg); err != nil {
			return nil, err
		}
	}
	return mutant, nil
}

// prepare applies a bug's diff to copies of the files that it changes.
func (w *mutantBuilder) prepare(b *bug) (*build, error) {
	files, err := b.patch.Apply(w.Root)
	if err != nil {
		return nil, err
	}
	directory, err := os.MkdirTemp(w.directory, "bug")
	if err != nil {
		return nil, err
	}
	mutant := &build{program: filepath.Join(directory, "trial")}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if pkg := path.Dir(filepath.ToSlash(name)); !slices.Contains(mutant.packages, pkg) && strings.HasSuffix(name, ".go") {
			mutant.packages = append(mutant.packages, pkg)
		}
	}
	mutant.overlay, err = seeded.Store(directory, files)
	return mutant, err
}
