package osfile

import (
	"errors"
	"os"
)

// WriteFile writes a small file beside those of the log, as a whole or not at all, and returns when it is
// durable. Its name must not be one of a [wal.File].
func (d *Directory) WriteFile(name string, content []byte) error {
	if err := retryWhileHeld(fileRetryTimeout, func() error { return d.replace(name, content) }); err != nil {
		return err
	}
	return d.handle.Sync()
}

// replace writes a new file, and gives it the name.
func (d *Directory) replace(name string, content []byte) error {
	part := name + ".part"
	file, err := d.root.OpenFile(part, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o640)
	if err != nil {
		return err
	}
	if len(content) > 0 {
		err = allocate(file, int64(len(content))) // so that Overwrite needs no space on btrfs either
	}
	if err == nil {
		_, err = file.Write(content)
	}
	if err = errors.Join(err, file.Sync(), file.Close()); err == nil {
		err = d.root.Rename(part, name)
	}
	if err != nil {
		return errors.Join(err, d.root.Remove(part))
	}
	return nil
}

// Overwrite replaces a part of a file that [Directory.WriteFile] has made, and returns when that is durable. It
// succeeds on a full disk, unless the file system always copies on write. A crash may leave the part damaged.
func (d *Directory) Overwrite(name string, content []byte, offset int64) error {
	file, err := d.root.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(content, offset)
	return errors.Join(err, syncData(file), file.Close())
}
