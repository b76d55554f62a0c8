//go:build !linux

package environment

import "os"

// dataEnd is not known here.
func dataEnd(_ *os.File, size uint64) uint64 { return size }
