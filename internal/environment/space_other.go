//go:build !darwin && !linux && !windows

package environment

// DiskSpace reports that the free space and the size of a disk are unknown on this system.
func DiskSpace(string) (free, size uint64, known bool) { return 0, 0, false }
