package osfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"github.com/driftless-raft/driftless/internal/environment"
)

// lockFile is locked as well as its directory, since network file systems pass only the locks of files on to other
// machines. It is never removed: a second process could then lock a new file of that name.
const lockFile = "lock"

// A LockedError reports that a directory could not be locked, normally because another process is using it.
type LockedError struct {
	// Path is the path of the directory.
	Path string
	// Err is the error from the attempt to take the lock.
	Err error
}

// Error names the directory, and explains how to resolve the conflict.
func (e *LockedError) Error() string {
	return fmt.Sprintf("osfile: %s is in use by another process: %v; stop that one, or choose another directory", e.Path, e.Err)
}

// Unwrap returns Err.
func (e *LockedError) Unwrap() error { return e.Err }

// locks are the open files that keep other processes out of a directory.
type locks []environment.File

// lockDirectory takes the locks of a directory. Unless it is for writing, it creates nothing.
func lockDirectory(files environment.FileSystem, path string, writing bool) (locks, error) {
	var held locks
	if runtime.GOOS != "windows" { // The directory's own lock needs no file, so it also works on a full disk.
		directory, err := environment.Open(files, path)
		if err != nil {
			return nil, fmt.Errorf("osfile: opening the directory of a store: %w", err)
		}
		held = append(held, directory)
		if err := directory.Lock(); err != nil {
			return nil, errors.Join(&LockedError{path, err}, held.release())
		}
	}
	flags := os.O_RDONLY
	if writing {
		flags = os.O_RDWR | os.O_CREATE
	}
	file, err := files.OpenFile(filepath.Join(path, lockFile), flags, 0o600)
	switch {
	case !writing && errors.Is(err, fs.ErrNotExist):
		return held, nil
	case outOfSpace(err) && len(held) > 0: // A server must be able to start on a full disk, to compact its log.
		return held, nil
	case err != nil:
		return nil, errors.Join(fmt.Errorf("osfile: opening the directory of a store: %w", err), held.release())
	}
	held = append(held, file)
	if err := file.LockAcrossMachines(writing); err != nil {
		return nil, errors.Join(&LockedError{path, err}, held.release())
	}
	return held, nil
}

func (l locks) release() (err error) {
	for _, file := range l {
		err = errors.Join(err, file.Release())
	}
	return err
}
