//go:build linux

package proccluster

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// expectFinding expects a finding with a text or, if that is empty, no error.
func expectFinding(t *testing.T, err error, want string) {
	t.Helper()
	got, _ := errors.AsType[verdict.FindingError](err)
	if string(got) != want || want == "" && err != nil {
		t.Errorf("got %#v, want the finding %q", err, want)
	}
}

func newServer(t *testing.T) *Server {
	t.Helper()
	c := New(Config{Folder: t.TempDir(), Logs: NewLogs()})
	t.Cleanup(func() { must(t, c.Close()) })
	return c.Add()
}

// shell returns a command whose output is its log.
func shell(script string) *exec.Cmd { return exec.Command("sh", "-c", "exec >&2; "+script) }

func TestAStartFailsOnlyIfTheProcessEndsBeforeItIsReady(t *testing.T) {
	for _, test := range []struct{ name, script, want string }{
		{name: "runs", script: "echo ready; read line"},
		{name: "ends afterwards", script: "echo ready; exit 1"},
		{name: "ends before", script: "echo no log; exit 7", want: "crashed: server 1 has ended with exit code 7: no log"},
	} {
		t.Run(test.name, func(t *testing.T) {
			expectFinding(t, newServer(t).Start(t.Context(), shell(test.script), "ready"), test.want)
		})
	}
}

func TestAStoppedServerMustExitCleanly(t *testing.T) {
	for _, test := range []struct{ handler, want string }{
		{handler: "exit 0"},
		{handler: "exit 3", want: "crashed: server 1 has ended with exit code 3 after SIGTERM: ready"},
	} {
		s := newServer(t)
		must(t, s.Start(t.Context(), shell("trap '"+test.handler+"' TERM; echo ready; while :; do :; done"), "ready"))
		expectFinding(t, s.Stop(t.Context()), test.want)
	}
}

func TestAnEndedProcessIsACrashUntilItIsKilled(t *testing.T) {
	s := newServer(t)
	must(t, s.Launch(shell("echo panic; exit 2")))
	<-s.Exited()
	expectFinding(t, s.CheckRunning(), "crashed: server 1 has ended with exit code 2: panic")
	must(t, s.Kill())
	expectFinding(t, s.CheckRunning(), "")
}

func TestAServerHasOneProcessAtATime(t *testing.T) {
	s := newServer(t)
	must(t, s.Launch(shell("read line")))
	if err := s.Launch(shell("true")); err == nil {
		t.Error("got a second process, want an error")
	}
}

func TestTheLogFileHasAllProcesses(t *testing.T) {
	s := newServer(t)
	for _, word := range []string{"first", "second"} {
		must(t, s.Start(t.Context(), shell("echo "+word), word))
		must(t, s.Wipe())
	}
	got, err := os.ReadFile(s.LogPath)
	if want := "first\nsecond\n"; string(got) != want {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}

func TestOnlyADiskOfTheRunIsFilled(t *testing.T) {
	removed := t.TempDir()
	t.Chdir(removed)
	must(t, os.Remove(removed)) // without the guard there is nothing to fill either
	const want = "not a file system of this run"
	if err := new(Server).FillDisk(); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q in it", err, want)
	}
}

func TestNoNetworkIsCreatedInANamespaceThatIsInUse(t *testing.T) {
	t.Setenv("PATH", "") // Without the guard there is no tool to change the network either.
	t.Setenv(isolatedVariable, "1")
	if _, err := NewNetwork(t.TempDir(), 1); !errors.Is(err, errNoNetwork) {
		t.Errorf("got %v, want %v", err, errNoNetwork)
	}
}
