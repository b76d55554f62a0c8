package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// checksumsFile is the file that `sha256sum --check` reads.
const checksumsFile = "SHA256SUMS"

// An output collects the files of a release in a staging directory, so that a failed build leaves no partial release in
// the output directory.
type output struct {
	directory string
	staging   string // the staging directory, which is inside the output directory
	names     []string
	lines     []string // one line of SHA256SUMS for each file in names
}

func newOutput(directory string) (*output, error) {
	if err := os.MkdirAll(directory, 0o755); err != nil { //nolint:gosec // release files are public
		return nil, err
	}
	staging, err := os.MkdirTemp(directory, ".unfinished-")
	return &output{directory: directory, staging: staging}, err
}

// discard removes the staging directory, with any files that were not published.
func (o *output) discard() { _ = os.RemoveAll(o.staging) }

func (o *output) write(name string, content []byte) error {
	if err := os.WriteFile(filepath.Join(o.staging, name), content, 0o644); err != nil { //nolint:gosec // release files are public
		return err
	}
	fmt.Printf("%8.2f MB  %s\n", float64(len(content))/1e6, name)
	o.names = append(o.names, name)
	o.lines = append(o.lines, fmt.Sprintf("%x  %s\n", sha256.Sum256(content), name))
	return nil
}

// publish moves the staged files into the output directory. Files from earlier builds remain there, and keep their
// lines in SHA256SUMS.
func (o *output) publish() error {
	before, err := os.ReadFile(filepath.Join(o.directory, checksumsFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var lines []string
	for line := range strings.Lines(string(before)) {
		_, name, _ := strings.Cut(strings.TrimSpace(line), "  ")
		if _, err := os.Stat(filepath.Join(o.directory, name)); err == nil && name != "" && !slices.Contains(o.names, name) {
			lines = append(lines, line)
		}
	}
	text := strings.Join(append(lines, o.lines...), "")
	staged := filepath.Join(o.staging, checksumsFile)
	if err := os.WriteFile(staged, []byte(text), 0o644); err != nil { //nolint:gosec // release files are public
		return err
	}
	for _, name := range append(o.names, checksumsFile) {
		if err := os.Rename(filepath.Join(o.staging, name), filepath.Join(o.directory, name)); err != nil {
			return err
		}
	}
	return nil
}
