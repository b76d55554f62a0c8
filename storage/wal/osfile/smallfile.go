package osfile

import (
	"errors"
	"os"

	"github.com/driftless-raft/driftless/internal/environment"
)

// WriteFile writes a small file beside those of the log, as a whole or not at all, and returns when it is
// durable. Its name must not be one of a [wal.File].
func (d *Directory) WriteFile(name string, content []byte) error {
	replace := func() error { return environment.ReplaceFile(d.root, name, content) }
	if err := retryWhileHeld(fileRetryTimeout, replace); err != nil {
		return err
	}
	return d.root.Sync()
}

// Overwrite replaces a part of a file that [Directory.WriteFile] has made, and returns when that is durable. It
// succeeds on a full disk, unless the file system always copies on write. A crash may leave the part damaged.
func (d *Directory) Overwrite(name string, content []byte, offset int64) error {
	file, err := d.root.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(content, offset)
	return errors.Join(err, file.SyncData(), file.Close())
}
