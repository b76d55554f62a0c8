//go:build !unix

package port

// openFilesMax returns how many open files this process may have, or 0 if that is unknown.
func openFilesMax() uint64 { return 0 }
