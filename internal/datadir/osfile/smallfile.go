package osfile

import (
	"errors"
	"os"

	"github.com/driftless-raft/driftless/internal/environment"
)

// WriteFile atomically creates or replaces a small file in the directory, and blocks until the file is durable. The
// name must not be one that the log uses: see [wal.ParseFile].
func (d *Directory) WriteFile(name string, content []byte) error {
	replace := func() error { return environment.ReplaceFile(d.root, name, content) }
	if err := retryWhileHeld(fileRetryTimeout, replace); err != nil {
		return err
	}
	return d.root.Sync()
}

// Overwrite writes content at a byte offset in a file that [Directory.WriteFile] has created, and blocks until the data
// is durable. Overwriting existing bytes succeeds even on a full disk, unless the file system always copies on write.
// The write is not atomic, so a crash may leave those bytes corrupt.
func (d *Directory) Overwrite(name string, content []byte, offset int64) error {
	file, err := d.root.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(content, offset)
	return errors.Join(err, file.SyncData(), file.Close())
}
