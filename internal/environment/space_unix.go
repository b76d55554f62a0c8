//go:build darwin || linux

package environment

import "syscall"

// DiskSpace returns how many bytes can still be written to a directory's disk and the disk's size, or false if they are
// not known.
func DiskSpace(directory string) (free, size uint64, known bool) {
	var s syscall.Statfs_t
	if syscall.Statfs(directory, &s) != nil {
		return 0, 0, false
	}
	return spaceOf(&s)
}

func spaceOf(s *syscall.Statfs_t) (free, size uint64, known bool) {
	return s.Bavail * blockBytes(s), s.Blocks * blockBytes(s), s.Blocks != 0 // ramfs and many FUSE mounts report no size.
}
