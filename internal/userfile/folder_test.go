package userfile

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/driftless-raft/driftless/internal/environment"
)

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
		err := syncWithParents(environment.SystemFiles{}, path, func(synced string) error {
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
