//go:build !linux || !(amd64 || arm64 || loong64 || ppc64le || riscv64 || s390x)

package environment

import "os"

// Except on 64-bit Linux, space is reserved only if the file system does so by itself, and the data of a failed sync is
// not dropped from the page cache. storage/wal/README.md explains the consequences.

func allocate(file *os.File, size int64) error { return file.Truncate(size) }

func syncData(file *os.File) error { return file.Sync() }

func startWriteback(*os.File, int64, int64) {}

func isLastReference(*os.File) bool { return false }

func dropCache(*os.File) error { return nil }
