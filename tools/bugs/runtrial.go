package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// A finding is one line of JSON that the trial program prints. The fields are documented in trial/main.go.
type finding struct {
	Oracle     string  `json:"oracle"`
	Rule       string  `json:"rule"`
	What       string  `json:"what"`
	Seed       uint64  `json:"seed"`
	Seeds      uint64  `json:"seeds"`
	CPUSeconds float64 `json:"cpu_seconds"`
	Steps      int     `json:"shrunk_steps"`
	Over       bool    `json:"over"`
}

// A trialResult is the output of one run of the trial program.
type trialResult struct {
	findings []finding
	last     finding // the final line, which has the totals of seeds and CPU time
	err      error
}

// runTrial runs the trial program. An abnormal exit, such as a stack overflow, is
// reported as a crash finding.
func (m *mutantBuilder) runTrial(program string, arguments ...string) *trialResult {
	// The trial stops by itself when its CPU budget is spent. This timeout only ends a trial that fails to stop.
	ctx, stop := context.WithTimeout(context.Background(), 20*m.budget+5*time.Minute)
	defer stop()
	command := exec.CommandContext(ctx, program, append(arguments, "-budget", m.budget.String())...)
	var stderr bytes.Buffer
	command.Stderr = &stderr
	out, err := command.StdoutPipe()
	if err != nil {
		return &trialResult{err: err}
	}
	if err := command.Start(); err != nil {
		return &trialResult{err: err}
	}
	trial := &trialResult{}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		var f finding
		switch err := json.Unmarshal(lines.Bytes(), &f); {
		case err != nil: // Ignore a line that is not JSON, because the code under test has printed it.
		case f.Over:
			trial.last = f
		default:
			trial.findings = append(trial.findings, f)
		}
	}
	err = command.Wait()
	var failed *exec.ExitError
	switch {
	case ctx.Err() != nil:
		trial.err = errors.New("the trial did not end")
	case errors.As(err, &failed):
		spent := command.ProcessState.UserTime() + command.ProcessState.SystemTime()
		firstLine, _, _ := strings.Cut(stderr.String(), "\n")
		trial.findings = append(trial.findings, finding{Oracle: "crash", Rule: "crash", What: firstLine, CPUSeconds: spent.Seconds()})
	case err != nil:
		trial.err = err
	}
	return trial
}

// trialsMax limits how often a trial is repeated because of false alarms.
const trialsMax = 20

// search runs a trial, and drops the false alarms, which are findings that also occur without the bug. If a seed caused
// a false alarm, search repeats the trial and skips that seed.
func (m *mutantBuilder) search(program string, outcomes bool, arguments ...string) (trial *trialResult, warnings []string) {
	if outcomes {
		arguments = append(arguments, "-outcomes")
	}
	for range trialsMax {
		trial = m.runTrial(program, arguments...)
		kept := trial.findings[:0]
		again := false
		for _, f := range trial.findings {
			if !m.falseAlarm(&f, outcomes) {
				kept = append(kept, f)
				continue
			}
			warnings = append(warnings, fmt.Sprintf("the code without it breaks %s too, at seed %d", f.Oracle, f.Seed))
			if f.Seed != 0 {
				arguments = append(arguments, "-skip", fmt.Sprint(f.Seed))
				again = true
			}
		}
		trial.findings = kept
		if !again {
			break
		}
	}
	return trial, warnings
}

// falseAlarm reports whether the code without the bug violates the same invariant as in the finding. It also returns
// true if the code without the bug does not build.
func (m *mutantBuilder) falseAlarm(f *finding, outcomes bool) bool {
	program, err := m.unmutated()
	if err != nil {
		return true
	}
	var same []finding
	if f.Seed == 0 {
		same = m.baseline()
	} else {
		arguments := []string{"-seed", fmt.Sprint(f.Seed)}
		if outcomes {
			arguments = append(arguments, "-outcomes")
		}
		same = m.runTrial(program, arguments...).findings
	}
	for i := range same {
		if same[i].Rule == f.Rule {
			return true
		}
	}
	return false
}

var (
	testFailure = regexp.MustCompile(`(?m)^\s*--- FAIL: (\S+)`)
	testMessage = regexp.MustCompile(`\w+\.go:\d+: .*`)
)

// testTimeout is longer than the tests of any package take on a busy machine.
const testTimeout = 10 * time.Minute

// runTests runs the tests of a package that has the bug, and returns the first failure. If test is not empty, only that
// test runs. It returns an error if the tests also fail without the bug.
func (m *mutantBuilder) runTests(mutant *build, pkg, test string) (f finding, failed bool, err error) {
	program := filepath.Join(filepath.Dir(mutant.program), "tests")
	ctx := context.Background()
	err = m.GoWith(ctx, mutant.overlay, "test", "-c", "-tags=slow", "-vet=off", "-o", program, "./"+pkg)
	if err != nil {
		return finding{}, false, fmt.Errorf("the tests of %s do not compile:\n%w", pkg, err)
	}
	flags := []string{"-test.short", "-test.timeout=" + testTimeout.String()}
	if test != "" {
		flags = append(flags, "-test.run=^"+test+"$")
	}
	command := exec.Command(program, append(flags, "-test.failfast")...)
	command.Dir = filepath.Join(m.Root, pkg)
	out, err := command.CombinedOutput()
	var exited *exec.ExitError
	if err == nil || !errors.As(err, &exited) {
		return finding{}, false, nil // The tests passed, the package has no tests, or the binary could not start.
	}
	name := "crash"
	if match := testFailure.FindSubmatch(out); match != nil {
		name = string(match[1])
		flags = append(flags, "-test.run=^"+name+"$")
	}
	if _, err := m.Go(ctx, append([]string{"test", "-tags=slow", "-vet=off", "./" + pkg}, flags...)...); err != nil {
		return finding{}, false, fmt.Errorf("the tests of %s fail without the bug, too (%s)", pkg, name)
	}
	spent := command.ProcessState.UserTime() + command.ProcessState.SystemTime()
	what := string(testMessage.Find(out))
	return finding{Oracle: "test:" + pkg + ":" + name, Rule: "test", What: what, CPUSeconds: spent.Seconds()}, true, nil
}
