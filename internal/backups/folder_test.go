package backups

import (
	"errors"
	"os"
	"slices"
	"testing"
)

func TestABackupKeepsItsUnverifiedNameIfItsFolderCantBeSynced(t *testing.T) {
	to, failure := folder(t.TempDir()), errors.New("input/output error")
	if err := os.WriteFile(to.path("old"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	err := renameDurably(to.path("old"), to.path("new"), func(string) error { return failure })
	if names := namesAt(t, to); !errors.Is(err, failure) || !slices.Equal(names, []string{"old"}) {
		t.Errorf("%v, and there are %q", err, names)
	}
}
