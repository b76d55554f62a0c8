package main

import (
	"os"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
)

func TestADiskIsMeasuredForSomeTime(t *testing.T) {
	checkUsageError(t, "check disk --for 0", "--for is 0s")
	checkUsageError(t, "check disk --for=-1s", "--for is -1s")
}

func TestAnInterruptedDiskCheckLeavesNoFiles(t *testing.T) {
	needInterrupts(t)
	t.Parallel()
	u := newUser(t)
	disk := t.TempDir()
	files := func() int {
		there, err := os.ReadDir(disk)
		if err != nil {
			t.Fatal(err)
		}
		return len(there)
	}
	measuring := u.command("check", "disk", disk, "--for", "1h")
	if err := measuring.Start(); err != nil {
		t.Fatal(err)
	}
	u.until("something is written", func() bool { return files() > 0 })
	if err := measuring.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	_ = measuring.Wait() // its exit code tells
	if code := measuring.ProcessState.ExitCode(); code != cli.ExitInterrupted || files() > 0 {
		t.Errorf("exit code %d, %d files are left", code, files())
	}
}
