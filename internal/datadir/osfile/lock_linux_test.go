package osfile_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/driftless-raft/driftless/internal/datadir/osfile"
	"github.com/driftless-raft/driftless/internal/platform"
)

func expectLocked(t *testing.T, path string) {
	t.Helper()
	if _, err := osfile.Open(path); !errors.As(err, new(*osfile.LockedError)) {
		t.Errorf("Open of a directory in use returns the error %v", err)
	}
	if _, err := osfile.Read(path); !errors.As(err, new(*osfile.LockedError)) {
		t.Errorf("Read of a directory in use returns the error %v", err)
	}
}

// Between fork and exec, a child has a duplicate of each descriptor.
func TestAClosedDirectoryIsFreeWhileAChildProcessSharesItsFiles(t *testing.T) {
	path, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	m := open(t, path, false)
	links, _ := filepath.Glob("/proc/self/fd/*")
	for _, link := range links {
		if target, _ := os.Readlink(link); strings.HasPrefix(target, path) {
			descriptor, _ := strconv.Atoi(filepath.Base(link))
			duplicate, err := syscall.Dup(descriptor)
			if err != nil {
				t.Fatal(err)
			}
			defer syscall.Close(duplicate)
		}
	}
	m.close(t)
	open(t, path, false).close(t)
}

// An NFS server holds the locks of its clients as record locks.
func TestADirectoryWhoseFileHasARecordLockIsRefused(t *testing.T) {
	path := t.TempDir()
	file, err := os.Create(filepath.Join(path, "lock"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	const setOpenFileLock = 37 // F_OFD_SETLK
	if err := syscall.FcntlFlock(file.Fd(), setOpenFileLock, &syscall.Flock_t{Type: syscall.F_WRLCK}); err != nil {
		t.Fatal(err)
	}
	expectLocked(t, path)
}

// Two FUSE mounts are like two NFS clients: each keeps the locks of directories to itself, and passes those of files on.
func TestTwoMountsOfADirectoryExcludeEachOther(t *testing.T) {
	if !*mounts {
		t.Skip("it mounts a file system: run it with -mounts")
	}
	shared, first, second := t.TempDir(), t.TempDir(), t.TempDir()
	for _, path := range []string{first, second} {
		if out, err := exec.CommandContext(t.Context(), "bindfs", "--multithreaded", "--enable-lock-forwarding", shared, path).CombinedOutput(); err != nil {
			t.Fatalf("bindfs: %v, %s", err, out)
		}
		defer syscall.Unmount(path, syscall.MNT_DETACH)
	}
	if kind, local := platform.SharedFileSystem(first), platform.SharedFileSystem(shared); kind != "FUSE" || local != "" {
		t.Errorf("the mount is taken for %q, and the local directory for %q", kind, local)
	}
	m := open(t, first, false)
	defer m.close(t)
	expectLocked(t, second)
}

func TestTheParentsOfANewStoreAreSynced(t *testing.T) {
	const variable = "OSFILE_TEST_STORE"
	if path := os.Getenv(variable); path != "" {
		open(t, path, false).close(t)
		return
	}
	if !*mounts {
		t.Skip("it needs strace: run it with -mounts")
	}
	top := t.TempDir()
	traced := exec.CommandContext(t.Context(), "strace", "-fy", "-e", "trace=fsync", os.Args[0], "-test.run", t.Name())
	traced.Env = append(os.Environ(), variable+"="+filepath.Join(top, "parent", "store"))
	out, err := traced.CombinedOutput()
	for _, parent := range []string{top, filepath.Join(top, "parent")} {
		if err != nil || !strings.Contains(string(out), "<"+parent+">") {
			t.Errorf("%s is not synced: %v\n%s", parent, err, out)
		}
	}
}
