package service

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/driftless-raft/driftless/storage/wal"
)

// customMachineMarker is an empty file in the directory of a server that runs a custom machine. A log does not say which
// machine its commands are for, and the wrong one would ignore them, and then drop them with its first snapshot.
const customMachineMarker = "program-machine"

// checkStoreDirectory returns an error if a directory belongs to a custom machine.
func checkStoreDirectory(directory string) error {
	if _, err := os.Stat(filepath.Join(directory, customMachineMarker)); err == nil {
		return fmt.Errorf("service: %s holds the data of a program's own state machine, not of the key-value store: only a server of that program can use it", directory)
	}
	return nil // the server reports a directory that can't be read
}

// markCustomMachineDirectory marks a directory as that of a custom machine, unless it has another log.
func markCustomMachineDirectory(directory string) error {
	files, err := os.ReadDir(directory)
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("service: %w", err)
	case slices.ContainsFunc(files, func(f fs.DirEntry) bool { return f.Name() == customMachineMarker }):
		return nil
	case slices.ContainsFunc(files, func(f fs.DirEntry) bool { _, is := wal.ParseFile(f.Name()); return is }):
		return fmt.Errorf("service: %s holds a log that was not written with Config.Machine: choose another directory", directory)
	}
	if err = os.MkdirAll(directory, 0o750); err == nil {
		// The log syncs the directory before it holds anything, and so the marker.
		err = os.WriteFile(filepath.Join(directory, customMachineMarker), nil, 0o600)
	}
	if err != nil {
		return fmt.Errorf("service: %w", err)
	}
	return nil
}
