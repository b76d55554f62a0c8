package environment

import (
	"os"
	"syscall"
)

// openDirectory opens a directory for writing, since Windows syncs only writable handles. Windows needs
// FILE_FLAG_BACKUP_SEMANTICS to open a directory at all.
func openDirectory(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_RDWR|syscall.FILE_FLAG_BACKUP_SEMANTICS, 0)
}
