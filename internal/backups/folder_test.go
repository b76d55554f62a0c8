package backups

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"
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

func TestAFolderIsSyncedWithItsParentsThoughTheyExisted(t *testing.T) {
	top := t.TempDir()
	path := filepath.Join(top, "a", "b")
	if err := os.MkdirAll(path, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		at            string
		failure, want error
	}{
		{path, syscall.ENOSPC, syscall.ENOSPC},
		{filepath.Dir(path), syscall.EIO, syscall.EIO},
		{top, syscall.EIO, syscall.EIO},
		{top, syscall.EROFS, nil},
	} {
		err := syncWithParents(path, func(synced string) error {
			if filepath.Clean(synced) == c.at {
				return c.failure
			}
			return nil
		})
		if !errors.Is(err, c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
