package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/driftless-raft/driftless/internal/backups"
)

// createTemporary creates a file beside a name, for [publish]. Its errors name the directory, which the user has chosen.
func createTemporary(name string) (*os.File, error) {
	directory := filepath.Dir(name)
	file, err := os.CreateTemp(directory, filepath.Base(name)+".part-*")
	switch failed, is := errors.AsType[*os.PathError](err); {
	case errors.Is(err, os.ErrNotExist): // it is not created: a volume may be missing there
		return nil, fmt.Errorf("the directory %s does not exist: create it first", directory)
	case is:
		return nil, fmt.Errorf("no file can be created in %s: %w", directory, failed.Err)
	}
	return file, err
}

// publish gives a temporary file its name, and returns when both are durable. If something has failed before, it
// removes the file instead.
func publish(file *os.File, name string, failed error) error {
	return publishBy(os.Rename, file, name, failed)
}

// renameToNew is [os.Rename], but keeps a file that has the name, even if another process has just written it.
func renameToNew(from, to string) error {
	if os.Link(from, to) == nil {
		return os.Remove(from)
	}
	if exists(to) {
		return fmt.Errorf("%s exists already: name a new file", to)
	}
	return os.Rename(from, to) // the file system has no links
}

func publishBy(rename func(from, to string) error, file *os.File, name string, failed error) error {
	err := errors.Join(failed, file.Sync(), file.Close())
	if err == nil {
		err = rename(file.Name(), name)
	}
	if err != nil {
		return errors.Join(err, os.Remove(file.Name()))
	}
	if err := backups.SyncFolder(filepath.Dir(name)); err != nil {
		return fmt.Errorf("%s was written, but a power failure may undo that: %w", name, err)
	}
	return nil
}

// createFile durably writes a new file that only its owner can read. It fails if the name exists.
func createFile(name string, text []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	return publish(file, name, err)
}

// exists reports whether a name is in use, or may be: an error other than its absence counts as yes.
func exists(name string) bool {
	_, err := os.Lstat(name)
	return !errors.Is(err, os.ErrNotExist)
}
