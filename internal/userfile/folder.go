package userfile

import (
	"errors"
	"io/fs"
	"path/filepath"
	"runtime"
	"syscall"

	"github.com/driftless-raft/driftless/internal/environment"
)

// SyncFolder makes the entries of a directory durable. It also syncs all parent directories, because the user or
// another process may have just created one of them. It is not an error if the system does not support or permit the
// sync.
func SyncFolder(files environment.FileSystem, path string) error {
	return syncWithParents(files, path, func(path string) error { return syncNames(files, path) })
}

func syncWithParents(files environment.FileSystem, path string, sync func(string) error) error {
	if err := sync(path); err != nil {
		return err
	}
	// The system resolves "..", so after a symbolic link this loop visits the parents of the link's target.
	for below, _ := files.Stat(path); ; {
		path += string(filepath.Separator) + ".."
		above, err := files.Stat(path)
		if err != nil || files.SameFile(above, below) {
			return nil //nolint:nilerr // the user need not have the right to enter it
		}
		// Other errors come from file systems that sync no directories, such as the read-only root of a container.
		if err := sync(path); errors.Is(err, syscall.EIO) {
			return err
		}
		below = above
	}
}

func syncNames(files environment.FileSystem, path string) error {
	directory, err := files.OpenDirectory(path)
	if err == nil {
		err = directory.Sync()
		_ = directory.Close() // nothing was written
	}
	if runtime.GOOS == "windows" || errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) || errors.Is(err, fs.ErrPermission) {
		return nil
	}
	return err
}
