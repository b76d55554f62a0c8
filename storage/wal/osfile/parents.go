package osfile

import (
	"errors"
	"path/filepath"
	"syscall"
)

// syncParents makes the name of a new store's directory durable, and the names of all directories above it: this process
// or another may have made them a moment ago.
func syncParents(path string) error {
	files, err := list(path)
	if err != nil || len(files) > 0 {
		return err
	}
	if path, err = filepath.Abs(path); err != nil {
		return err
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	for parent := filepath.Dir(path); parent != path; path, parent = parent, filepath.Dir(parent) {
		handle, err := openDirectory(parent)
		if err != nil {
			continue // the store's user need not have the right to read it
		}
		// Other errors come from file systems that sync no directories, such as the read-only root of a container.
		if err := errors.Join(handle.Sync(), handle.Close()); errors.Is(err, syscall.EIO) {
			return err
		}
	}
	return nil
}
