//go:build unix

package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/embedded/emulator/emulatortest"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

func TestMain(m *testing.M) { emulatortest.Main(m) }

// command runs a command line, and returns its exit code and what it wrote to standard
// output and standard error.
func command(t *testing.T, line string) (code int, out, err string) {
	t.Helper()
	stderr, failure := os.Create(filepath.Join(t.TempDir(), "stderr"))
	if failure != nil {
		t.Fatal(failure)
	}
	defer stderr.Close()
	var stdout bytes.Buffer
	code = run(strings.Fields(line), &stdout, stderr)
	written, failure := os.ReadFile(stderr.Name())
	if failure != nil {
		t.Fatal(failure)
	}
	return code, stdout.String(), string(written)
}

func TestFiveBoardsLoseNothingAcknowledgedInPowerCutsAndPartitions(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("it is about programs on boards, of which the race detector knows nothing")
	}
	firmware := emulatortest.Program(t, "emcraft-sf2", "embedded/firmware").File
	code, out, err := command(t, "--nodes 5 --power-cuts 10 --failovers 3 --seed 11 --json --firmware "+firmware)
	var r report
	if failure := json.Unmarshal([]byte(out), &r); failure != nil || code != verdict.ExitPassed || r.Verdict != verdict.Passed {
		t.Fatalf("exit code %d, %v: %s%s", code, failure, out, err)
	}
	if r.Faults.PowerCuts != 10 || r.Faults.Partitions == 0 || r.Operations.Count == 0 || r.Failovers.Median < 0.5 {
		t.Errorf("there was no such trouble: %s", out)
	}
	t.Log(out)
}

func TestBadUsageExitsWithTwoAndSaysWhy(t *testing.T) {
	for line, why := range map[string]string{
		"--nodes 2":       "must be 3 to 7",
		"--nodes 8":       "must be 3 to 7",
		"--power-cuts=-1": "can't be negative",
	} {
		if code, out, err := command(t, line); code != verdict.ExitUsage || out != "" || !strings.Contains(err, why) {
			t.Errorf("boards %s: exit code %d, stdout %q, stderr %q: wanted 2, nothing, and %q", line, code, out, err, why)
		}
	}
}
