//go:build !linux || !(amd64 || arm64 || loong64 || ppc64le || riscv64 || s390x)

package environment

import "os"

// Elsewhere than on 64-bit Linux space is not reserved, unless the file system does so by itself,
// and what a sync that failed has left in a cache is not dropped: docs/internals/wal.md says what that means.

func allocate(file *os.File, size int64) error { return file.Truncate(size) }

func syncData(file *os.File) error { return file.Sync() }

func startWriteback(*os.File, int64, int64) {}

func isLastReference(*os.File) bool { return false }

func dropCache(*os.File) error { return nil }
