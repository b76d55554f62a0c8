package hashicorp

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const spooled = "0123456789"

func filledSpool(t *testing.T, folder string) *spool {
	t.Helper()
	t.Setenv("TMPDIR", folder)
	t.Setenv("TMP", folder)
	s := &spool{memoryBytes: 4}
	t.Cleanup(s.discard)
	fmt.Fprint(s, spooled)
	return s
}

func TestASpoolReturnsItsBytesWithOrWithoutATemporaryFolder(t *testing.T) {
	for _, folder := range []string{t.TempDir(), filepath.Join(t.TempDir(), "missing")} {
		var got strings.Builder
		if err := filledSpool(t, folder).copyTo(&got); err != nil || got.String() != spooled {
			t.Errorf("in %s: got %q and %v, want %q", folder, &got, err, spooled)
		}
	}
}

func TestASpoolKeepsLittleInMemory(t *testing.T) {
	if s := filledSpool(t, t.TempDir()); s.rest.Len() > s.memoryBytes {
		t.Errorf("got %d bytes in memory, want at most %d", s.rest.Len(), s.memoryBytes)
	}
}

func TestASpoolLeavesNoFile(t *testing.T) {
	folder := t.TempDir()
	filledSpool(t, folder).discard()
	if got, err := os.ReadDir(folder); err != nil || len(got) > 0 {
		t.Errorf("got %v and %v, want an empty folder", got, err)
	}
}
