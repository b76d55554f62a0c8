//go:build darwin || linux

package admin

import "syscall"

// diskSpace returns the free and total bytes of a directory's disk.
func diskSpace(directory string) (free, all uint64, known bool) {
	var s syscall.Statfs_t
	if directory == "" || syscall.Statfs(directory, &s) != nil || s.Blocks == 0 { // ramfs reports no size.
		return 0, 0, false
	}
	return s.Bavail * uint64(s.Bsize), s.Blocks * uint64(s.Bsize), true
}
