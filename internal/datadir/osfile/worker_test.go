package osfile_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	"github.com/driftless-raft/driftless/internal/datadir/osfile"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/storage/wal"
)

func TestAWorkerReportsAFileThatItCannotRemoveAndLeavesNoGoroutine(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		d, err := osfile.Open(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		defer d.Close()
		worker := osfile.NewWorker(d)
		worker.Submit(wal.Operation{Kind: wal.Remove, File: segment(1)})
		if done := <-worker.Done(); !errors.Is(done.Err, fs.ErrNotExist) {
			t.Errorf("got %v", done.Err)
		}
		worker.Stop()
		for range worker.Done() {
		}
	})
}

func TestAFileStaysOpenAndADirectoryThatIsGoneIsNotSettled(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("an open directory can't be removed")
	}
	path := withFiles(t, segment(1))
	d, err := osfile.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if err := errors.Join(d.Settle(), d.WriteFile("empty", nil), os.Remove(filepath.Join(path, "empty")), os.RemoveAll(path)); err != nil {
		t.Fatal(err)
	}
	if size, err := d.Size(segment(1)); size != 100 || err != nil {
		t.Errorf("the file has %d bytes, %v", size, err)
	}
	if err := d.Settle(); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}

// The race detector is the judge.
func TestFilesAreReadWhileAWorkerCreatesRenamesAndRemovesOthers(t *testing.T) {
	d, err := osfile.Open(withFiles(t, segment(1)))
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	worker := osfile.NewWorker(d)
	var reader sync.WaitGroup
	reads := make(chan struct{})
	reader.Go(func() {
		for range reads {
			if _, err := d.ReadAt(segment(1), make([]byte, 1), 0); err != nil {
				t.Error(err)
			}
		}
	})
	for range 20 {
		for _, o := range []wal.Operation{{Kind: wal.Create, File: segment(2)}, {Kind: wal.Rename, File: segment(2), Target: segment(3)}, {Kind: wal.Remove, File: segment(3)}} {
			worker.Submit(o)
			reads <- struct{}{}
			if done := <-worker.Done(); done.Err != nil {
				t.Error(done.Err)
			}
		}
	}
	close(reads)
	reader.Wait()
	worker.Stop()
	for range worker.Done() {
	}
}

// The race detector is the judge of the lock.
func TestADirectoryMayBeClosedWhileAFileIsRead(t *testing.T) {
	d, err := osfile.Open(withFiles(t, segment(1)))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := d.Size(segment(1)); err != nil { // which opens the file
		t.Error(err)
	}
	var reader sync.WaitGroup
	defer reader.Wait()
	reader.Go(func() {
		for refusals := 0; refusals < 2; runtime.Gosched() {
			if _, err := d.ReadAt(segment(1), make([]byte, 1), 0); errors.Is(err, fs.ErrClosed) {
				refusals++
			} else if err != nil {
				t.Error(err)
				return
			}
		}
	})
	if err := d.Close(); err != nil {
		t.Error(err)
	}
}

func TestAMissingFileIsReportedUpToTheHighestOffset(t *testing.T) {
	d, err := osfile.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if _, err := d.ReadAt(segment(1), make([]byte, 1), 1<<62); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}

func TestOfTwoWorkersOnOneDirectoryOnlyTheFirstWritesUntilItIsReplaced(t *testing.T) {
	d, err := osfile.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	expect := func(what string, w *osfile.Worker, writes bool) {
		w.Submit(wal.Operation{Kind: wal.Create, File: segment(1)})
		if done := <-w.Done(); (done.Err == nil) != writes {
			t.Errorf("%s: %v", what, done.Err)
		}
	}
	end := func(w *osfile.Worker) {
		w.Stop()
		for range w.Done() {
		}
	}
	first, second := osfile.NewWorker(d), osfile.NewWorker(d)
	defer end(second)
	expect("the first", first, true)
	expect("the second", second, false)
	end(first)
	expect("the second, whose log is outdated", second, false)
	third := osfile.NewWorker(d)
	defer end(third)
	expect("the successor of the first", third, true)
	if err := d.Settle(); err != nil {
		t.Fatal(err)
	}
	expect("the second, with a log that was opened anew", second, true)
	expect("the third then", third, false)
}

func TestAWorkerMayBeStoppedTwice(t *testing.T) {
	d, err := osfile.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	worker := osfile.NewWorker(d)
	worker.Stop()
	worker.Stop()
	<-worker.Done()
}
