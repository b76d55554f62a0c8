package platform_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/driftless-raft/driftless/internal/platform"
)

func open(t *testing.T, path string) *os.File {
	t.Helper()
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	return file
}

func TestAFileIsTakenByOneUntilThatClosesIt(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	mine := open(t, path)
	if err := platform.Lock(mine); err != nil {
		t.Fatal(err)
	}
	other := open(t, path)
	if platform.Lock(other) == nil || platform.IsUnlocked(other) {
		t.Error("a file was taken twice")
	}
	if _, err := mine.WriteString("words"); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(path); string(text) != "words" {
		t.Errorf("others can't read a file that is taken: %q, %v", text, err)
	}
	mine.Close()
	if err := platform.Lock(other); err != nil {
		t.Errorf("once it is closed: %v", err)
	}
	other.Close()
	if !platform.IsUnlocked(open(t, path)) {
		t.Error("an unlocked file is not free")
	}
}
