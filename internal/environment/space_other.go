//go:build !darwin && !linux && !windows

package environment

// freeBytes is not known here.
func freeBytes(string) (uint64, bool) { return 0, false }
