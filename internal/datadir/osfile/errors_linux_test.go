//go:build amd64 || arm64

package osfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
)

func TestErrorsOfTheSystemAreToldApart(t *testing.T) {
	for number, want := range map[syscall.Errno]string{
		syscall.EPERM: "held", syscall.EBUSY: "held", syscall.ETXTBSY: "held", syscall.ENOSPC: "space", syscall.EDQUOT: "space",
		syscall.EMFILE: "files", syscall.ENFILE: "files", syscall.EIO: "",
	} {
		for class, is := range map[string]func(error) bool{"held": mayBeHeld, "space": outOfSpace, "files": tooManyOpenFiles} {
			if is(fmt.Errorf("wrapped: %w", number)) != (class == want) {
				t.Errorf("%q is of class %q, but %q says otherwise", number, want, class)
			}
		}
	}
}

func TestAChangeIsTriedAtGrowingIntervalsUntilItsTimeout(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		begun, tries := time.Now(), 0
		const timeout = (127 + 2*100) * time.Millisecond
		err := retryWhileHeld(timeout, func() error {
			if tries++; tries > 100 {
				return nil
			}
			return syscall.EBUSY
		})
		if !errors.Is(err, syscall.EBUSY) || tries != 10 || time.Since(begun) != timeout {
			t.Errorf("%d tries in %v end with %v", tries, time.Since(begun), err)
		}
	})
}

func TestAHandleThatFailsIsTheErrorOfEachCall(t *testing.T) {
	withObsoleteFile(t, func(f *obsoleteFile) {
		f.handle.Close()
		_, size := f.directory.Size(f.name)
		for i, err := range []error{size, f.directory.create(f.name)} {
			if !errors.Is(err, os.ErrClosed) {
				f.Errorf("call %d returns %v", i, err)
			}
		}
		if _, err := lockDirectory(f.directory.files, filepath.Join(f.directory.path, "missing"), false); !errors.Is(err, os.ErrNotExist) {
			f.Errorf("locking a missing directory: %v", err)
		}
	})
}

type unsyncable struct{ environment.Directory }

func (unsyncable) Sync() error { return os.ErrClosed }

func TestAFileIsNotFreedInStepsUnlessItsRemovalIsDurable(t *testing.T) {
	withObsoleteFile(t, func(f *obsoleteFile) {
		f.directory.root = unsyncable{f.directory.root}
		if err := f.directory.remove(f.name); !errors.Is(err, os.ErrClosed) {
			f.Errorf("got %v", err)
		}
		f.expectHeld(0)
	})
}

func TestOnlySoManyLargeFilesWaitToBeFreedAndOnlyOnADiskWithRoom(t *testing.T) {
	const ample = 1<<30 + 4*obsoleteBytes + 1
	for _, c := range []struct {
		size         int64
		free         uint64
		waiting      int
		known, waits bool
	}{
		{obsoleteBytes, ample, reclaimFilesMax - 1, true, true},
		{obsoleteBytes, ample, reclaimFilesMax, true, false},
		{obsoleteBytes, ample - 1, 0, true, false},
		{obsoleteBytes, ample, 0, false, false},
		{reclaimBytes, ample, 0, true, false},
	} {
		withObsoleteFile(t, func(f *obsoleteFile) {
			defer f.handle.Close()
			r := &reclaimer{free: func() (uint64, bool) { return c.free, c.known }, files: make(chan environment.File, reclaimFilesMax)}
			for range c.waiting {
				r.files <- nil
			}
			if err := errors.Join(f.handle.Truncate(c.size), f.directory.root.Remove(f.name.String())); err != nil || r.accepts(f.handle) != c.waits {
				f.Errorf("%+v: %v", c, err)
			}
		})
	}
}

func TestAFileThatWasNeverWrittenHasNoDataAndEndsBeforeTheLargestOffset(t *testing.T) {
	withObsoleteFile(t, func(f *obsoleteFile) {
		defer f.handle.Close()
		if _, err := f.directory.ReadAt(f.name, make([]byte, 1), 1<<63); !errors.Is(err, io.EOF) {
			f.Errorf("reading far beyond its end: %v", err)
		}
		if _, err := f.handle.(environment.SystemFile).Seek(0, unix.SEEK_DATA); err == nil {
			f.Skip("this file system knows no holes")
		}
		if end, err := f.directory.Written(f.name); end != 0 || err != nil {
			f.Errorf("its data ends at %d, %v", end, err)
		}
	})
}
