package main

import (
	"cmp"
	"encoding/json"
	"errors"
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
)

// The harness as one program, by its package in the repository.
const trialPackage = "./tools/bugs/trial"

// A mutantBuilder builds programs with bugs in them. It leaves the repository unchanged
// and passes the mutated files to the go command as an overlay.
type mutantBuilder struct {
	root      string // of the repository
	directory string // temporary, for all outputs
	budget    time.Duration
	known     map[string]bool // the packages that the harness is made of

	environment []string // of the go command, beside this program's

	unmutated func() (string, error) // the harness without a bug, built once
	baseline  func() []finding       // what that finds in scenarios and by exploring
}

func newMutantBuilder(budget time.Duration) (*mutantBuilder, error) {
	module, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		return nil, fmt.Errorf("the go command does not say where the module is: %w", err)
	}
	w := &mutantBuilder{root: filepath.Dir(strings.TrimSpace(string(module))), budget: budget, known: map[string]bool{}}
	if _, err := os.Stat(filepath.Join(w.root, trialPackage)); err != nil {
		return nil, fmt.Errorf("run it in the repository: %w", err)
	}
	if w.directory, err = os.MkdirTemp("", "bugs"); err != nil {
		return nil, err
	}
	list, err := w.goCommand("list", "-deps", "-f", "{{if .Module}}{{.Dir}}{{end}}", trialPackage)
	if err != nil {
		return nil, err
	}
	for directory := range strings.Lines(list) {
		if pkg, err := filepath.Rel(w.root, strings.TrimSpace(directory)); err == nil {
			w.known[filepath.ToSlash(pkg)] = true
		}
	}
	w.unmutated = sync.OnceValues(func() (string, error) {
		program := filepath.Join(w.directory, "unbroken")
		_, err := w.goCommand("build", "-o", program, trialPackage)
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

// goCommand runs the go command in the repository and returns its output.
func (w *mutantBuilder) goCommand(arguments ...string) (string, error) {
	command := exec.Command("go", arguments...)
	command.Dir = w.root
	command.Env = append(append(os.Environ(), "GOWORK=off"), w.environment...)
	out, err := command.Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		err = errors.New(strings.TrimSpace(string(failed.Stderr)))
	}
	return string(out), err
}

// A build is a bug's changed files, and what is built with them.
type build struct {
	overlay   string
	program   string
	packages  []string // of the changed files, as paths in the repository
	simulated bool     // the harness contains one of them
}

// The simulator, with a report about the first seed that fails, as a program.
const reportPackage = "./tools/bugs/report"

// explain builds the simulator with a bug and writes a report on its first failure.
func (w *mutantBuilder) explain(b *bug, report string) error {
	mutant, err := w.prepare(b)
	if err != nil {
		return err
	}
	fmt.Fprintln(os.Stderr, "Building the simulator with this bug …")
	if _, err := w.goCommand("build", "-ldflags=-s -w", "-overlay", mutant.overlay, "-o", mutant.program, reportPackage); err != nil {
		return fmt.Errorf("it does not compile:\n%w", err)
	}
	command := exec.Command(mutant.program, b.name, cmp.Or(report, b.name+".html"), strconv.FormatUint(b.seed, 10))
	command.Stdout, command.Stderr = os.Stdout, os.Stderr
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
	w.environment = []string{"GOOS=wasip1", "GOARCH=wasm"}
	_, err = w.goCommand("build", "-trimpath", "-buildmode=c-shared", "-gcflags=all=-l", "-ldflags=-s -w", "-overlay", mutant.overlay, "-o", output, "./viewer/playground")
	return err
}

// build builds the harness and every changed package with a bug, so that a diff that does
// not compile is never mistaken for a harmless one.
func (w *mutantBuilder) build(b *bug) (*build, error) {
	mutant, err := w.prepare(b)
	if err != nil {
		return nil, err
	}
	if mutant.simulated = slices.ContainsFunc(mutant.packages, func(pkg string) bool { return w.known[pkg] }); mutant.simulated {
		if _, err := w.goCommand("build", "-ldflags=-s -w", "-overlay", mutant.overlay, "-o", mutant.program, trialPackage); err != nil {
			return nil, fmt.Errorf("it does not compile:\n%w", err)
		}
	}
	for _, pkg := range mutant.packages {
		if _, err := w.goCommand("build", "-overlay", mutant.overlay, "-o", os.DevNull, "./"+pkg); err != nil {
			return nil, fmt.Errorf("it does not compile:\n%w", err)
		}
	}
	return mutant, nil
}

// prepare applies a bug's diff to copies of the files that it changes.
func (w *mutantBuilder) prepare(b *bug) (*build, error) {
	files, err := b.patch.Apply(w.root)
	if err != nil {
		return nil, err
	}
	directory, err := os.MkdirTemp(w.directory, "bug")
	if err != nil {
		return nil, err
	}
	mutant := &build{overlay: filepath.Join(directory, "overlay.json"), program: filepath.Join(directory, "trial")}
	replace := map[string]string{}
	for i, name := range slices.Sorted(maps.Keys(files)) {
		copied := ""
		if text := files[name]; text != nil {
			copied = filepath.Join(directory, fmt.Sprintf("%d.go", i))
			if err := os.WriteFile(copied, text, 0o600); err != nil {
				return nil, err
			}
		}
		replace[filepath.Join(w.root, name)] = copied
		if pkg := path.Dir(filepath.ToSlash(name)); !slices.Contains(mutant.packages, pkg) && strings.HasSuffix(name, ".go") {
			mutant.packages = append(mutant.packages, pkg)
		}
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return nil, err
	}
	return mutant, os.WriteFile(mutant.overlay, text, 0o600)
}
