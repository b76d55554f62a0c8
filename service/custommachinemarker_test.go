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
	ofCustom, ofStore := filepath.Join(t.TempDir(), "new"), t.TempDir()
	segment := wal.File{Kind: wal.SegmentFile, Number: 1}.String()
	if err := errors.Join(
		checkStoreDirectory(ofStore), os.WriteFile(filepath.Join(ofStore, segment), nil, 0o600), checkStoreDirectory(ofStore),
		markCustomMachineDirectory(ofCustom), os.WriteFile(filepath.Join(ofCustom, segment), nil, 0o600), markCustomMachineDirectory(ofCustom),
	); err != nil {
		t.Fatal(err)
	}
	if err := checkStoreDirectory(ofCustom); err == nil || !strings.Contains(err.Error(), ofCustom+" holds the data of a program's own state machine") {
		t.Errorf("the store in a program's directory: %v", err)
	}
	if err := markCustomMachineDirectory(ofStore); err == nil || !strings.Contains(err.Error(), ofStore+" holds a log that was not written with Config.Machine") {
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
		err := markCustomMachineDirectory(path)
		if failure, is := errors.AsType[*fs.PathError](err); !is || (failure.Op == "mkdir") != making {
			t.Errorf("%s: %v", path, err)
		}
	}
}
