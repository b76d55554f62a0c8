// Package reporttest checks the failure reports of the test adapters. Only tests import it.
package reporttest

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"
)

const repairedVariable = "DRIFTLESS_TEST_REPAIRED"

// Repaired reports whether the state machines in the tests should leave out their deliberate bugs.
var Repaired = os.Getenv(repairedVariable) != ""

// Main runs a package's tests with only ten seeds, unless DRIFTLESS_SEEDS is set.
func Main(m *testing.M) {
	if os.Getenv("DRIFTLESS_SEEDS") == "" {
		// Setenv can't fail, because the name and the value are valid.
		_ = os.Setenv("DRIFTLESS_SEEDS", "1-10")
	}
	m.Run()
}

// A Fault is a test of a state machine that has a deliberate bug.
type Fault struct {
	Name string
	Run  func(testing.TB)
	// Says is a regular expression that the explanation in the failure report must match.
	Says string
}

var replaySource = regexp.MustCompile(`(?s)\n(package .*\nfunc (Test\w+)\(.*\n}\n)`)

// ExpectFound checks that each bug is reported as expected. Without -short, it also checks that each generated
// regression test compiles, fails, and passes once the state machine is repaired.
func ExpectFound(t *testing.T, faults []Fault) {
	t.Helper()
	var lock sync.Mutex
	replays := map[string]string{}
	// A cleanup function runs after the parallel subtests have finished.
	t.Cleanup(func() {
		if !t.Failed() && !testing.Short() && len(replays) > 0 {
			runReplays(t, replays)
		}
	})
	for _, fault := range faults {
		t.Run(fault.Name, func(t *testing.T) {
			t.Parallel()
			begin := time.Now()
			report := Failure(t, fault.Run)
			t.Logf("reported after %.2f s: %s", time.Since(begin).Seconds(), report)
			explanation, _, _ := strings.Cut(strings.TrimSpace(report), "\n\n")
			replay := replaySource.FindStringSubmatch(report)
			if !regexp.MustCompile(fault.Says).MatchString(explanation) || strings.Count(explanation, "\n") > 2 || replay == nil {
				t.Fatalf("want at most three sentences that match %s, and a test", fault.Says)
			}
			lock.Lock()
			defer lock.Unlock()
			replays[replay[2]] = replay[1]
		})
	}
}

// runReplays compiles generated tests as files of the package under test, and runs them.
func runReplays(t *testing.T, replays map[string]string) {
	directory, files := t.TempDir(), map[string]string{}
	for name, source := range replays {
		files[name+"_test.go"] = write(t, directory, name+".go", []byte(source))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": files})
	if err != nil {
		t.Fatal(err)
	}
	binary := filepath.Join(directory, "replays.exe")
	build := exec.Command("go", "test", "-c", "-vet=off", "-o", binary, "-overlay", write(t, directory, "overlay.json", overlay))
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("the generated tests do not compile: %v\n%s", err, out)
	}
	for name := range replays {
		if out, _ := exec.Command(binary, "-test.run=^"+name+"$").CombinedOutput(); !strings.Contains(string(out), "--- FAIL: "+name) {
			t.Errorf("%s does not fail:\n%s", name, out)
		}
	}
	repaired := exec.Command(binary, "-test.run=Replay$")
	repaired.Env = append(os.Environ(), repairedVariable+"=1")
	if out, err := repaired.CombinedOutput(); err != nil {
		t.Errorf("generated tests fail with repaired machines:\n%s", out)
	}
}

func write(t *testing.T, directory, name string, data []byte) (path string) {
	path = filepath.Join(directory, name)
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// Failure returns the message with which a test fails, or "" if it passes.
func Failure(t *testing.T, run func(testing.TB)) string {
	c := &failureRecorder{TB: t}
	var done sync.WaitGroup
	done.Go(func() { run(c) })
	done.Wait()
	return c.message
}

type failureRecorder struct {
	testing.TB
	message string
}

// Fatal implements [testing.TB].
func (c *failureRecorder) Fatal(arguments ...any) { c.Fatalf("%s", fmt.Sprint(arguments...)) }

// Fatalf implements [testing.TB].
func (c *failureRecorder) Fatalf(format string, arguments ...any) {
	c.message = fmt.Sprintf(format, arguments...)
	runtime.Goexit()
}
