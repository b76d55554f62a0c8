package manualtest

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
)

func TestTheApplicationExamplesRunAgainstDriftlessUp(t *testing.T) {
	slow.Test(t)
	programs := buildDriftless(t)
	pages, err := fs.Glob(os.DirFS("../../../../docs"), "program/*.md")
	if len(pages) == 0 {
		t.Fatalf("got no page and %v, want some", err)
	}
	const connect = "program/connect.md"
	setUp := stepsOf(readFile(t, "docs/"+connect))[0] // Every page sends its reader to this step first.
	for i, page := range append(pages, languageExamples) {
		t.Run(page, func(t *testing.T) {
			if strings.Contains(page, "languages") && !*languages {
				t.Skip("needs Python, Node and Java: internal/harness/checks/manualtest/install, and then -languages")
			}
			t.Parallel()
			work := t.TempDir()
			// The tests of cmd/driftless run at the same time, and use the ports from 10000 to 30999.
			ports := startUp(t, programs, work, 31000+os.Getpid()%3*300+10*i)
			steps := []step{{command: "use_offline_modules", exits: "0"}}
			if page != connect {
				steps = append(steps, setUp)
			}
			follow(t, programs, work, append(steps, stepsOf(ports.Replace(readFile(t, "docs/"+page)))...))
		})
	}
}

// startUp runs `driftless up` until the test ends, and returns a replacement for the manual's client ports. The default
// ports are avoided because they may belong to the developer's own cluster.
func startUp(t *testing.T, programs, work string, basePort int) *strings.Replacer {
	t.Helper()
	up := shell(t, work, fmt.Sprintf("exec %q/driftless up --json --port %d", programs, basePort))
	up.Env = append(os.Environ(), "XDG_STATE_HOME="+work)
	up.Cancel = func() error { return up.Process.Signal(syscall.SIGTERM) } // It then waits for its servers to exit.
	out, err := up.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := up.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = up.Wait() }) // The error only reports the cancellation.
	var ready struct{ Nodes []struct{ Clients string } }
	if err := json.NewDecoder(out).Decode(&ready); err != nil || len(ready.Nodes) != 3 {
		t.Fatalf("got %+v and %v, want three servers", ready, err)
	}
	var ports []string
	for i, node := range ready.Nodes {
		ports = append(ports, fmt.Sprint(":", 7401+i), strings.TrimPrefix(node.Clients, "127.0.0.1"))
	}
	return strings.NewReplacer(ports...)
}
