//go:build slow

package explore

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/wasi"
)

func TestWebAssemblyCountsTheSameStates(t *testing.T) {
	output, err := wasi.Test(t, "TestAllStatesOfSmallClustersAreSafe", nil)
	if passed := strings.Count(output, "    --- PASS: "); err != nil || passed != len(known) {
		t.Errorf("%d of %d known counts are the same as WebAssembly: %v\n%s", passed, len(known), err, output)
	}
}

// build compiles this package's tests with a Go overlay file, which replaces some source files.
func build(t *testing.T, overlay string) (file string) {
	t.Helper()
	if testing.Short() {
		t.Skip("building takes a while: go test without -short")
	}
	file = filepath.Join(t.TempDir(), "explore.test")
	command := exec.Command("go", "test", "-c", "-tags=slow", "-o", file, "-overlay="+overlay, ".")
	if output, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", command, err, output)
	}
	return file
}

// broken names an environment variable that is set when a test runs against a core with a seeded bug. Its value is the
// file to which the test writes its findings.
const broken = "DRIFTLESS_EXPLORE_BROKEN"

func TestEveryStrategyFindsASeededBugAndBreadthFirstByAShortestPath(t *testing.T) {
	if file := os.Getenv(broken); file != "" {
		explainBroken(t, file)
		return
	}
	checkFound(t, runBroken(t, `return m\.LogTerm > (\w+) \|\| .*`, "return m.Term > $1"))
}

func TestACandidateThatCountsPreVotesAsVotesIsFound(t *testing.T) {
	if os.Getenv(broken) == "" {
		runBroken(t, `if m\.Kind == PreVoteReply && n\.role == Candidate \{`, "if false {")
		return
	}
	got := run(t, Options{Nodes: 3, Elections: 3, Symmetry: true}).Violation
	if want := "election-safety"; got == nil || got.Rule != want {
		t.Errorf("got the violation %+v, want one of %s", got, want)
	}
}

// runBroken runs the calling test again, with a line of raft/election.go replaced. It returns the file to which that
// run may write.
func runBroken(t *testing.T, pattern, instead string) string {
	t.Helper()
	source, err := os.ReadFile("../../../raft/election.go")
	if err != nil {
		t.Fatal(err)
	}
	rule := regexp.MustCompile(pattern)
	if !rule.Match(source) {
		t.Fatalf("raft/election.go does not say %q any more: break another line of it", rule)
	}
	folder := t.TempDir()
	write := func(name, text string) string {
		file := filepath.Join(folder, name)
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		return file
	}
	original, err := filepath.Abs("../../../raft/election.go")
	if err != nil {
		t.Fatal(err)
	}
	replacement := write("election.go", rule.ReplaceAllString(string(source), instead))
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": {original: replacement}})
	if err != nil {
		t.Fatal(err)
	}
	program := build(t, write("overlay.json", string(overlay)))
	found := filepath.Join(folder, "found.json")
	command := exec.Command(program, "-test.run=^"+t.Name()+"$")
	command.Env = append(os.Environ(), broken+"="+found)
	if output, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	return found
}

// explainBroken searches for the seeded bug with every strategy, and writes the violations to a file.
func explainBroken(t *testing.T, file string) {
	t.Helper()
	found := map[string]*Violation{}
	for name, o := range map[string]Options{
		"without symmetry": {Strategy: BreadthFirst}, "bfs": {Strategy: BreadthFirst, Symmetry: true},
		"random": {Strategy: Random}, "swarm": {Strategy: Swarm}, "pct": {Strategy: Priorities}, "coverage": {Strategy: Coverage},
	} {
		o.Nodes, o.Elections, o.Proposals, o.StepsMax, o.Walks, o.Seed = 3, 2, 1, 200, 1_000_000, 1
		found[name] = run(t, o).Violation
	}
	text, err := json.Marshal(found)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, text, 0o644); err != nil {
		t.Fatal(err)
	}
}

// checkFound checks the violations that the strategies found. Every strategy must find one, and the breadth-first
// search must find a shortest path to a leader that lacks a committed entry.
func checkFound(t *testing.T, file string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var found map[string]*Violation
	if err := json.Unmarshal(text, &found); err != nil {
		t.Fatal(err)
	}
	const shortest = 14
	for strategy, v := range found {
		switch {
		case v == nil:
			t.Errorf("%s: nothing is found", strategy)
		case v.Rule != "leader-completeness" && (strategy == "bfs" || strategy == "without symmetry"):
			t.Errorf("%s: %s is broken, want leader-completeness", strategy, v.Rule)
		case len(v.Path) < shortest, len(v.Path) > shortest && strategy == "bfs", len(v.Path) > 2*shortest:
			t.Errorf("%s: %d steps, the shortest way has %d:\n%s", strategy, len(v.Path), shortest, strings.Join(v.Path, "\n"))
		}
	}
	if t.Failed() || len(found) < 6 {
		return
	}
	last := found["bfs"].Path[shortest-1]
	if !strings.Contains(last, "VoteReply of term 2: yes reaches server") {
		t.Errorf("the last step is %q", last)
	}
}
