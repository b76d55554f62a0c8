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

// trialPackage is the harness, which is the program that searches for a bug. It contains the simulator, the conformance
// suite and the state-space explorer.
const trialPackage = "./tools/bugs/trial"

// A mutantBuilder builds programs with bugs in them.
type mutantBuilder struct {
	*seeded.Builder
	directory string          // a temporary directory for the patched files and the harness binaries
	budget    time.Duration   // the CPU time that each search may use
	inHarness map[string]bool // the packages that the harness imports, directly or indirectly

	// unmutated builds the harness without a bug on the first call, and returns the binary's path.
	unmutated func() (string, error)
	// baseline returns the failures that the conformance suite and the state-space explorer report even without a bug.
	baseline func() []finding
}

func newMutantBuilder(budget time.Duration) (*mutantBuilder, error) {
	builder, err := seeded.NewBuilder(context.Background())
	if err != nil {
		return nil, err
	}
	m := &mutantBuilder{Builder: builder, budget: budget, inHarness: map[string]bool{}}
	if m.directory, err = os.MkdirTemp("", "bugs"); err != nil {
		return nil, err
	}
	list, err := m.Go(context.Background(), "list", "-deps", "-f", "{{if .Module}}{{.Dir}}{{end}}", trialPackage)
	if err != nil {
		return nil, err
	}
	for directory := range strings.Lines(list) {
		if pkg, err := filepath.Rel(m.Root, strings.TrimSpace(directory)); err == nil {
			m.inHarness[filepath.ToSlash(pkg)] = true
		}
	}
	m.unmutated = sync.OnceValues(func() (string, error) {
		program := filepath.Join(m.directory, "unbroken")
		_, err := m.Go(context.Background(), "build", "-o", program, trialPackage)
		return program, err
	})
	m.baseline = sync.OnceValue(func() []finding {
		program, err := m.unmutated()
		if err != nil {
			return nil
		}
		return m.runTrial(program, "-baseline").findings
	})
	return m, nil
}

func (m *mutantBuilder) close() {
	if err := os.RemoveAll(m.directory); err != nil {
		fmt.Fprintf(os.Stderr, "bugs: %v\n", err)
	}
}

// compile builds a package with a bug.
func (m *mutantBuilder) compile(mutant *build, output, pkg string, flags ...string) error {
	arguments := slices.Concat(flags, []string{"-ldflags=-s -w", "-o", output, pkg})
	if err := m.GoWith(context.Background(), mutant.overlay, "build", arguments...); err != nil {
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
func (m *mutantBuilder) explain(b *bug, report string) error {
	mutant, err := m.prepare(b)
	if err != nil {
		return err
	}
	fmt.Fprintln(os.Stderr, "Building the simulator with this bug …")
	if err := m.compile(mutant, mutant.program, reportPackage); err != nil {
		return err
	}
	command := exec.Command(mutant.program, "-name", b.name, "-description", b.description, "-symptom", b.symptom,
		"-seed", strconv.FormatUint(b.seed, 10), "-o", cmp.Or(report, b.name+".html"))
	command.Stdout = os.Stdout
	command.Stderr = os.Stderr
	return command.Run()
}

// simulator builds the playground's simulator with a bug in it.
func (m *mutantBuilder) simulator(b *bug, output string) error {
	mutant, err := m.prepare(b)
	if err != nil {
		return err
	}
	if output == "" {
		output = b.name + ".wasm"
	}
	if output, err = filepath.Abs(output); err != nil {
		return err
	}
	m.Environment = []string{"GOOS=wasip1", "GOARCH=wasm"}
	return m.compile(mutant, output, "./internal/viewer/playground", "-trimpath", "-buildmode=c-shared", "-gcflags=all=-l")
}

// build applies a bug, and builds the harness if the harness imports a changed package. It also compiles each changed
// package, so that a diff that does not compile is never mistaken for a harmless diff.
func (m *mutantBuilder) build(b *bug) (*build, error) {
	mutant, err := m.prepare(b)
	if err != nil {
		return nil, err
	}
	mutant.simulated = slices.ContainsFunc(mutant.packages, func(pkg string) bool { return m.inHarness[pkg] })
	if mutant.simulated {
		if err := m.compile(mutant, mutant.program, trialPackage); err != nil {
			return nil, err
		}
	}
	for _, pkg := range mutant.packages {
		if err := m.compile(mutant, os.DevNull, "./"+pkg); err != nil {
			return nil, err
		}
	}
	return mutant, nil
}

// prepare applies a bug's diff to copies of the files that it changes.
func (m *mutantBuilder) prepare(b *bug) (*build, error) {
	files, err := b.patch.Apply(m.Root)
	if err != nil {
		return nil, err
	}
	directory, err := os.MkdirTemp(m.directory, "bug")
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
