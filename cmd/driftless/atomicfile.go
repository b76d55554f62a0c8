package main

import (
	"errors"
	"os"
	"path/filepath"
)

// publish gives a temporary file its name, and returns when both are durable. If something has failed before, it
// removes the file instead.
func publish(file *os.File, name string, failed error) error {
	err := errors.Join(failed, file.Sync(), file.Close())
	if err == nil {
		err = os.Rename(file.Name(), name)
	}
	if err != nil {
		return errors.Join(err, os.Remove(file.Name()))
	}
	if directory, err := os.Open(filepath.Dir(name)); err == nil {
		_ = directory.Sync() // not every file system can, nor Windows
		_ = directory.Close()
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
