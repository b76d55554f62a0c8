package backups

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
)

// A folder is a destination in the file system. The first backup creates it.
type folder string

func (f folder) path(name string) string { return filepath.Join(string(f), name) }

func (f folder) list(_ context.Context, prefix string) ([]string, error) {
	entries, err := os.ReadDir(string(f))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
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
	if err := os.MkdirAll(string(f), 0o750); err != nil { // rename makes it durable
		return err
	}
	to, err := os.OpenFile(f.path(name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if _, err = io.Copy(to, from); err == nil {
		err = to.Sync()
	}
	dropCache(to)
	return errors.Join(err, to.Close())
}

func (f folder) read(_ context.Context, name string) (io.ReadCloser, error) {
	return os.Open(f.path(name))
}

func (f folder) rename(_ context.Context, from, to string) error {
	return renameDurably(f.path(from), f.path(to), SyncFolder)
}

func (folder) renamesByCopy() bool { return false }

// renameDurably takes the new name back if a power failure could: the schedule would count it as a backup.
func renameDurably(from, to string, syncFolder func(string) error) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	if err := syncFolder(filepath.Dir(to)); err != nil {
		return errors.Join(err, os.Rename(to, from))
	}
	return nil
}

// SyncFolder makes the names in a folder durable, and those of the folders that lead to it: the user or another process may
// have just made one. It is no error if the system does not offer or permit that.
func SyncFolder(path string) error { return syncWithParents(path, syncNames) }

func syncWithParents(path string, sync func(string) error) error {
	if err := sync(path); err != nil {
		return err
	}
	// The system resolves "..", so these are the parents of where a link leads.
	for below, _ := os.Stat(path); ; {
		path += string(filepath.Separator) + ".."
		above, err := os.Stat(path)
		if err != nil || os.SameFile(above, below) {
			return nil //nolint:nilerr // the user need not have the right to enter it
		}
		// Other errors come from file systems that sync no directories, such as the read-only root of a container.
		if err := sync(path); errors.Is(err, syscall.EIO) {
			return err
		}
		below = above
	}
}

func syncNames(path string) error {
	directory, err := os.Open(path)
	if err == nil {
		err = directory.Sync()
		_ = directory.Close() // nothing was written
	}
	if runtime.GOOS == "windows" || errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) || errors.Is(err, fs.ErrPermission) {
		return nil
	}
	return err
}

func (f folder) remove(_ context.Context, name string) error {
	if err := os.Remove(f.path(name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
