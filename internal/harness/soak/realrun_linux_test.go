package soak

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

// The tests that use this file inject the faults that are no steps of `driftless soak`, because they need a compiler,
// tools that only root may use, or gigabytes of memory. They have the same servers, clients and checks.

var faults = flag.Bool("faults", false, "run the tests with real servers, which take minutes and need root, strace and mkfs.ext4")

// needs skips a test without -faults, and fails it if the machine lacks a tool.
func needs(t *testing.T, tools ...string) {
	t.Helper()
	if !*faults {
		t.Skip("it runs real servers for a long time: run it with -faults")
	}
	for _, tool := range tools {
		if _, err := exec.LookPath(tool); err != nil {
			t.Fatal(err)
		}
	}
}

// execute runs a tool, and returns its output as part of an error.
func execute(words ...string) error {
	if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("'%s' fails: %w: %s", strings.Join(words, " "), err, out)
	}
	return nil
}

// build builds the driftless binary with some flags, and returns its path.
func build(t *testing.T, flags ...string) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "driftless")
	words := append([]string{"go", "build", "-o", program}, flags...)
	if err := execute(append(words, "github.com/driftless-raft/driftless/cmd/driftless")...); err != nil {
		t.Fatal(err)
	}
	return program
}

// repeat runs a soak on real disks that performs one step several times. The function prepare may change the nodes
// before their servers start.
func repeat(t *testing.T, times int, s step, prepare func(*run)) {
	t.Helper()
	r := newRun(&Options{
		Program: build(t), Environment: []string{"PATH=" + os.Getenv("PATH")}, Servers: 3, Rate: 10_000, Seed: rand.Uint64N(1_000_000),
		NoDisks: errors.New("the test has no mount namespace"), Calendar: t.Output(),
	})
	report := r.conduct(t.Context(), func() {
		r.prepare()
		prepare(r)
		r.begin()
		for range times {
			r.perform(&s, 0)
		}
	})
	if report.Verdict != verdict.Passed {
		t.Errorf("got the verdict %s with the evidence in %s, want %s: %s", report.Verdict, report.Evidence, verdict.Passed, report.Finding)
	}
}
