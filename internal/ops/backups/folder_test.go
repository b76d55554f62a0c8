package backups

import (
	"errors"
	"os"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/internal/environment"
)

func folderAt(directory string) folder { return folder{environment.SystemFiles{}, directory} }

func TestABackupKeepsItsUnverifiedNameIfItsFolderCantBeSynced(t *testing.T) {
	to, failure := folderAt(t.TempDir()), errors.New("input/output error")
	if err := os.WriteFile(to.path("old"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	err := to.renameDurably(to.path("old"), to.path("new"), func(environment.FileSystem, string) error { return failure })
	if names := namesAt(t, to); !errors.Is(err, failure) || !slices.Equal(names, []string{"old"}) {
		t.Errorf("%v, and there are %q", err, names)
	}
}
