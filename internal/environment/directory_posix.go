//go:build !windows

package environment

import "os"

// openDirectory opens a directory so that it can be synced.
func openDirectory(path string) (*os.File, error) { return os.Open(path) }
