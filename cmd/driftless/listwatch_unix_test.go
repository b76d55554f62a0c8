//go:build unix

package main

import (
	"bufio"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/harness/slow"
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

func TestCtrlCEndsACommandWhoseReaderHasStalled(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	u.shell("printf %0500000d 0 | driftless put a") // It is more than a pipe holds.
	for _, line := range []string{
		"kv list", "kv list --watch", "kv export", "kv get a", "kv watch --after 0", "cluster backup -", "sim --seeds 1 --verbose",
	} {
		command := u.command(strings.Fields(line)...)
		out, err := command.StdoutPipe()
		command.Stderr = command.Stdout
		if err := errors.Join(err, command.Start()); err != nil {
			t.Fatal(err)
		}
		watchdog := time.AfterFunc(testTimeout, func() { _ = command.Process.Kill() })
		_, err = out.Read(make([]byte, 1))
		if err := errors.Join(err, command.Process.Signal(os.Interrupt)); err != nil {
			t.Error(err)
		}
		if got := command.Wait(); command.ProcessState.ExitCode() != cli.ExitInterrupted {
			t.Errorf("%s: got %v, want the exit code %d", line, got, cli.ExitInterrupted)
		}
		watchdog.Stop()
	}
}

func TestAListWaitsForAReaderThatIsSlowerThanItsTimeout(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	// The values are more than the connection buffers, so the list is not complete when the reader pauses.
	got := u.shell(`for key in $(seq 16); do printf %01000000d 0 | driftless put $key --timeout 1m >&2; done
		driftless kv list --timeout 5s | { read -r first; sleep 6; wc -l; }`)
	if want := "15"; got != want {
		t.Errorf("got %s lines after the first, want %s", got, want)
	}
}

// startServerWithLongList starts a single server whose keys fill more than the buffers of a connection.
func (u *user) startServerWithLongList() (end func()) {
	u.Helper()
	end = u.startSingleServer()
	u.shell(`for key in $(seq 32); do printf %01000000d 0 | driftless put $key --timeout 1m >&2; done`)
	return end
}

func TestAListFailsInsteadOfContinuingAtAnotherRevision(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	end := u.startServerWithLongList()
	list := u.command("kv", "list", "--timeout", "1m")
	out, err := list.StdoutPipe()
	if err := errors.Join(err, list.Start()); err != nil {
		t.Fatal(err)
	}
	_, _ = out.Read(make([]byte, 1)) // The list has begun, and is longer than the connection buffers.
	end()
	u.servers(1, 1)
	_, _ = io.Copy(io.Discard, out)
	if got := list.Wait(); list.ProcessState.ExitCode() != cli.ExitUnknown {
		t.Errorf("got %v, want the exit code %d", got, cli.ExitUnknown)
	}
}

func TestAnImportRefusesAnExportThatHasFailedPartway(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	end := u.startServerWithLongList()
	for _, line := range []string{"kv export --timeout 1m", "kv list --json --timeout 1m"} {
		export, imports := u.command(strings.Fields(line)...), u.command("kv", "import")
		out, err := export.StdoutPipe()
		if err := errors.Join(err, export.Start()); err != nil {
			t.Fatal(err)
		}
		lines := bufio.NewReader(out)
		_, _ = lines.Peek(1) // The export has begun, and is longer than the connection buffers.
		end()
		_, ends := u.servers(1, 1)
		end = ends[0]
		imports.Stdin = lines
		said, err := imports.CombinedOutput()
		_ = export.Wait() // The import has to notice the failure without this exit code.
		if want := "the export has failed before its end"; err == nil || !strings.Contains(string(said), want) {
			t.Errorf("%s: got %v and %q, want a failure and %q", line, err, said, want)
		}
	}
}

func TestARevertWaitsForAReaderThatIsSlowerThanItsTimeout(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	u := newUser(t)
	u.startSingleServer()
	// The zeros fill the pipe, so that even the one line of the preview has to wait.
	got := u.shell(`driftless put a old >&2; driftless cluster backup saved >&2; driftless put a new >&2
		{ head -c 65536 /dev/zero; driftless kv revert saved --all --yes --timeout 5s; } | { sleep 7; cat >/dev/null; }
		driftless get a`)
	if want := "old"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
