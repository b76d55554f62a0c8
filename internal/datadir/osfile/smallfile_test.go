package osfile_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/driftless-raft/driftless/internal/datadir/osfile"
)

func TestASmallFileIsReplacedAsAWhole(t *testing.T) {
	path := t.TempDir()
	d, err := osfile.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	for _, content := range []string{"the first content", "another"} {
		if err := d.WriteFile("notes.json", []byte(content)); err != nil {
			t.Fatal(err)
		}
		if held, err := os.ReadFile(filepath.Join(path, "notes.json")); err != nil || string(held) != content {
			t.Errorf("%q was written, and the file holds %q, %v", content, held, err)
		}
	}
	if files, err := d.List(); err != nil || len(files) > 0 {
		t.Errorf("the log has %v, %v", files, err)
	}
	if err := d.WriteFile("no/such/directory", nil); !errors.Is(err, os.ErrNotExist) || errors.Is(err, os.ErrInvalid) {
		t.Errorf("a file in a directory that is missing: %v", err)
	}
}
