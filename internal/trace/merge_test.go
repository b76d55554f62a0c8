package trace

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// journalsIn puts journals into files, and returns their names.
func journalsIn(t *testing.T, journals ...*bytes.Buffer) []string {
	t.Helper()
	directory := t.TempDir()
	var names []string
	for i, journal := range journals {
		name := filepath.Join(directory, string(rune('a'+i)))
		if err := os.WriteFile(name, journal.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
		names = append(names, name)
	}
	return names
}

func TestAServerThatContinuesInAnotherFileHasNotStartedAgain(t *testing.T) {
	r, first := journalOf(t, 200, 0)
	if err := r.journal.Close(); err != nil {
		t.Fatal(err)
	}
	var second bytes.Buffer
	r.journal = NewJournal(&second, "test")
	r.journal.Continue(r.driver.Node())
	r.run(200)
	if err := r.journal.Close(); err != nil {
		t.Fatal(err)
	}
	var told []EventKind
	inputs, err := Merge(journalsIn(t, first, &second), func(e *Event) {
		if e.Kind == Start || e.Kind == Crash {
			told = append(told, e.Kind)
		}
	})
	if err != nil || inputs != uint64(r.steps) || !slices.Equal(told, []EventKind{Start}) {
		t.Errorf("of %d inputs %d were replayed, with %v (%v)", r.steps, inputs, told, err)
	}
}

func TestWhatAJournalDoesNotTellIsNotSaidToBeNothing(t *testing.T) {
	r, _ := journalOf(t, 200, 0)
	state := StateOf(r.driver.Node())
	if said := state.String(); state.Last == 0 || strings.Contains(said, "term 0") || strings.Contains(said, "applied") {
		t.Errorf("it says %q", said)
	}
}
