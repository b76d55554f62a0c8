//go:build darwin || linux

package environment

import "syscall"

// freeBytes is how much can still be written to a directory's disk, or false if that is not
// known.
func freeBytes(directory string) (uint64, bool) {
	var s syscall.Statfs_t
	if syscall.Statfs(directory, &s) != nil || s.Blocks == 0 { // ramfs and many FUSE mounts report no size.
		return 0, false
	}
	return s.Bavail * uint64(s.Bsize), true
}
