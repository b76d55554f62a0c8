package osfile_test

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/datadir/osfile"
	"github.com/driftless-raft/driftless/storage/wal"
)

func segment(number uint64) wal.File { return wal.File{Kind: wal.SegmentFile, Number: number} }

// withFiles returns a directory in which each of the files has 100 bytes that are not zero.
func withFiles(t *testing.T, files ...wal.File) string {
	t.Helper()
	path := t.TempDir()
	for _, file := range files {
		if err := os.WriteFile(filepath.Join(path, file.String()), bytes.Repeat([]byte{1}, 100), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return path
}

func TestAReaderShowsALogUpToItsCutAndChangesNothing(t *testing.T) {
	snapshot := wal.File{Kind: wal.SnapshotFile, Number: 9}
	path := withFiles(t, segment(1), segment(2), segment(3), snapshot)
	r, err := osfile.Read(path)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if files, err := r.List(); len(files) != 4 || err != nil {
		t.Errorf("without a cut the files are %v, %v", files, err)
	}
	r.Cut(segment(2), 60)
	if files, err := r.List(); !slices.Equal(files, []wal.File{segment(1), segment(2), snapshot}) || err != nil {
		t.Errorf("the files are %v, %v", files, err)
	}
	for file, want := range map[wal.File]uint64{segment(1): 100, segment(2): 64 << 10} {
		if size, err := r.Size(file); size != want || err != nil {
			t.Errorf("%v has %d bytes, %v", file, size, err)
		}
	}
	for _, c := range []struct {
		file        wal.File
		offset      uint64
		count, ones int // of 20 bytes
		err         error
	}{
		{segment(1), 50, 20, 20, nil},
		{segment(1), 90, 10, 10, io.EOF},
		{segment(1), 1 << 63, 0, 0, io.EOF},
		{segment(2), 0, 20, 20, nil},
		{segment(2), 50, 20, 10, nil},
		{segment(2), 70, 20, 0, nil},
		{segment(2), 90, 20, 0, nil},
		{segment(2), 64<<10 - 20, 20, 0, nil},
		{segment(2), 64<<10 - 19, 0, 0, io.EOF},
		{segment(7), 0, 0, 0, fs.ErrNotExist},
		{segment(7), 1 << 62, 0, 0, fs.ErrNotExist},
	} {
		into := bytes.Repeat([]byte{9}, 20)
		count, err := r.ReadAt(c.file, into, c.offset)
		if want := append(bytes.Repeat([]byte{1}, c.ones), make([]byte, c.count-c.ones)...); !bytes.Equal(into[:count], want) || !errors.Is(err, c.err) {
			t.Errorf("%v at %d reads as %v, %v", c.file, c.offset, into[:count], err)
		}
	}
	if _, err := r.Size(segment(7)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the size of a missing file: %v", err)
	}
	if entries, _ := os.ReadDir(path); len(entries) != 4 {
		t.Errorf("the directory now holds %v", entries)
	}
}

func TestAReaderAndAServerExcludeEachOtherUntilTheyAreClosed(t *testing.T) {
	path := t.TempDir()
	open := func() (io.Closer, error) { return osfile.Open(path) }
	read := func() (io.Closer, error) { return osfile.Read(path) }
	for _, order := range [][2]func() (io.Closer, error){{open, read}, {read, open}, {open, read}} {
		first, err := order[0]()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := order[1](); !errors.As(err, new(*osfile.LockedError)) {
			t.Errorf("the second gets %v", err)
		}
		if err := first.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestWhatIsNoDirectoryOfAStoreIsAnError(t *testing.T) {
	path := withFiles(t, segment(1))
	file := filepath.Join(path, segment(1).String())
	if _, err := osfile.Open(file); err == nil || !strings.Contains(err.Error(), "making the directory") {
		t.Errorf("opening a file: %v", err)
	}
	if _, err := osfile.Read(file); err == nil || !strings.Contains(err.Error(), "is no directory") {
		t.Errorf("reading a file: %v", err)
	}
	if _, err := osfile.Read(filepath.Join(path, "missing")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("reading a missing directory: %v", err)
	}
	if err := os.Mkdir(filepath.Join(path, "lock"), 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := osfile.Open(path); err == nil || errors.As(err, new(*osfile.LockedError)) {
		t.Errorf("a lock file that can't be opened: %v", err)
	}
}

func TestAFileThatCannotBeOpenedIsAnErrorOfEachCall(t *testing.T) {
	path := t.TempDir()
	d, err := osfile.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if err := os.Mkdir(filepath.Join(path, segment(1).String()), 0o700); err != nil {
		t.Fatal(err)
	}
	_, size := d.Size(segment(1))
	_, written := d.Written(segment(1))
	_, read := d.ReadAt(segment(1), make([]byte, 1), 0)
	for i, err := range []error{size, written, read, d.Settle(), d.Overwrite(segment(1).String(), []byte{1}, 0)} {
		if !errors.As(err, new(*fs.PathError)) {
			t.Errorf("call %d returns %v", i, err)
		}
	}
}

func TestACutSegmentReadsAsZerosBetweenTheEndOfItsFileAndTheCut(t *testing.T) {
	r, err := osfile.Read(withFiles(t, segment(1)))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	r.Cut(segment(1), 200)
	into := []byte{9, 9}
	if _, err := r.ReadAt(segment(1), into, 99); err != nil || !bytes.Equal(into, []byte{1, 0}) {
		t.Errorf("got %v, %v", into, err)
	}
}
