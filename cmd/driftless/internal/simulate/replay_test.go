package simulate

import (
	"encoding/json"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/clitest"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/userfile"
)

// What is done about a failure, with the bug of the
// dissertation's figure 3.7: a leader that counts copies of an earlier term's entry.
func TestTheFigure8BugShrinksTo30StepsAndIsExplainedAndSaved(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	if testing.Short() {
		t.Skip("it builds the program with another core; run without -short")
	}
	root, failure := filepath.Abs("../../../..")
	if failure != nil {
		t.Fatal(failure)
	}
	directory := t.TempDir()
	overlay := figure8(t, root, directory, nil)
	program := filepath.Join(directory, "driftless")
	if out, code := clitest.RunProgram(t, root, "go", "build", "-overlay", overlay, "-o", program, "./cmd/driftless"); code != 0 {
		t.Fatalf("%s", out)
	}
	const untilDone = "--shrink-time=10m" // On a busy machine, the default would end each command's shrinking elsewhere.
	out, code := clitest.RunProgram(t, directory, program, "sim", "--seeds", "1-3", "--json", "--out", "out", untilDone)
	var r struct {
		Seed        uint64   `json:"seed"`
		ShrunkSteps int      `json:"shrunk_steps"`
		Story       string   `json:"story"`
		Files       []string `json:"files"`
	}
	if failure := json.Unmarshal(out, &r); failure != nil || code != cli.ExitFailed || len(r.Files) != 3 {
		t.Fatalf("exit code %d, %v, %s", code, failure, out)
	}
	if r.ShrunkSteps > 30 || !strings.Contains(r.Story, "commits up to entry") || !strings.Contains(r.Story, "An entry of an earlier term") {
		t.Errorf("%d steps:\n%s", r.ShrunkSteps, r.Story)
	}
	for _, what := range [][]string{{"--seed", "1-3"}, {r.Files[0]}, {r.Files[1]}} {
		out, code := clitest.RunProgram(t, directory, program, append([]string{"explain", "--json", untilDone}, what...)...)
		var e ExplainResult
		if failure := json.Unmarshal(out, &e); failure != nil || code != cli.ExitFailed || e.Rule != "own-term-commit" || e.Steps != r.ShrunkSteps || len(e.Missing) > 0 {
			t.Errorf("explain %v: exit code %d, %v, %s", what, code, failure, out)
		}
	}
	for _, tape := range r.Files[:2] {
		if out, code := clitest.RunProgram(t, directory, program, "replay", tape); code != cli.ExitFailed || !strings.Contains(string(out), "as recorded") || !strings.Contains(string(out), "own-term-commit") {
			t.Errorf("%s: exit code %d, %s", tape, code, out)
		}
	}
	kept := map[string]string{filepath.Join(root, "sim/kept/kept_test.go"): filepath.Join(directory, r.Files[2])}
	if out, code := regression(t, root, directory, figure8(t, root, directory, kept)); code != cli.ExitFailed || !strings.Contains(out, "own-term-commit") {
		t.Errorf("with the bug the regression test ends with code %d: %s", code, out)
	}
	if out, code := regression(t, root, directory, clitest.OverlayOf(t, directory, kept)); code != cli.ExitOK {
		t.Errorf("without the bug the regression test ends with code %d: %s", code, out)
	}
}

// regression builds and runs the test that an overlay puts into sim/kept.
func regression(t *testing.T, root, directory, overlay string) (out string, code int) {
	t.Helper()
	program := filepath.Join(directory, "kept.test")
	if out, code := clitest.RunProgram(t, root, "go", "test", "-c", "-vet=off", "-overlay", overlay, "-o", program, "./sim/kept"); code != 0 {
		t.Fatalf("the regression test does not compile: %s", out)
	}
	told, code := clitest.RunProgram(t, directory, program)
	return string(told), code
}

// figure8 writes an overlay with the bug and other files, and returns its name.
func figure8(t *testing.T, root, directory string, more map[string]string) string {
	t.Helper()
	files := clitest.Mutated(t, root, directory, "raft/commit.go", `!(\w+) \|\| (\w+) != (\w+\.\w+)`, "!$1 || $2 > $3")
	maps.Copy(files, more)
	return clitest.OverlayOf(t, directory, files)
}

func TestAReplayDoesNotOverwriteItsRecording(t *testing.T) {
	name := filepath.Join(t.TempDir(), "only.tape")
	if err := userfile.Create(name, nil); err != nil {
		t.Fatal(err)
	}
	if (&ReplayCommand{Files: []string{name}, Trace: name}).Validate() == nil {
		t.Error("the recording is accepted as the trace")
	}
}
