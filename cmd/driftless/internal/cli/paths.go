package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/ops/backups"
	"github.com/driftless-raft/driftless/internal/userfile"
)

// Exists reports whether a file name is in use. It also returns true if that can't be determined.
func Exists(name string) bool { return userfile.Exists(environment.SystemFiles{}, name) }

// IsWithin reports whether folder is directory itself or lies below it. It resolves symbolic links only in directory,
// because the file system of folder may hang.
func IsWithin(folder, directory string) bool {
	if backups.IsURL(folder) {
		return false
	}
	folder, _ = filepath.Abs(folder)
	directory, _ = filepath.Abs(directory)
	return slices.ContainsFunc([]string{directory, FollowLinks(directory)}, func(top string) bool {
		below, err := filepath.Rel(top, folder)
		return err == nil && filepath.IsLocal(below)
	})
}

// FollowLinks returns the absolute path with its symbolic links resolved, or unresolved if that fails.
func FollowLinks(path string) string {
	path, _ = filepath.Abs(path)
	resolved, _ := filepath.EvalSymlinks(path)
	return cmp.Or(resolved, path)
}

// WriteFile creates or replaces a file atomically. Only its owner can read the file.
func WriteFile(name string, write func(io.Writer) error) error {
	draft, err := userfile.NewDraft(environment.SystemFiles{}, name)
	if err != nil {
		return err
	}
	if err := write(draft); err != nil {
		return fmt.Errorf("%s can't be written: %w", name, errors.Join(err, draft.Discard()))
	}
	return draft.Replace(name)
}
