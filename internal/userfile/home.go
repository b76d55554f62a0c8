package userfile

import (
	"os"
	"path/filepath"
)

// StartsAtHome reports whether the first element of a path is ~.
func StartsAtHome(path string) bool {
	return path == "~" || len(path) > 1 && path[0] == '~' && os.IsPathSeparator(path[1])
}

// ExpandHome replaces a leading ~ by the home directory, which no shell does in a file or after --flag=. A path that
// exists as written is left unchanged, because earlier releases have stored data in a directory named ~. The path is
// also unchanged if the user has no home directory.
func ExpandHome(path string) string {
	if !StartsAtHome(path) {
		return path
	}
	if _, err := os.Lstat(path); err == nil {
		return path
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return path
	}
	return filepath.Join(home, path[1:])
}
