package environment

import (
	"os"
	"syscall"
)

// openDirectory opens a directory for writing, since Windows syncs nothing else. Only with
// this flag does it open a directory at all.
func openDirectory(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_RDWR|syscall.FILE_FLAG_BACKUP_SEMANTICS, 0)
}
