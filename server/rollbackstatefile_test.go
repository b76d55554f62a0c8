package server

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/storage/wal/osfile"
)

func TestAHistorySurvivesAWriteThatIsTornAnywhere(t *testing.T) {
	t.Parallel()
	path := t.TempDir()
	directory, err := osfile.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer directory.Close()
	previous := `{"cluster":1,"id":2,"count":3}` // the format without slots
	if err := directory.WriteFile(historyFile, []byte(previous)); err != nil {
		t.Fatal(err)
	}
	for i, length := range []int{1, 20, 3, 2 * historySlotBytes, 4, 5} {
		next := fmt.Sprintf(`{"count":%d,"refused":%q}`, i, strings.Repeat("x", length))
		slots := rollbackStateFile{directory: directory}
		if got, err := slots.read(path); err != nil || string(got) != previous {
			t.Fatalf("write %d is read as %.50s, %v", i-1, got, err)
		}
		before, err := os.ReadFile(filepath.Join(path, historyFile))
		err = errors.Join(err, slots.write([]byte(next)))
		after, unread := os.ReadFile(filepath.Join(path, historyFile))
		if err := errors.Join(err, unread); err != nil {
			t.Fatal(err)
		}
		for cut := 0; cut < 100 && len(before) == len(after); cut++ { // a file of another size is replaced as a whole
			torn := bytes.Clone(before)
			copy(torn, after[:int(slots.sequence%2)*slots.slotBytes+cut])
			if got := string(new(rollbackStateFile).newest(torn)); got != previous && got != next {
				t.Fatalf("write %d, torn after %d bytes, is read as %.50s", i, cut, got)
			}
		}
		previous = next
	}
}

func FuzzHistorySlots(f *testing.F) {
	f.Add([]byte(`{"count":3}`))
	f.Add(bytes.Repeat(paddedLine([]byte(`{"sequence":1,"checksum":1}`), 40), 2))
	f.Fuzz(func(t *testing.T, file []byte) {
		var slots rollbackStateFile
		if history := slots.newest(file); !bytes.Contains(file, history) || 2*slots.slotBytes > len(file) {
			t.Errorf("%q in slots of %d bytes is not in the file", history, slots.slotBytes)
		}
	})
}
