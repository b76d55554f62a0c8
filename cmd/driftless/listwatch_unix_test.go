//go:build unix

package main

import (
	"io"
	"os"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
)

func TestCtrlCDuringAListAlsoEndsItsWatch(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	u.shell("printf %0500000d 0 | driftless put a") // It is more than a pipe holds, so the list waits for its reader.
	list := u.command("kv", "list", "--watch")
	out, err := list.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := list.Start(); err != nil {
		t.Fatal(err)
	}
	defer time.AfterFunc(testTimeout, func() { _ = list.Process.Kill() }).Stop()
	if _, err := out.Read(make([]byte, 1)); err != nil {
		t.Error(err)
	}
	if err := list.Process.Signal(os.Interrupt); err != nil {
		t.Error(err)
	}
	_, _ = io.Copy(io.Discard, out)
	if got := list.Wait(); list.ProcessState.ExitCode() != cli.ExitInterrupted {
		t.Errorf("got %v, want the exit code %d", got, cli.ExitInterrupted)
	}
}
