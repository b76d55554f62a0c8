package contract_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/internal/harness/resultfile"
	"github.com/driftless-raft/driftless/raft"
)

var update = flag.Bool("update", false, "write the summary of the results into contract/README.md")

// columns are the implementations in the order of the summary.
var columns = []string{"sim-blocks", "sim-queue", "sim-log", "sim-flash", "embedded-blocks", "embedded-flash", "boards", "server", "server-processes", "kubernetes", "etcd-raft"}

// summaryRow counts the scenarios that hold for an implementation, and names the capabilities that it lacks.
func summaryRow(r contract.Results) string {
	var lacks []string
	for line := range strings.Lines(r.String()) {
		_, reason, lacking := strings.Cut(line, " | n/a: ")
		if capability, _, _ := strings.Cut(reason, ": "); lacking && !slices.Contains(lacks, capability) {
			lacks = append(lacks, capability)
		}
	}
	return fmt.Sprintf("| %s | %d | %s |\n", r.Realization, strings.Count(r.String(), " | holds\n"), strings.Join(lacks, ", "))
}

func TestTheResultsInTheDocumentationAreCurrent(t *testing.T) {
	var results []contract.Results
	summary := fmt.Sprintf("| implementation | passed, of %d | not applicable |\n|---|--:|---|\n", len(contract.Scenarios()))
	for _, name := range columns {
		r, err := resultfile.Read(filepath.Join("results", name+".txt"))
		if err != nil {
			t.Fatal(err)
		}
		results = append(results, r)
		summary += summaryRow(r)
	}
	matrix := contract.Matrix(results...)
	if strings.Contains(matrix, "FAILS") {
		t.Errorf("an implementation fails a scenario:\n%s", matrix)
	}
	path := "README.md"
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	const begin, end = "<!-- results -->\n", "<!-- /results -->"
	before, rest, found := strings.Cut(string(page), begin)
	_, after, ended := strings.Cut(rest, end)
	if !found || !ended {
		t.Fatalf("%s has no place for the results", path)
	}
	current := before + begin + summary + end + after
	switch {
	case current == string(page):
	case *update:
		if err := os.WriteFile(path, []byte(current), 0o644); err != nil {
			t.Fatal(err)
		}
	default:
		t.Errorf("%s is stale: run `go test ./contract -update`", path)
	}
}

// Some runs need boards or Kubernetes and are rarely repeated, so only this test notices that their results predate a
// change of the core.
func TestTheStoredResultsAreOfThisCore(t *testing.T) {
	for _, name := range columns {
		r, err := resultfile.Read(filepath.Join("results", name+".txt"))
		if err != nil {
			t.Fatal(err)
		}
		if want := "core " + raft.Fingerprint; name != "etcd-raft" && r.Version != want {
			t.Errorf("%s: got results of %s, want those of %s: run it with -update, as contract/README.md describes",
				name, r.Version, want)
		}
	}
}

func TestResultsAreReadAsTheyWereWritten(t *testing.T) {
	const text = "realization | x\nversion | 1\nelects one leader | holds\nmixed versions | n/a: pauses: none\n"
	r, err := contract.ParseResults(text)
	if err != nil || r.String() != text {
		t.Errorf("read and written again, the results are other ones, or %v:\n%s", err, r)
	}
	if _, err := contract.ParseResults("realization | x\nsomething else\n"); err == nil || !strings.Contains(err.Error(), "line 2") {
		t.Errorf("a line without a bar is refused by its number, not by %v", err)
	}
}

func TestAFileOfResultsIsStaleForAnyChangeButTheVersion(t *testing.T) {
	file := filepath.Join(t.TempDir(), "results.txt")
	if err := (contract.Results{Realization: "x", Version: "1"}).Compare(file, true); err != nil {
		t.Fatal(err)
	}
	for name, wantStale := range map[string]bool{"x": false, "y": true} {
		err := contract.Results{Realization: name, Version: "2"}.Compare(file, false)
		if (err != nil) != wantStale {
			t.Errorf("%s: got %v, want an error: %t", name, err, wantStale)
		}
	}
}

func TestTheMatrixGivesTheReasonOnceForWhatIsNotApplicable(t *testing.T) {
	r, err := contract.ParseResults("realization | x\nversion | 1\nelects one leader | n/a: pauses: none\n" +
		"commits what is proposed | n/a: pauses: none\n")
	if err != nil {
		t.Fatal(err)
	}
	matrix := contract.Matrix(r)
	for _, line := range []string{
		"| elects one leader | n/a (1) |\n", "| commits what is proposed | n/a (1) |\n", "| mixed versions | not run |\n",
		"\n1. x: pauses: none\n",
	} {
		if strings.Count(matrix, line) != 1 {
			t.Errorf("the matrix should hold %q once:\n%s", line, matrix)
		}
	}
}
