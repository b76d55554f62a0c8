package service

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestAFileIsReplacedAsAWholeOrNotAtAll(t *testing.T) {
	directory := t.TempDir()
	for _, content := range []string{"the first", "second"} {
		err := writeFileAtomically(directory, "file", []byte(content))
		if got, _ := os.ReadFile(filepath.Join(directory, "file")); err != nil || string(got) != content {
			t.Errorf("got %q, want %q: %v", got, content, err)
		}
	}
	if err := writeFileAtomically(filepath.Join(directory, "missing"), "file", nil); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("in a missing directory: %v", err)
	}
	os.MkdirAll(filepath.Join(directory, "occupied", "inner"), 0o750)
	err := writeFileAtomically(directory, "occupied", nil)
	if files, _ := os.ReadDir(directory); err == nil || len(files) != 2 {
		t.Errorf("in place of a directory: %v, and the files are %v", err, files)
	}
}
