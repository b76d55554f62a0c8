package environment

import (
	"cmp"
	"syscall"
)

// blockBytes returns the unit of a file system's counts. On Linux, Bsize is only the preferred size of a transfer, which
// can be much larger, as in the shared folders of Docker Desktop.
func blockBytes(s *syscall.Statfs_t) uint64 { return uint64(cmp.Or(s.Frsize, s.Bsize)) }
