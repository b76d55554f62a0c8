package environment

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// dataEnd returns the offset at which a file's last data ends, according to the file system. Space that was reserved
// but never written counts as a hole once the file is synced and out of the page cache.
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
			return size // This file system can't report holes.
		}
	}
}
