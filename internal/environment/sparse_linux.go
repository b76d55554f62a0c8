package environment

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// dataEnd is where the last data of a file ends, by its file system: what was reserved and not written counts as a hole
// once the file is synced and out of the page cache.
func dataEnd(file *os.File, size uint64) uint64 {
	for end := int64(0); ; {
		data, err := file.Seek(end, unix.SEEK_DATA)
		if errors.Is(err, unix.ENXIO) {
			return uint64(end)
		}
		if err == nil {
			end, err = file.Seek(data, unix.SEEK_HOLE)
		}
		if err != nil {
			return size // this file system does not know
		}
	}
}
