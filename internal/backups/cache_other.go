//go:build !linux

package backups

import "os"

// dropCache does nothing here, so a file may be read back from memory.
func dropCache(*os.File) {}
