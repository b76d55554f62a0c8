package manualtest

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
)

// testedElsewhere are the pages whose commands need more than this machine, or have tests of their own.
var testedElsewhere = map[string]string{
	"operate/kubernetes.md":    "deploy/test/kubernetes",
	"recover/on-kubernetes.md": "deploy/test/kubernetes",
	"start/playground.md":      "internal/viewer/test",
}

func TestTheTasksWorkAsTheirPagesSay(t *testing.T) {
	slow.Test(t)
	programs := buildDriftless(t)
	const deploy = "operate/deploy.md"
	for _, pattern := range []string{"start/*", "operate/*", "recover/*", "reference/api"} {
		pages, err := fs.Glob(os.DirFS("../../../../docs"), pattern+".md")
		if len(pages) == 0 {
			t.Fatalf("got no page in %s and %v, want some", pattern, err)
		}
		for _, page := range pages {
			steps := stepsOf(readFile(t, "docs/"+page))
			if len(steps) == 0 || testedElsewhere[page] != "" {
				continue
			}
			if pattern != "start/*" && page != deploy {
				steps = append(stepsOf(readFile(t, "docs/"+deploy)), steps...)
			}
			t.Run(page, func(t *testing.T) {
				t.Parallel()
				follow(t, programs, t.TempDir(), steps)
			})
		}
	}
}

// buildDriftless returns a directory that contains the binary.
func buildDriftless(t *testing.T) string {
	t.Helper()
	if testing.Short() {
		t.Skip("builds a program: go test without -short")
	}
	programs := t.TempDir()
	if err := shell(t, "../../../..", fmt.Sprintf("go build -o %q ./cmd/driftless", programs)).Run(); err != nil {
		t.Fatal(err)
	}
	return programs
}

// networks gives each page loopback addresses of its own.
var networks atomic.Uint32

// follow runs steps in one shell in the directory work, and compares what each prints.
func follow(t *testing.T, programs, work string, steps []step) {
	t.Helper()
	checkout, err := filepath.Abs("../../../..")
	if err != nil {
		t.Fatal(err)
	}
	network := fmt.Sprintf("127.%d.%d", networks.Add(1)%250+1, os.Getpid()%24+1) // The page's third number follows.
	// A server's default address is avoided because it may belong to the developer's own server.
	local := strings.NewReplacer("10.0.", network, "127.0.0.1:7400", network+"0.1:7400", "/mnt/", work+"/mnt/")
	var script strings.Builder
	script.WriteString(readFile(t, "internal/harness/checks/manualtest/testdata/machines.sh"))
	for i := range steps {
		fmt.Fprintf(&script, "{\n%s\n} >\"$WORK/output%d\" 2>&1\n", steps[i].script(work), i)
	}
	writeFile(t, work, ".curlrc", "silent\nshow-error\nnoproxy = *\n")
	command := shell(t, work, local.Replace(script.String()))
	command.Env = append(os.Environ(), "WORK="+work, "CHECKOUT="+checkout, "XDG_STATE_HOME="+work, "CURL_HOME="+work,
		"GOBIN="+work+"/bin", "PATH="+work+"/bin:"+programs+":"+os.Getenv("PATH"))
	command.Stderr = nil // A pipe would stay open for as long as the servers run.
	failure := command.Run()
	for i, s := range steps {
		printed, err := os.ReadFile(fmt.Sprint(work, "/output", i))
		if err != nil {
			break
		}
		got := strings.NewReplacer(work+"/"+local.Replace(s.machine)+"/", "/", network, "10.0.").Replace(string(printed))
		if t.Logf("%s$ %s\n%s", s.machine, strings.TrimSpace(s.command), got); !shows(got, s.output) {
			t.Errorf("got the output above, want\n%s", s.output)
		}
	}
	if failure != nil {
		t.Errorf("the last command has failed: %v", failure)
	}
}

// script returns a command that takes the step on its machine, and fails after an exit code that is not allowed.
func (s *step) script(work string) string {
	command := s.command
	if s.machine != "" {
		root := work + "/" + s.machine
		own := strings.NewReplacer("/etc/", root+"/etc/", "/var/", root+"/var/", "10.0.0.1", s.machine)
		command = fmt.Sprintf("(cd %q\n%s\n)", root, own.Replace(command))
	}
	if s.exits != "0" {
		command = fmt.Sprintf("code=0; {\n%s\n} || code=$?; [[ ' %s ' == *\" $code \"* ]]", command, s.exits)
	}
	return command
}
