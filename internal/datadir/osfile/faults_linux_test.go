//go:build amd64 || arm64

package osfile

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/storage/wal"
)

var (
	openSegment   = wal.File{Kind: wal.SegmentFile, Number: 1}
	closedSegment = wal.File{Kind: wal.SegmentFile, Number: 2}
)

// A fault makes a system call fail: always, or if its third argument has one of the flags.
type fault struct {
	call  uint32
	errno unix.Errno
	flags uint32
}

// during calls do on a thread that has the fault, by a seccomp filter, and that ends afterwards.
func (f fault) during(t *testing.T, do func() error) (err error) {
	t.Helper()
	const call, thirdArgument = 0, 32 // offsets in seccomp_data
	condition := uint16(unix.BPF_JSET)
	if f.flags == 0 {
		condition = unix.BPF_JGE
	}
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: call},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: f.call, Jf: 3},
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: thirdArgument},
		{Code: unix.BPF_JMP | condition, K: f.flags, Jf: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(f.errno)},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
	}
	refused := make(chan unix.Errno)
	go func() {
		runtime.LockOSThread()
		unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
		program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
		_, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, 0, uintptr(unsafe.Pointer(&program)))
		if errno == 0 {
			err = do()
		}
		refused <- errno
	}()
	if errno := <-refused; errno != 0 {
		t.Skipf("it takes seccomp: %v", errno)
	}
	return err
}

// withSegments is a directory with two files of one byte, of which one is open.
func withSegments(t *testing.T) *Directory {
	t.Helper()
	path := t.TempDir()
	for _, file := range []wal.File{openSegment, closedSegment} {
		if err := os.WriteFile(filepath.Join(path, file.String()), []byte{1}, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	d, err := Open(path)
	if err == nil {
		t.Cleanup(func() { d.Close() })
		_, err = d.handleOf(openSegment)
	}
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestAFailedSystemCallFailsItsOperationAndSaysIfSpaceWouldHelp(t *testing.T) {
	allocation := wal.Operation{Kind: wal.Allocate, File: openSegment, Size: 100, Spare: 1}
	for name, c := range map[string]struct {
		fault
		wal.Operation
		fails, lacksSpace bool
		size              uint64 // of the open file afterwards
	}{
		"a write to a full disk":     {fault{unix.SYS_PWRITE64, unix.ENOSPC, 2}, wal.Operation{Kind: wal.Write, File: openSegment, Bytes: []byte("ab")}, true, true, 1},
		"no descriptor to create":    {fault{unix.SYS_OPENAT, unix.EMFILE, 0}, wal.Operation{Kind: wal.Create, File: closedSegment}, true, true, 1},
		"no descriptor to sync":      {fault{unix.SYS_OPENAT, unix.EMFILE, 0}, wal.Operation{Kind: wal.Sync, File: closedSegment}, true, false, 1},
		"a creation on a bad disk":   {fault{unix.SYS_OPENAT, unix.EIO, 0}, wal.Operation{Kind: wal.Create, File: closedSegment}, true, false, 1},
		"a sync on a bad disk":       {fault{unix.SYS_FDATASYNC, unix.EIO, 0}, wal.Operation{Kind: wal.Sync, File: openSegment}, true, false, 1},
		"a sync of the directory":    {fault{unix.SYS_FSYNC, unix.EIO, 0}, wal.Operation{Kind: wal.SyncDirectory}, true, false, 1},
		"a rename on a bad disk":     {fault{unix.SYS_RENAMEAT, unix.EIO, 0}, wal.Operation{Kind: wal.Rename, File: openSegment, Target: closedSegment}, true, false, 1},
		"no space to reserve":        {fault{unix.SYS_FALLOCATE, unix.ENOSPC, 0}, allocation, true, true, 1},
		"no spare space to check":    {fault{unix.SYS_FALLOCATE, unix.EIO, 0}, wal.Operation{Kind: wal.Allocate, File: openSegment, Size: 1 << 62}, true, false, 1},
		"a file system without it":   {fault{unix.SYS_FALLOCATE, unix.EOPNOTSUPP, 0}, allocation, false, false, 100},
		"a kernel without it":        {fault{unix.SYS_FALLOCATE, unix.ENOSYS, 0}, allocation, false, false, 100},
		"free space that is unknown": {fault{unix.SYS_STATFS, unix.EIO, 0}, allocation, false, false, 100},
	} {
		d := withSegments(t)
		err := c.during(t, func() error { return d.execute(&c.Operation) })
		size, _ := d.Size(openSegment)
		if (err != nil) != c.fails || errors.Is(err, c.errno) != c.fails || errors.Is(err, wal.ErrNoSpace) != c.lacksSpace || size != c.size {
			t.Errorf("%s: got %v, and a file of %d bytes", name, err, size)
		}
	}
}

func TestFilesAreSettledOnlyIfEachIsSyncedAndDroppedFromTheCache(t *testing.T) {
	d := withSegments(t)
	for f, want := range map[fault]string{
		{unix.SYS_FSYNC, unix.EIO, 0}:        openSegment.String(),
		{unix.SYS_FADVISE64, unix.EIO, 0}:    unix.EIO.Error(),
		{unix.SYS_FADVISE64, unix.EINVAL, 0}: "",
	} {
		if err := f.during(t, d.Settle); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("with %+v: got %v, want %q", f, err, want)
		}
	}
}

func TestAFileSystemThatKnowsNoHolesHasDataUpToTheEnd(t *testing.T) {
	d, end := withSegments(t), uint64(0)
	err := fault{unix.SYS_LSEEK, unix.EINVAL, 0}.during(t, func() (err error) {
		end, err = d.Written(openSegment)
		return err
	})
	if end != 1 || err != nil {
		t.Errorf("the data ends at %d, %v", end, err)
	}
}

func TestASmallFileThatCannotBeWrittenKeepsItsContentAndLeavesNoPart(t *testing.T) {
	d := withSegments(t)
	if err := errors.Join(d.WriteFile("notes", []byte("older")), d.Overwrite("notes", []byte("in"), 2)); err != nil {
		t.Fatal(err)
	}
	for _, call := range []uint32{unix.SYS_FALLOCATE, unix.SYS_WRITE, unix.SYS_FSYNC, unix.SYS_RENAMEAT} {
		err := fault{call, unix.ENOSPC, 0}.during(t, func() error { return d.WriteFile("notes", []byte("newer")) })
		content, _ := os.ReadFile(filepath.Join(d.path, "notes"))
		_, part := os.Stat(filepath.Join(d.path, "notes.part"))
		if !errors.Is(err, unix.ENOSPC) || string(content) != "olinr" || part == nil {
			t.Errorf("call %d fails: got %v, the content %q, and for the part %v", call, err, content, part)
		}
	}
}

func TestAReaderDoesNotTakeAFailedReadForTheEndOfACutSegment(t *testing.T) {
	r := &Reader{path: withSegments(t).path, files: environment.SystemFiles{}}
	r.Cut(openSegment, 1)
	err := fault{unix.SYS_PREAD64, unix.EIO, 0}.during(t, func() error {
		_, err := r.ReadAt(openSegment, make([]byte, 1), 0)
		return err
	})
	if !errors.Is(err, unix.EIO) {
		t.Errorf("got %v", err)
	}
}

// openAndClose returns the error of opening a store.
func openAndClose(path string) error {
	d, err := Open(path)
	if err != nil {
		return err
	}
	return d.Close()
}

func TestEveryStoreNeedsItsParentsSyncedAndNoneNeedsSpaceForItsLock(t *testing.T) {
	used := withSegments(t)
	used.Close()
	t.Chdir(t.TempDir())
	t.Setenv("PWD", "")
	for _, c := range []struct {
		fault
		path string
		want error
	}{
		{fault{unix.SYS_FSYNC, unix.EIO, 0}, "new", unix.EIO},
		{fault{unix.SYS_GETCWD, unix.EIO, 0}, "new", unix.EIO},
		{fault{unix.SYS_FSYNC, unix.EINVAL, 0}, "new", nil},
		{fault{unix.SYS_FSYNC, unix.EIO, 0}, used.path, unix.EIO}, // it may have been copied here a moment ago
		{fault{unix.SYS_OPENAT, unix.ENOSPC, unix.O_CREAT}, "full", nil},
	} {
		if err := c.during(t, func() error { return openAndClose(c.path) }); !errors.Is(err, c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestTheParentsOfAStoreAreThoseOfItsLinkAndOfWhereThatLeads(t *testing.T) {
	parent, link := t.TempDir(), filepath.Join(t.TempDir(), "link")
	store := filepath.Join(parent, "between", "store")
	if err := errors.Join(os.MkdirAll(store, 0o700), os.Symlink(store, link)); err != nil {
		t.Fatal(err)
	}
	for _, watched := range []string{parent, filepath.Dir(link)} {
		events, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
		if err != nil {
			t.Skipf("it takes inotify: %v", err)
		}
		t.Cleanup(func() { unix.Close(events) })
		if _, err := unix.InotifyAddWatch(events, watched, unix.IN_OPEN); err != nil {
			t.Skipf("it takes inotify: %v", err)
		}
		if err := openAndClose(link); err != nil {
			t.Fatal(err)
		}
		if _, err := unix.Read(events, make([]byte, 4096)); err != nil {
			t.Errorf("%s was not opened: %v", watched, err)
		}
	}
}

func TestAStoreThatLacksDescriptorsNamesTheStepAndReleasesItsLocks(t *testing.T) {
	d := withSegments(t)
	d.Close()
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	texts := ""
	for descriptors := uint64(0); ; descriptors++ {
		unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: descriptors, Max: limit.Max})
		err := openAndClose(d.path)
		unix.Setrlimit(unix.RLIMIT_NOFILE, &limit)
		if err == nil {
			break
		}
		if !errors.Is(err, unix.EMFILE) {
			t.Fatalf("with %d descriptors: %v", descriptors, err)
		}
		texts += err.Error() + "\n"
	}
	if !strings.Contains(texts, "opening the directory of a store") {
		t.Errorf("the errors are\n%s", texts)
	}
	if _, err := d.files.OpenDirectory(filepath.Join(d.path, "missing")); !errors.Is(err, os.ErrNotExist) || errors.Is(err, os.ErrInvalid) {
		t.Errorf("entering a directory that has gone: %v", err)
	}
}

func TestAClosedHandleIsReportedAndAFileWithoutOneIsRemoved(t *testing.T) {
	d := withSegments(t)
	d.open[openSegment].Close()
	_, written := d.Written(openSegment)
	for i, err := range []error{written, d.rename(closedSegment, openSegment)} {
		if !errors.Is(err, os.ErrClosed) {
			t.Errorf("call %d returns %v", i, err)
		}
	}
	if err := new(environment.SystemFile).SyncData(); !errors.Is(err, os.ErrInvalid) {
		t.Errorf("a sync without a file: %v", err)
	}
	if err := d.remove(closedSegment); err != nil {
		t.Error(err)
	}
}

func TestAFileThatCannotBeShrunkDoesNotHoldUpTheReclaimer(t *testing.T) {
	withObsoleteFile(t, func(f *obsoleteFile) {
		readOnly, err := f.directory.root.OpenFile(f.name.String(), os.O_RDONLY, 0)
		if err != nil {
			f.Fatal(err)
		}
		defer readOnly.Close()
		f.handle.Close()
		begun, r := time.Now(), f.directory.reclaimer
		r.shrink(f.handle)
		r.shrink(readOnly)
		if r.accepts(f.handle) || time.Since(begun) > 0 {
			f.Errorf("it accepts a closed file, or has waited for %v", time.Since(begun))
		}
	})
}

// Otherwise the next large file would be sent to a reclaimer that has stopped.
func TestADirectoryFreesItsFilesItselfOnceItsWorkerHasStopped(t *testing.T) {
	d := withSegments(t)
	w := NewWorker(d)
	w.Submit(wal.Operation{Kind: wal.SyncDirectory})
	w.Stop()
	for range w.Done() {
	}
	if d.reclaimer != nil {
		t.Error("it still has the worker's reclaimer")
	}
}

func TestAnOpenFileThatIsRenamedLosesItsOldNameAndIsClosedInTheEnd(t *testing.T) {
	d := withSegments(t)
	handle := d.open[openSegment]
	if err := d.rename(openSegment, closedSegment); err != nil {
		t.Fatal(err)
	}
	if _, err := d.Size(openSegment); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("by its old name: %v", err)
	}
	if d.Close(); handle.Close() == nil {
		t.Error("it is still open")
	}
}

func TestAStoreIsNotOpenedWithoutItsLockFile(t *testing.T) {
	path := t.TempDir()
	if err := os.Symlink(filepath.Join("missing", lockFile), filepath.Join(path, lockFile)); err != nil {
		t.Fatal(err)
	}
	if err := openAndClose(path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}

func TestAReclaimerThatIsStoppedMakesNoMorePauses(t *testing.T) {
	withObsoleteFile(t, func(f *obsoleteFile) {
		begun, r := time.Now(), startReclaimer(f.directory.reclaimer.free)
		r.files <- f.handle
		if r.stop(); time.Since(begun) > 0 || f.handle.Close() == nil {
			f.Errorf("it has taken %v, or has left its file open", time.Since(begun))
		}
	})
}

func TestAWorkerSaysHowLongASyncTook(t *testing.T) {
	w := NewWorker(withSegments(t))
	w.Submit(wal.Operation{Kind: wal.Sync, File: openSegment})
	w.Stop()
	for done := range w.Done() {
		if done.Synced <= 0 {
			t.Errorf("got %+v", done)
		}
	}
}

func TestASyncIsReportedBeforeTheNextOperationBegins(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := &Worker{directory: withSegments(t), waiting: make(chan wal.Operation, 2), done: make(chan Completion)}
		w.Submit(wal.Operation{Kind: wal.Sync, File: openSegment})
		w.Submit(wal.Operation{Kind: wal.Remove, File: closedSegment})
		w.Stop()
		go w.work()
		synctest.Wait()
		if files, err := w.directory.List(); len(files) != 2 {
			t.Errorf("the files are %v, %v", files, err)
		}
		for range w.Done() {
		}
	})
}

func TestAReaderKeepsNoFileOpen(t *testing.T) {
	r := &Reader{path: withSegments(t).path, files: environment.SystemFiles{}}
	before, _ := os.ReadDir("/proc/self/fd")
	_, err := r.ReadAt(openSegment, make([]byte, 1), 0)
	if after, _ := os.ReadDir("/proc/self/fd"); err != nil || len(after) > len(before) {
		t.Errorf("%d files are open instead of %d, %v", len(after), len(before), err)
	}
}

func TestAClosedDirectoryReportsNoOperationThatWaited(t *testing.T) {
	d := withSegments(t)
	d.Submit(wal.Operation{Kind: wal.SyncDirectory})
	d.Close()
	d.Perform(nil) // a report would panic
}
