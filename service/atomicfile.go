package service

import (
	"errors"
	"os"
	"path/filepath"
)

// writeFileAtomically writes a file as a whole or not at all. It syncs the directory where the system can.
func writeFileAtomically(directory, name string, content []byte) error {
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
	if handle, err := os.Open(directory); err == nil {
		_, _ = handle.Sync(), handle.Close() // a disk that fails also fails the log
	}
	return nil
}
