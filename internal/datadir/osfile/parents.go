package osfile

import (
	"errors"
	"path/filepath"
	"syscall"

	"github.com/driftless-raft/driftless/internal/environment"
)

// syncParents makes the name of a store's directory durable, and the names of all directories above it: this process
// or another may have made, copied or moved them a moment ago.
func syncParents(files environment.FileSystem, path string) error {
	path, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	if resolved, err := files.EvalSymlinks(path); err == nil && resolved != path {
		return errors.Join(syncAbove(files, resolved), syncAbove(files, path)) // A symbolic link in the path may be new too.
	}
	return syncAbove(files, path)
}

func syncAbove(files environment.FileSystem, path string) error {
	for parent := filepath.Dir(path); parent != path; path, parent = parent, filepath.Dir(parent) {
		handle, err := files.OpenDirectory(parent)
		if err != nil {
			continue // The server's user may lack the permission to read this directory.
		}
		// Other errors come from file systems that sync no directories, such as the read-only root of a container.
		if err := errors.Join(handle.Sync(), handle.Close()); errors.Is(err, syscall.EIO) {
			return err
		}
	}
	return nil
}
