package history

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
)

func TestAHistorySurvivesAWriteThatIsTornAnywhere(t *testing.T) {
	t.Parallel()
	path := t.TempDir()
	directory, err := datadir.Open(environment.Environment{}, path)
	if err != nil {
		t.Fatal(err)
	}
	defer directory.Close()
	previous := `{"cluster":1,"id":2,"count":3}` // the format without slots
	if err := directory.Write(datadir.History, []byte(previous)); err != nil {
		t.Fatal(err)
	}
	for i, length := range []int{1, 20, 3, 2 * historySlotBytes, 4, 5} {
		next := fmt.Sprintf(`{"count":%d,"refused":%q}`, i, strings.Repeat("x", length))
		slots := slotFile{directory: directory}
		if got, err := slots.read(); err != nil || string(got) != previous {
			t.Fatalf("write %d is read as %.50s, %v", i-1, got, err)
		}
		before, err := os.ReadFile(filepath.Join(path, datadir.History))
		err = errors.Join(err, slots.write([]byte(next)))
		after, unread := os.ReadFile(filepath.Join(path, datadir.History))
		if err := errors.Join(err, unread); err != nil {
			t.Fatal(err)
		}
		for cut := 0; cut < 100 && len(before) == len(after); cut++ { // a file of another size is replaced as a whole
			torn := bytes.Clone(before)
			copy(torn, after[:int(slots.sequence%2)*slots.slotBytes+cut])
			if got := string(new(slotFile).newest(torn)); got != previous && got != next {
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
		var slots slotFile
		if history := slots.newest(file); !bytes.Contains(file, history) || 2*slots.slotBytes > len(file) {
			t.Errorf("%q in slots of %d bytes is not in the file", history, slots.slotBytes)
		}
	})
}

// slotText returns a slot of 100 bytes.
func slotText(sequence uint64, history string) string {
	checksum := (&historySlot{Sequence: sequence, History: []byte(history)}).checksum()
	return fmt.Sprintf("%-99s\n", fmt.Sprintf(`{"sequence":%d,"checksum":%d,"history":%s}`, sequence, checksum, history))
}

func TestTheNewerIntactSlotInItsOwnHalfIsRead(t *testing.T) {
	older, earlierFormat := slotText(1, `"older"`), `{"count":3}`+strings.Repeat(" ", 11)
	malformed := strings.Replace(slotText(2, `"newer"`), "}"+strings.Repeat(" ", 14), `,"checksum":""}`, 1)
	for file, want := range map[string]string{
		slotText(2, `"newer"`) + older:                               `"newer"`,
		slotText(2, `"older"`) + slotText(3, `"newer"`):              `"newer"`,
		strings.Replace(slotText(2, `"newer"`), "w", "v", 1) + older: `"older"`,
		slotText(3, `"newer"`) + older:                               `"older"`, // the next write would overwrite the other one
		malformed + older:                                            `"older"`,
		earlierFormat:                                                earlierFormat,
	} {
		if got := string(new(slotFile).newest([]byte(file))); got != want {
			t.Errorf("%q is read as %q, want %q", file, got, want)
		}
	}
}

// refuseNewHistoryFile keeps the file from being replaced, as a full disk does, until the result is called.
func refuseNewHistoryFile(t *testing.T, directory string) (allow func()) {
	t.Helper()
	part := filepath.Join(directory, datadir.History+".part")
	mustSucceed(t, os.Mkdir(part, 0o700))
	return func() { mustSucceed(t, os.Remove(part)) }
}

func TestHistoriesAreWrittenInPlaceToTheTwoSlotsInTurns(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		directory, path := openEmptyDirectory(t)
		slots := slotFile{directory: directory}
		mustSucceed(t, slots.write([]byte("1")))
		refuseNewHistoryFile(t, path)
		mustSucceed(t, slots.write([]byte("2")), slots.write([]byte("3")))
		if err := slots.write([]byte("no JSON")); err == nil {
			t.Error("a history that could not be read again is accepted")
		}
		file, err := os.ReadFile(filepath.Join(path, datadir.History))
		got, want := strings.ReplaceAll(string(file), " ", ""), strings.ReplaceAll(slotText(2, "2")+slotText(3, "3"), " ", "")
		if err != nil || got != want || len(file) != 2*historySlotBytes {
			t.Errorf("the file has %d bytes: %q, %v; want %q", len(file), got, err, want)
		}
		if err := slots.write(fmt.Appendf(nil, "%q", strings.Repeat("x", historySlotBytes))); err == nil {
			t.Error("the slots have grown without a new file")
		}
		if err := slots.write([]byte("4")); err == nil {
			t.Error("a slot is overwritten although the size of the slots is in doubt")
		}
	})
}

func TestSlotsGrowForAHistoryThatLeavesNoRoomForTheLineEnd(t *testing.T) {
	directory, path := openEmptyDirectory(t)
	slots := slotFile{directory: directory}
	mustSucceed(t, slots.write([]byte("1")))
	var history string
	for letter := 'a'; len(slotText(2, history)) != historySlotBytes+len("\n"); letter++ { // until the checksum has ten digits
		history = `"` + strings.Repeat(string(letter), historySlotBytes-len(`{"sequence":2,"checksum":1234567890,"history":""}`)) + `"`
	}
	mustSucceed(t, slots.write([]byte(history)))
	if got, err := (&slotFile{directory: directoryAt(path)}).read(); err != nil || string(got) != history {
		t.Errorf("read %.50q, %v", got, err)
	}
}

// A fileWithBadBlocks fails the reads that begin at some offsets.
type fileWithBadBlocks struct {
	content string
	bad     []int64
}

func (f fileWithBadBlocks) ReadAt(into []byte, offset int64) (int, error) {
	if slices.Contains(f.bad, offset) {
		return 0, os.ErrInvalid
	}
	return copy(into, f.content[offset:]), nil
}

func TestAnUnreadableBlockOfTheHistoryCostsOneSlotAtMost(t *testing.T) {
	content := fmt.Sprintf("%-8192s%-8192s", slotText(2, `"newer"`), slotText(1, `"older"`))
	for _, c := range []struct {
		bad  []int64
		want string
	}{{[]int64{0}, `"older"`}, {[]int64{4096}, `"newer"`}, {[]int64{8192}, `"newer"`}, {[]int64{0, 8192}, ""}} {
		got, err := new(slotFile).readBlocks(fileWithBadBlocks{content, c.bad}, int64(len(content)))
		if string(got) != c.want || errors.Is(err, os.ErrInvalid) != (c.want == "") {
			t.Errorf("without the blocks at %v: %.50q, %v", c.bad, got, err)
		}
	}
}
