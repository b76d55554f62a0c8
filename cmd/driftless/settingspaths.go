package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/driftless-raft/driftless/internal/backups"
	"github.com/driftless-raft/driftless/storage/wal"
)

// resolvePaths makes the relative paths of a settings file relative to that file. Version 0.6.0 took them relative to
// the working directory, so a path that exists there is kept, with a warning. So are then those that exist nowhere.
func resolvePaths(file string, fields map[string]string, command *kong.Node) (warnings []string) {
	base := filepath.Dir(file)
	if sameFile(base, ".") || base == "/dev" || strings.HasSuffix(base, "/fd") { // a pipe has no directory
		return nil
	}
	kept, missing := map[string]bool{}, map[string]bool{}
	for _, flag := range command.Flags {
		path := fields[flag.Name]
		if path == "" || filepath.IsAbs(path) || backups.IsURL(path) || !slices.Contains([]string{"FILE", "DIR", "DIR|URL"}, flag.PlaceHolder) {
			continue
		}
		switch beside := filepath.Join(base, path); {
		case sameFile(path, beside), holdsStore(beside) && !holdsStore(path):
			fields[flag.Name] = beside
		case exists(path):
			kept[flag.Name] = true
		case exists(beside):
			fields[flag.Name] = beside
		default:
			missing[flag.Name] = true
		}
	}
	for name := range missing {
		if len(kept) > 0 {
			kept[name] = true
		} else {
			fields[name] = filepath.Join(base, fields[name])
		}
	}
	for _, name := range slices.Sorted(maps.Keys(kept)) {
		whole, _ := filepath.Abs(fields[name]) // the working directory exists
		warnings = append(warnings, fmt.Sprintf("%s: %s is taken from the working directory, as in 0.6.0, instead of that of %s: write %s", name, fields[name], file, whole))
	}
	return warnings
}

func sameFile(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}

// holdsStore reports whether a directory holds a server's data.
func holdsStore(directory string) bool {
	entries, _ := os.ReadDir(directory) // none if it is missing, or a file
	return slices.ContainsFunc(entries, func(e os.DirEntry) bool {
		file, is := wal.ParseFile(e.Name())
		return is && (file.Kind == wal.IdentityFile || file.Kind == wal.SegmentFile)
	})
}
