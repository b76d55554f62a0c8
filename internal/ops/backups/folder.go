package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/userfile"
)

// A folder is a destination in the file system. It is never created, because a missing folder may be a share that is not
// mounted, and the backups would then stay on the disk whose loss they are meant to survive.
type folder struct {
	files     environment.FileSystem
	directory string
}

// Folder returns a destination in a file system.
func Folder(files environment.FileSystem, directory string) Destination {
	return folder{files, directory}
}

func (f folder) String() string { return f.directory }

func (f folder) path(name string) string { return filepath.Join(f.directory, name) }

func (f folder) list(_ context.Context, prefix string) ([]string, error) {
	entries, err := f.files.ReadDir(f.directory)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: mount or create that directory", err)
	}
	var names []string
	for _, entry := range entries {
		if entry.Type().IsRegular() && strings.HasPrefix(entry.Name(), prefix) {
			names = append(names, entry.Name())
		}
	}
	return names, err
}

func (f folder) write(_ context.Context, name string, from io.Reader) error {
	to, err := f.files.OpenFile(f.path(name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if _, err = io.Copy(to, from); err == nil {
		err = to.Sync()
	}
	_ = to.DropCache() // The verification should read the disk rather than the cache, but works either way.
	return errors.Join(err, to.Close())
}

func (f folder) read(_ context.Context, name string) (io.ReadCloser, error) {
	return environment.Open(f.files, f.path(name))
}

func (f folder) rename(_ context.Context, from, to string) error {
	return f.renameDurably(f.path(from), f.path(to), userfile.SyncFolder)
}

func (folder) renamesByCopy() bool { return false }

// renameDurably renames a file and syncs its folder. If the sync fails, it undoes the rename, because the schedule
// would count the file as a backup although a power failure could still lose its name.
func (f folder) renameDurably(from, to string, syncFolder func(environment.FileSystem, string) error) error {
	if err := f.files.Rename(from, to); err != nil {
		return err
	}
	if err := syncFolder(f.files, filepath.Dir(to)); err != nil {
		return errors.Join(err, f.files.Rename(to, from))
	}
	return nil
}

func (f folder) remove(_ context.Context, name string) error {
	if err := f.files.Remove(f.path(name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
