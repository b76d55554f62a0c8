//go:build !linux

package environment

import "os"

// dataEnd returns the file's size, because holes are detected only on Linux.
func dataEnd(_ *os.File, size uint64) uint64 { return size }
