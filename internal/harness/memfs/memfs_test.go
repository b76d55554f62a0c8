package memfs

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func write(file environment.File, text string) error {
	_, err := file.WriteAt([]byte(text), 0)
	return err
}

// withFile returns a disk with the durable file /a, which holds "old".
func withFile(t *testing.T, seed uint64) (*Disk, environment.File) {
	d := New(seed)
	file, root := must(d.Mount().OpenFile("/a", os.O_RDWR|os.O_CREATE, 0o600)), must(d.Mount().OpenDirectory("/"))
	check(t, write(file, "old"), file.Sync(), root.Sync(), root.Close())
	return d, file
}

// describe returns the names and contents below a directory.
func describe(files environment.FileSystem, path string) string {
	var parts []string
	for _, e := range must(files.ReadDir(path)) {
		if below := filepath.Join(path, e.Name()); e.IsDir() {
			parts = append(parts, e.Name()+"/{"+describe(files, below)+"}")
		} else {
			parts = append(parts, e.Name()+"="+string(must(environment.ReadFile(files, below))))
		}
	}
	return strings.Join(parts, " ")
}

func expectFiles(t *testing.T, d *Disk, want string) {
	t.Helper()
	if got := describe(d.Mount(), "/"); got != want {
		t.Errorf("the disk holds %q, want %q", got, want)
	}
}

func randomCall(random *rand.Rand, files environment.FileSystem, root string) error {
	names := []string{"a", "b", "c", "a/a", "a/b", "b/a"}
	from, to := filepath.Join(root, names[random.IntN(6)]), filepath.Join(root, names[random.IntN(6)])
	switch random.IntN(12) {
	case 0:
		return files.MkdirAll(from, 0o700)
	case 1:
		return files.Rename(from, to)
	case 2:
		return files.Link(from, to)
	case 3:
		return files.Remove(from)
	case 4:
		return files.RemoveAll(filepath.Join(root, filepath.Base(from)))
	}
	flags := []int{0, os.O_CREATE, os.O_CREATE | os.O_EXCL, os.O_TRUNC}
	file, err := files.OpenFile(from, os.O_RDWR|flags[random.IntN(4)], 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	if random.IntN(3) == 0 {
		return file.Truncate(random.Int64N(2000))
	}
	_, err = file.WriteAt(bytes.Repeat([]byte{byte(random.IntN(4))}, random.IntN(1200)), random.Int64N(2000))
	return err
}

func TestRandomCallsHaveTheResultsThatLinuxGives(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("other systems have other errors")
	}
	system, root, memory := environment.SystemFiles{}, t.TempDir(), New(1).Mount()
	for step := range uint64(2000) {
		result := func(files environment.FileSystem, root string) string {
			errno, _ := errors.AsType[syscall.Errno](randomCall(rand.New(rand.NewPCG(1, step)), files, root))
			return fmt.Sprint(errno != 0, errno == syscall.EEXIST, describe(files, root))
		}
		if got, want := result(memory, "/"), result(system, root); got != want {
			t.Fatalf("call %d: got %q, want %q", step, got, want)
		}
	}
}

// outcomes returns what power cuts leave after a change, by seed.
func outcomes(t *testing.T, change func(environment.FileSystem, environment.File) error) map[uint64]string {
	left := map[uint64]string{}
	for seed := range uint64(200) {
		d, file := withFile(t, seed)
		check(t, change(d.Mount(), file))
		d.PowerCut()
		left[seed] = describe(d.Mount(), "/")
	}
	return left
}

func TestARenameIsAtomicAndDurableOnlyOnceItsDirectoriesAreSynced(t *testing.T) {
	for synced, want := range map[string][]string{
		"":  {"a=old", "b=old"},
		"/": {"b=old"},
	} {
		left := outcomes(t, func(files environment.FileSystem, file environment.File) error {
			if check(t, files.Rename("/a", "/b")); synced == "" {
				return file.Sync()
			}
			return must(files.OpenDirectory(synced)).Sync()
		})
		if got := slices.Compact(slices.Sorted(maps.Values(left))); !slices.Equal(got, want) {
			t.Errorf("after a sync of %q: got %q, want %q", synced, got, want)
		}
	}
}

func TestAnUnsyncedWriteIsKeptOrLostOrDamagedAsTheSeedDecides(t *testing.T) {
	overwrite := func(_ environment.FileSystem, file environment.File) error { return write(file, "newer") }
	left := outcomes(t, overwrite)
	got := slices.Compact(slices.Sorted(maps.Values(left)))
	for _, want := range []string{"a=old", "a=old\x00\x00", "a=newer"} {
		if !slices.Contains(got, want) || len(got) <= 3 {
			t.Errorf("got %q, want %q and garbage among them", got, want)
		}
	}
	if again := outcomes(t, overwrite); !maps.Equal(again, left) {
		t.Errorf("the same seeds leave %v, want %v", again, left)
	}
}

func TestAKilledProcessLeavesItsWritesAndHasNoMoreEffect(t *testing.T) {
	d, file := withFile(t, 1)
	files := d.Mount()
	check(t, write(file, "new"))
	d.Kill()
	for i, err := range []error{write(file, "bad"), file.Sync(), file.Lock(), files.Remove("/a")} {
		if !errors.Is(err, ErrKilled) {
			t.Errorf("call %d: got %v, want %v", i, err, ErrKilled)
		}
	}
	expectFiles(t, d, "a=new")
}

func TestALockEndsWithItsProcess(t *testing.T) {
	d, file := withFile(t, 1)
	check(t, file.Lock())
	if err := must(environment.Open(d.Mount(), "/a")).LockAcrossMachines(false); !errors.Is(err, syscall.EAGAIN) {
		t.Errorf("a second lock: got %v, want %v", err, syscall.EAGAIN)
	}
	d.Kill()
	check(t, must(environment.Open(d.Mount(), "/a")).Lock())
}

func TestAWriteWaitsForASlowOrHungDiskUnlessItsProcessDies(t *testing.T) {
	slow := func(d *Disk) { d.SetDelay(func(Operation) time.Duration { return time.Hour }) }
	for name, c := range map[string]struct {
		fault, afterAMinute func(*Disk)
		took                time.Duration
		want                string
	}{
		"hung":            {(*Disk).Hang, (*Disk).Resume, time.Minute, "a=new"},
		"hung and killed": {(*Disk).Hang, (*Disk).Kill, time.Minute, "a=old"},
		"slow":            {slow, (*Disk).Resume, time.Hour, "a=new"},
		"slow and wiped":  {slow, (*Disk).Wipe, time.Minute, ""},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			d, file := withFile(t, 1)
			c.fault(d)
			time.AfterFunc(time.Minute, func() { c.afterAMinute(d) })
			begun := time.Now()
			if write(file, "new"); time.Since(begun) != c.took {
				t.Errorf("%s: it took %v, want %v", name, time.Since(begun), c.took)
			}
			expectFiles(t, d, c.want)
		})
	}
}

func TestOnAFullDiskAFileCanBeOverwrittenAndCannotGrow(t *testing.T) {
	d, file := withFile(t, 1)
	d.SetFree(0)
	check(t, write(file, "new"))
	if err := file.Allocate(4097); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("got %v, want %v", err, syscall.ENOSPC)
	}
	expectFiles(t, d, "a=new")
}

func TestARemovedFileTakesSpaceUntilItIsClosed(t *testing.T) {
	d, file := withFile(t, 1)
	d.SetFree(0)
	check(t, d.Mount().Remove("/a"))
	open, _ := d.Mount().FreeBytes("/")
	check(t, file.Close())
	if closed, _ := d.Mount().FreeBytes("/"); open != 0 || closed != 4096 {
		t.Errorf("%d and then %d bytes are free, want 0 and 4096", open, closed)
	}
}

func TestAnImageIsUnchangedByLaterWrites(t *testing.T) {
	d, _ := withFile(t, 1)
	image := d.Copy()
	for range 2 {
		check(t, write(must(d.Mount().OpenFile("/a", os.O_RDWR, 0)), "newer"), d.Mount().Rename("/a", "/b"))
		d.RollBack(image)
		d.PowerCut()
		expectFiles(t, d, "a=old")
	}
}

func TestReservedSpaceTakesNoMemory(t *testing.T) {
	_, file := withFile(t, 1)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	check(t, file.Allocate(1<<30), file.Sync())
	if runtime.ReadMemStats(&after); after.TotalAlloc-before.TotalAlloc > 1<<20 {
		t.Errorf("1 GiB took %d bytes, want less than 1 MiB", after.TotalAlloc-before.TotalAlloc)
	}
}
