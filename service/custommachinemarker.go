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

// programMarker is an empty file in the directory of a server that runs a program's machine. A log does not say which
// machine its commands are for, and the wrong one would ignore them, and then drop them with its first snapshot.
const programMarker = "program-machine"

// checkStoreDirectory returns an error if a directory belongs to a program's machine.
func checkStoreDirectory(directory string) error {
	if _, err := os.Stat(filepath.Join(directory, programMarker)); err == nil {
		return fmt.Errorf("service: %s holds the data of a program's own state machine, not of the key-value store: only a server of that program can use it", directory)
	}
	return nil // the server reports a directory that can't be read
}

// markProgramDirectory marks a directory as that of a program's machine, unless it has another log.
func markProgramDirectory(directory string) error {
	files, err := os.ReadDir(directory)
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("service: %w", err)
	case slices.ContainsFunc(files, func(f fs.DirEntry) bool { return f.Name() == programMarker }):
		return nil
	case slices.ContainsFunc(files, func(f fs.DirEntry) bool { _, is := wal.ParseFile(f.Name()); return is }):
		return fmt.Errorf("service: %s holds a log that was not written with Config.Machine: choose another directory", directory)
	}
	if err = os.MkdirAll(directory, 0o750); err == nil {
		// The log syncs the directory before it holds anything, and so the marker.
		err = os.WriteFile(filepath.Join(directory, programMarker), nil, 0o600)
	}
	if err != nil {
		return fmt.Errorf("service: %w", err)
	}
	return nil
}

// replaceFile writes a file as a whole or not at all. It does not sync the directory.
func replaceFile(directory, name string, content []byte) error {
	name = filepath.Join(directory, name)
	file, err := os.OpenFile(name+".part", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o640)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	if err = errors.Join(err, file.Sync(), file.Close()); err == nil {
		err = os.Rename(file.Name(), name)
	}
	if err != nil {
		return errors.Join(err, os.Remove(file.Name()))
	}
	return nil
}
