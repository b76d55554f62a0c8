//go:build amd64 || arm64

package osfile

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/storage/wal"
)

const obsoleteBytes = 8 * reclaimBytes

// An obsoleteFile is a file of a directory whose free space the test sets.
type obsoleteFile struct {
	*testing.T
	directory *Directory
	name      wal.File
	handle    environment.File
	free      atomic.Uint64
}

func withObsoleteFile(t *testing.T, test func(*obsoleteFile)) {
	virtualtime.Test(t, func(t *testing.T) {
		d, err := Open(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		defer d.Close()
		f := &obsoleteFile{T: t, directory: d, name: wal.File{Kind: wal.SnapshotFile, Number: 1}}
		f.free.Store(1 << 40)
		if err := errors.Join(d.create(f.name), d.open[f.name].Truncate(obsoleteBytes)); err != nil {
			t.Fatal(err)
		}
		f.handle = d.open[f.name]
		d.reclaimer = startReclaimer(func() (uint64, bool) { return f.free.Load(), true })
		defer f.expectHeld(0)
		defer d.reclaimer.stop()
		test(f)
	})
}

func (f *obsoleteFile) remove() {
	f.Helper()
	if err := f.directory.remove(f.name); err != nil {
		f.Fatal(err)
	}
	if files, err := f.directory.List(); err != nil || len(files) != 0 {
		f.Fatalf("the directory holds %v (%v), want nothing", files, err)
	}
}

// expectHeld checks how many bytes of the file are not freed yet.
func (f *obsoleteFile) expectHeld(want int64) {
	f.Helper()
	synctest.Wait()
	held := int64(0)
	if info, err := f.handle.Stat(); err == nil {
		held = info.Size()
	}
	if held != want {
		f.Errorf("%d bytes are held, want %d", held, want)
	}
}

func TestARemovedFileIsFreedInSteps(t *testing.T) {
	withObsoleteFile(t, func(f *obsoleteFile) {
		f.remove()
		for held := int64(obsoleteBytes - reclaimBytes); held >= 0; held -= reclaimBytes {
			f.expectHeld(held)
			time.Sleep(reclaimPause)
		}
	})
}

func TestARemovedFileIsFreedAtOnceWhenTheWorkerStops(t *testing.T) {
	withObsoleteFile(t, func(f *obsoleteFile) {
		f.remove()
		f.expectHeld(obsoleteBytes - reclaimBytes)
	})
}

func TestARemovedFileIsFreedAtOnceWhenTheDiskFillsUp(t *testing.T) {
	withObsoleteFile(t, func(f *obsoleteFile) {
		f.remove()
		f.expectHeld(obsoleteBytes - reclaimBytes)
		f.free.Store(1 << 30)
		time.Sleep(reclaimPause)
		f.expectHeld(0)
	})
}

func TestAProgramThatIsCopyingARemovedFileGetsAllOfIt(t *testing.T) {
	withObsoleteFile(t, func(f *obsoleteFile) {
		reader, err := os.Open(filepath.Join(f.directory.path, f.name.String()))
		if err != nil {
			f.Fatal(err)
		}
		defer reader.Close()
		f.remove()
		f.expectHeld(0)
		if copied, err := io.Copy(io.Discard, reader); err != nil || copied != obsoleteBytes {
			f.Errorf("%d bytes were copied (%v), want %d", copied, err, obsoleteBytes)
		}
	})
}

func TestAHardLinkToARemovedFileKeepsItsContents(t *testing.T) {
	withObsoleteFile(t, func(f *obsoleteFile) {
		link := filepath.Join(f.TempDir(), "link")
		if err := os.Link(filepath.Join(f.directory.path, f.name.String()), link); err != nil {
			f.Fatal(err)
		}
		f.remove()
		f.expectHeld(0)
		if kept, err := os.ReadFile(link); err != nil || len(kept) != obsoleteBytes {
			f.Errorf("the link has %d bytes (%v), want %d", len(kept), err, obsoleteBytes)
		}
	})
}
