package resultfile_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/internal/harness/resultfile"
)

const recorded = "../../../contract/results/boards.txt"

// changed returns the recorded results with one piece of their text replaced.
func changed(t *testing.T, before, after string) contract.Results {
	t.Helper()
	r, err := resultfile.Read(recorded)
	if err == nil {
		r, err = contract.ParseResults(strings.Replace(r.String(), before, after, 1))
	}
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestAScenarioThatWasNeverRunIsNoticed(t *testing.T) {
	file := filepath.Join(t.TempDir(), "results.txt")
	if err := resultfile.Compare(changed(t, "elects one leader | holds\n", ""), file, true); err != nil {
		t.Fatal(err)
	}
	const want = "not from a run of today's scenarios"
	if _, err := resultfile.Read(file); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestAnotherOutcomeOrVersionMakesAFileStale(t *testing.T) {
	for before, wantStale := range map[string]bool{"| holds": true, "| n/a": true, "| core": true, "| absent": false} {
		if err := resultfile.Compare(changed(t, before, "| other"), recorded, false); (err != nil) != wantStale {
			t.Errorf("with %q changed: got %v, want an error: %t", before, err, wantStale)
		}
	}
}
