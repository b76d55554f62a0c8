package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memfs"
)

func open(t *testing.T, disk *memfs.Disk) *Directory {
	t.Helper()
	d, err := Open(environment.Environment{FileSystem: disk.Mount()}, "/var/data")
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func withFile(t *testing.T, seed uint64, name string) (*memfs.Disk, *Directory) {
	t.Helper()
	disk := memfs.New(seed)
	d := open(t, disk)
	if err := d.Write(name, []byte("old")); err != nil {
		t.Fatal(err)
	}
	return disk, d
}

func TestAPowerCutLeavesAChangeWholeOrUndoneAndKeepsOneThatHasReturned(t *testing.T) {
	for want, change := range map[string]func(*Directory) error{
		"newer": func(d *Directory) error { return d.Write(Restore, []byte("newer")) },
		"":      func(d *Directory) error { return d.Remove(Restore) },
	} {
		for seed := range uint64(400) {
			disk, d := withFile(t, seed, Restore)
			if seed >= 200 {
				d = At(environment.Environment{FileSystem: d.files}, d.path)
			}
			operationsLeft := int(seed % 10)
			disk.SetFailure(func(memfs.Operation) error {
				if operationsLeft--; operationsLeft < 0 {
					disk.Kill()
				}
				return nil
			})
			err := change(d)
			disk.SetFailure(nil)
			disk.PowerCut()
			got, _ := open(t, disk).Read(Restore)
			mayBeUndone := operationsLeft < 0 && err != nil
			if string(got) != want && (!mayBeUndone || string(got) != "old") {
				t.Fatalf("seed %d: after the result %v the file holds %q, want %q", seed, err, got, want)
			}
		}
	}
}

func TestTheHistoryCanBeOverwrittenOnAFullDisk(t *testing.T) {
	disk, d := withFile(t, 1, History)
	disk.SetFree(0)
	err := d.Overwrite(History, []byte("new"), 0)
	disk.PowerCut()
	if got, _ := open(t, disk).Read(History); err != nil || string(got) != "new" {
		t.Errorf("got %q (%v), want %q", got, err, "new")
	}
}

func TestAFileIsChangedOnlyAsTheTableSays(t *testing.T) {
	_, d := withFile(t, 1, Restore)
	_, created := d.Create(Restore)
	for i, err := range []error{created, d.Overwrite(Restore, nil, 0), d.Write("notes", nil), d.Remove("identity")} {
		if want := "the table has no file"; !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("call %d: got %v, want %q", i, err, want)
		}
	}
}

func TestTheManualHasTheTable(t *testing.T) {
	var want strings.Builder
	for _, r := range table {
		fmt.Fprintf(&want, "| `%s` | %s | %s | %s | %s | %s |\n",
			r.pattern, r.format, r.durability, r.belongsTo, r.ifAbsent, r.ifDamaged)
	}
	manual, err := os.ReadFile("../../storage/wal/README.md")
	if !strings.Contains(string(manual), "---|\n"+want.String()+"\n") {
		t.Errorf("storage/wal/README.md (%v) should have the rows\n%s", err, &want)
	}
}

func TestADirectoryHasMovedOnlyIfItsPathLeadsElsewhere(t *testing.T) {
	t.Chdir(t.TempDir())
	link, _ := filepath.Abs("link")
	if err := errors.Join(os.Mkdir("data", 0o700), os.Symlink("data", link)); err != nil {
		t.Skip(err) // Windows lets few users create links.
	}
	d, err := Open(environment.Environment{}, "link")
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	expect := func(what string, err error, want bool) {
		t.Helper()
		if got, lookupErr := d.HasMoved(); got != want || err != nil || lookupErr != nil {
			t.Errorf("%s: got %t, %v, %v", what, got, err, lookupErr)
		}
	}
	expect("behind a symbolic link", nil, false)
	t.Chdir(t.TempDir())
	expect("from another working directory", nil, false)
	expect("without the link", os.Remove(link), true)
	expect("with the link again", os.Symlink("data", link), false)
	expect("with another directory in its place", errors.Join(os.Remove(link), os.Mkdir(link, 0o700)), true)
}

func TestARelativeDirectoryHasNotMovedIfTheWorkingDirectoryIsRenamed(t *testing.T) {
	parent := t.TempDir()
	t.Chdir(parent)
	d, err := Open(environment.Environment{}, "data")
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if err := os.Rename(parent, parent+"-renamed"); err != nil {
		t.Skip(err) // Windows renames no directory that is in use.
	}
	if got, err := d.HasMoved(); got || err != nil {
		t.Errorf("got %t and %v, want false and no error", got, err)
	}
}
