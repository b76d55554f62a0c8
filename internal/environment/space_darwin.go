package environment

import "syscall"

// blockBytes returns the unit of a file system's counts.
func blockBytes(s *syscall.Statfs_t) uint64 { return uint64(s.Bsize) }
