//go:build unix

package manualtest

import (
	"fmt"
	"math/rand/v2"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
)

const module = "github.com/driftless-raft/driftless"

func TestTheFirstProgramHasAtMost150Lines(t *testing.T) {
	files, _ := readPage(t, "embed/first-program.md")
	lines := strings.Count(files["queue.go"], "\n") + strings.Count(files["main.go"], "\n")
	t.Logf("machine, server and client have %d lines", lines)
	if lines == 0 || lines > 150 {
		t.Errorf("%d lines, want 1 to 150", lines)
	}
}

// freePorts returns a replacement for the page's ports, whose members listen at 9401 to 9403 and 100 below.
func freePorts(t *testing.T) *strings.Replacer {
	t.Helper()
	for range 100 {
		base, free := 1100+rand.IntN(800), true // below the ports that other tests and the system choose
		for _, port := range []int{1, 2, 3, -99, -98, -97} {
			listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", fmt.Sprint("127.0.0.1:", 10*base+port))
			free = free && err == nil && listener.Close() == nil
		}
		if free {
			return strings.NewReplacer(":940", fmt.Sprint(":", base))
		}
	}
	t.Fatal("no ports are free")
	return nil
}

func TestTheFirstProgramWorksAsThePageSays(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("builds a program: go test without -short")
	}
	files, commands := readPage(t, "embed/first-program.md")
	checkout, err := filepath.Abs("../../../..")
	if err != nil || len(commands) != 3 {
		t.Fatalf("%d blocks of commands, want 3; %v", len(commands), err)
	}
	folder, ports := t.TempDir(), freePorts(t)
	for name, text := range files {
		writeFile(t, folder, name, ports.Replace(text))
	}
	// The module and its dependencies come from this machine instead of the network.
	offline := strings.NewReplacer("go get "+module, fmt.Sprintf("go mod edit -require %[1]s@v0.0.0 -replace %[1]s=%[2]q", module, checkout),
		"go mod tidy && go test && go build", "go mod tidy -e 2>/dev/null; go test >&2; go build", " &\n", " 2>>../log &\n")
	script := "export GOPROXY=off GOSUMDB=off GOWORK=off\nunset DRIFTLESS_SEEDS\n" +
		"trap 'kill $(jobs -p); wait; cat ../log >&2' EXIT\n" +
		commands[0] + "mv ../*.go .\n" + commands[1] + awaitJoins(3) + commands[2] + awaitJoins(4)
	out, err := shell(t, folder, offline.Replace(ports.Replace(script))).Output()
	var want strings.Builder
	for _, comment := range regexp.MustCompile(`# (\{.*\})\n`).FindAllStringSubmatch(commands[2], -1) {
		want.WriteString(comment[1] + "\n")
	}
	if err != nil || !slices.Equal(strings.Fields(strings.ReplaceAll(string(out), "}}", "}}\n")), strings.Fields(want.String())) { // curl ends no line
		t.Errorf("%v; the commands printed\n%s\nwant\n%s", err, out, &want)
	}
}

// awaitJoins returns a command that waits until servers have logged so many times that they have joined.
func awaitJoins(count int) string {
	return fmt.Sprintf("touch ../log; until (($(grep -c 'INFO joined' ../log) >= %d)); do sleep 0.1; done\n", count)
}
