// Package journaltest writes the journals of a test's servers to temporary files.
package journaltest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
)

// Files returns a function that creates a server's journal, and one that closes all journals and
// returns the names of their files.
func Files(t *testing.T) (create func(raft.ID) *trace.Journal, finish func() []string) {
	t.Helper()
	directory := t.TempDir()
	var files []*os.File
	var journals []*trace.Journal
	create = func(id raft.ID) *trace.Journal {
		file, err := os.Create(filepath.Join(directory, fmt.Sprint(id)))
		if err != nil {
			t.Fatal(err)
		}
		files, journals = append(files, file), append(journals, trace.NewJournal(file, "test"))
		return journals[len(journals)-1]
	}
	return create, func() (names []string) {
		for i, file := range files {
			if err := errors.Join(journals[i].Close(), file.Close()); err != nil {
				t.Fatal(err)
			}
			names = append(names, file.Name())
		}
		return names
	}
}
