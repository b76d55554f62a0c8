package access

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/environment"
)

// An empty set of rules would lock out every application.
func TestAFileThatDisappearsIsAnErrorAndNotAnEmptySetOfRules(t *testing.T) {
	path := filepath.Join(t.TempDir(), "access.txt")
	save(t, path, "shop read shop/")
	file, _, err := Open(environment.SystemFiles{}, path)
	if err := errors.Join(err, os.Remove(path)); err != nil {
		t.Fatal(err)
	}
	_, want := os.ReadFile(path)
	if !errors.Is(want, fs.ErrNotExist) {
		t.Fatalf("got %v, want a missing file", want)
	}
	_, _, _ = file.Poll() // A change counts when it is seen again.
	if _, rules, err := file.Poll(); rules != nil || fmt.Sprint(err) != want.Error() {
		t.Errorf("got %v and %v, want no rules and %v", rules, err, want)
	}
}

func TestRulesComeOnlyFromARegularFile(t *testing.T) {
	const want = "is not a regular file"
	if _, _, err := Open(environment.SystemFiles{}, t.TempDir()); !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
