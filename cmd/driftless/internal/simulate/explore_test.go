package simulate

import (
	"encoding/json"
	"errors"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
	"github.com/driftless-raft/driftless/internal/harness/slow"
)

// buildWithVoteBug builds the command with a core that looks at no log when it votes, and
// returns the program.
func buildWithVoteBug(t *testing.T) string {
	t.Helper()
	if testing.Short() {
		t.Skip("building takes a while: go test without -short")
	}
	root, err := filepath.Abs("../../../..")
	if err != nil {
		t.Fatal(err)
	}
	folder := t.TempDir()
	files := clitest.Mutated(t, root, folder, "raft/election.go", `return m\.LogTerm > (\w+) \|\| .*`, "return m.Term > $1")
	program := filepath.Join(folder, "driftless")
	if output, err := exec.Command("go", "build", "-overlay", clitest.OverlayOf(t, folder, files), "-o", program, "../..").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	return program
}

func TestABrokenRuleExitsWithOneAndPrintsThePath(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	program := buildWithVoteBug(t)
	var failed *exec.ExitError
	out, err := exec.Command(program, "explore", "--json").Output()
	if !errors.As(err, &failed) || failed.ExitCode() != cli.ExitFailed {
		t.Fatalf("%v, want exit code %d", err, cli.ExitFailed)
	}
	var r exploreResult
	if err := json.Unmarshal(out, &r); err != nil {
		t.Fatalf("%v in %q", err, out)
	}
	if r.Violations != 1 || r.Rule != "leader-completeness" || len(r.Path) != 14 || r.What == "" || r.Complete {
		t.Errorf("%+v", r)
	}
	text, err := exec.Command(program, "explore", "--strategy", "swarm").Output()
	if !errors.As(err, &failed) || failed.ExitCode() != cli.ExitFailed || !strings.Contains(string(text), "is BROKEN") || !strings.Contains(string(text), "\n   1  server ") {
		t.Errorf("%v\n%s", err, text)
	}
}
