package service

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/storage/wal"
)

func TestADirectoryBelongsToTheKindOfMachineThatUsedItFirst(t *testing.T) {
	ofProgram, ofStore := filepath.Join(t.TempDir(), "new"), t.TempDir()
	segment := wal.File{Kind: wal.SegmentFile, Number: 1}.String()
	if err := errors.Join(
		checkStoreDirectory(ofStore), os.WriteFile(filepath.Join(ofStore, segment), nil, 0o600), checkStoreDirectory(ofStore),
		markProgramDirectory(ofProgram), os.WriteFile(filepath.Join(ofProgram, segment), nil, 0o600), markProgramDirectory(ofProgram),
	); err != nil {
		t.Fatal(err)
	}
	if err := checkStoreDirectory(ofProgram); err == nil || !strings.Contains(err.Error(), ofProgram+" holds the data of a program's own state machine") {
		t.Errorf("the store in a program's directory: %v", err)
	}
	if err := markProgramDirectory(ofStore); err == nil || !strings.Contains(err.Error(), ofStore+" holds a log that was not written with Config.Machine") {
		t.Errorf("a program in the store's directory: %v", err)
	}
}

func TestADirectoryThatCannotBeReadOrMadeIsNotMarked(t *testing.T) {
	parent := t.TempDir()
	file, link := filepath.Join(parent, "file"), filepath.Join(parent, "link")
	if err := errors.Join(os.WriteFile(file, nil, 0o600), os.Symlink(filepath.Join(parent, "missing"), link)); err != nil {
		t.Skip(err) // Windows needs a privilege for links
	}
	for path, making := range map[string]bool{file: false, link: true} {
		err := markProgramDirectory(path)
		if failure, is := errors.AsType[*fs.PathError](err); !is || (failure.Op == "mkdir") != making {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestAFileIsReplacedAsAWholeOrNotAtAll(t *testing.T) {
	directory := t.TempDir()
	for _, content := range []string{"the first", "second"} {
		err := replaceFile(directory, "file", []byte(content))
		if got, _ := os.ReadFile(filepath.Join(directory, "file")); err != nil || string(got) != content {
			t.Errorf("got %q, want %q: %v", got, content, err)
		}
	}
	if err := replaceFile(filepath.Join(directory, "missing"), "file", nil); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("in a missing directory: %v", err)
	}
	os.MkdirAll(filepath.Join(directory, "occupied", "inner"), 0o750)
	err := replaceFile(directory, "occupied", nil)
	if files, _ := os.ReadDir(directory); err == nil || len(files) != 2 {
		t.Errorf("in place of a directory: %v, and the files are %v", err, files)
	}
}
