//go:build !darwin && !linux && !windows

package environment

// freeBytes reports that the free space is unknown on this system.
func freeBytes(string) (uint64, bool) { return 0, false }
