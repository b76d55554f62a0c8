package datadir

import (
	"errors"
	"os"
)

// Settle makes sure that later reads of a file return what is on the disk. An earlier process may have died before its
// sync, or the sync may have failed, and then the page cache holds data that is not durable. The directory must be open.
func (d *Directory) Settle(name string) error {
	file, err := d.root.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.DropCache(), file.Close())
}
