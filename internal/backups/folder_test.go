package backups

import (
	"errors"
	"os"
	"path/filepath"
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

func TestTheNamesOfNewFoldersAreSynced(t *testing.T) {
	top, failure := t.TempDir(), errors.New("input/output error")
	path := filepath.Join(top, "a", "b")
	if err := makeFolder(path, 0o700, func(string) error { return failure }); !errors.Is(err, failure) {
		t.Errorf("a failed sync returns %v", err)
	}
	var synced []string
	for range 2 {
		if err := makeFolder(path, 0o700, func(path string) error { synced = append(synced, path); return nil }); err != nil {
			t.Fatal(err)
		}
	}
	if !slices.Equal(synced, []string{top, filepath.Dir(path)}) {
		t.Errorf("%q are synced", synced)
	}
}
