//go:build unix

package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/harness/soak"
)

// runSoak runs a soak, and presses Ctrl-C once its calendar has a text. It returns the exit code, the report, and what is left
// in the temporary directory.
func runSoak(t *testing.T, until string, arguments ...string) (code int, report soak.Report, left []os.DirEntry) {
	t.Helper()
	var out, calendar strings.Builder
	c, temporary := newUser(t).command(append([]string{"soak", "--json", "--every", "0s"}, arguments...)...), t.TempDir()
	c.Env, c.Stdout, c.SysProcAttr = append(c.Env, "TMPDIR="+temporary), &out, &syscall.SysProcAttr{Setpgid: true}
	pipe, err := c.StderrPipe()
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	for lines := bufio.NewScanner(pipe); lines.Scan(); {
		if fmt.Fprintln(&calendar, lines.Text()); strings.Contains(lines.Text(), until) {
			_ = syscall.Kill(-c.Process.Pid, syscall.SIGINT) // a terminal sends it to the whole group
		}
	}
	_ = c.Wait()
	if err := json.Unmarshal([]byte(out.String()), &report); err != nil {
		t.Fatalf("%v in %q, after %s", err, out.String(), calendar.String())
	}
	left, _ = os.ReadDir(temporary)
	return c.ProcessState.ExitCode(), report, left
}

func TestAnInterruptedSoakReportsAndLeavesNothingBehind(t *testing.T) {
	slow.Test(t)
	code, report, left := runSoak(t, "renewed", "--only", "certificates")
	if code != cli.ExitInterrupted || report.Verdict != "interrupted" || report.Steps["certificates"] == 0 || report.Writes == 0 || len(left) != 0 {
		t.Errorf("exit code %d, %+v, left %v", code, report, left)
	}
	for _, name := range append(soak.StepNames(), "upgrade", "growth", "wall_clock") {
		if (report.Steps[name] == 0) == (report.Skipped[name] == "") {
			t.Errorf("%s is not either done or skipped: %+v", name, report)
		}
	}
}

func TestNoAcknowledgedWriteIsLostUnderFaults(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("it takes real time")
	}
	const steps = "kill,failover,replace,remove_dead,restore,corrupt,rollback_lagging" // These need no tool and no privilege.
	code, report, _ := runSoak(t, "not completed", "--complete", "--for", "1s", "--rate", "1000", "--only", steps)
	if code != 0 || report.Writes == 0 || report.Replayed == 0 || report.Failovers == nil {
		t.Errorf("got the exit code %d and %+v, want 0 with checked writes, replayed inputs and a measured failover", code, report)
	}
}

func TestASoakTellsAFaultyServerFromAProgramThatCannotRun(t *testing.T) {
	for script, want := range map[string]struct {
		code    int
		finding string
	}{
		`[ "$1" != serve ] || exit 7`: {cli.ExitFailed, "has ended with exit code 7"},
		`exit 7`:                      {cli.ExitRefused, "'driftless context add"},
	} {
		older := filepath.Join(t.TempDir(), "older")
		if err := os.WriteFile(older, []byte("#!/bin/sh\n"+script+"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
		code, report, left := runSoak(t, "upgrade", "--from", older)
		if code != want.code || !strings.Contains(report.Finding, want.finding) || len(left) != 1 || filepath.Base(report.Evidence) != left[0].Name() {
			t.Errorf("%s: exit code %d, %+v, left %v", script, code, report, left)
		}
	}
}

func TestASoakPrintsItsReportAsText(t *testing.T) {
	older := filepath.Join(t.TempDir(), "older") // it ends the run at once
	if err := os.WriteFile(older, []byte("#!/bin/sh\nexit 7\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	c := newUser(t).command("soak", "--from", older)
	c.Env = append(c.Env, "TMPDIR="+t.TempDir())
	got, err := c.Output()
	if want := "fails with exit status 7"; !strings.Contains(string(got), want) {
		t.Errorf("got %q and %v, want %q in it", got, err, want)
	}
}

func TestASoakRefusesBadUsage(t *testing.T) {
	checkUsageError(t, "soak --for 0s", "must be positive")
	checkUsageError(t, "soak --for 5s", "less than --for")
	checkUsageError(t, "soak --rate 0", "from 1 to 10,000")
	checkUsageError(t, "soak --servers 2", "from 3 to 7")
	checkUsageError(t, "soak --only reboot", "choose from rolling_restart")
}
