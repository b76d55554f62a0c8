package main

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/harness/slow"
)

func TestABenchThatIsInterruptedLeavesNoKeys(t *testing.T) {
	slow.Test(t)
	needInterrupts(t)
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	measuring := u.command("bench", "--for", "1h")
	if err := measuring.Start(); err != nil {
		t.Fatal(err)
	}
	u.until("something is written", func() bool { return u.status().Items > 0 })
	if err := measuring.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	_ = measuring.Wait() // its exit code tells
	if code, left := measuring.ProcessState.ExitCode(), u.mustRun("kv list"); code != cli.ExitInterrupted || left != "" {
		t.Errorf("exit code %d; the bench has left %.100s", code, left)
	}

	code, out, said := u.run("bench --json --for 100ms --timeout 0")
	if code != cli.ExitOK || !json.Valid([]byte(out)) {
		t.Errorf("without a limit of time: exit code %d, %s%s", code, out, said)
	}
}
